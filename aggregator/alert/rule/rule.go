// Package rule loads alerting and recording rules in Prometheus' format: the
// built-in set, files, and PrometheusRule objects. It evaluates nothing.
package rule

import "time"

// A Source is a kind of origin of rules.
type Source string

// The sources of rules.
const (
	FromBuiltin Source = "builtin"
	FromFile    Source = "file"
	FromObject  Source = "object"
)

// A Group is a list of rules that are evaluated at the same times. Origin and
// Name identify it. Its slices and maps are shared, and must not be modified.
type Group struct {
	Name   string
	Source Source
	// Origin is "builtin", the path of a file, or "PrometheusRule/NAMESPACE/NAME".
	// For a manifest in a file, it is "PATH#NAMESPACE/NAME".
	Origin string
	// Namespace is the only namespace that the rules may see. If it is empty, they see everything.
	Namespace string
	// OfStack is [Object.OfStack].
	OfStack bool
	// Interval is the time between evaluations, or 0 for the default.
	Interval time.Duration
	// Offset is how far in the past the rules are evaluated (query_offset).
	Offset time.Duration
	// Limit is the most alerts or series that one rule may return, or 0 for no limit.
	Limit int
	Rules []Rule
}

// A Rule is an alerting rule if Alert is set, and a recording rule if Record is set.
type Rule struct {
	Alert, Record      string
	Expr               string
	For, KeepFiringFor time.Duration
	// Labels include those of the group.
	Labels      map[string]string
	Annotations map[string]string
}

// Name returns the name of the alert or of the recorded metric.
func (r Rule) Name() string {
	if r.Alert != "" {
		return r.Alert
	}
	return r.Record
}

// An Error describes why a file, an object or the watch of objects failed to load.
type Error struct {
	// Origin is as in [Group], or "PrometheusRule" for the watch.
	Origin string
	// Namespace is as in [Group]. Only a caller who may see it may see the error.
	Namespace string
	// Stale reports whether an earlier version is still in use.
	Stale bool
	Err   error
}

// IsWatchFailure reports whether the watch of PrometheusRule objects has failed, rather than a file or an object.
func (e Error) IsWatchFailure() bool { return e.Origin == objectKind }

func (e Error) Error() string { return e.Origin + ": " + e.Err.Error() }

func (e Error) Unwrap() error { return e.Err }
