package alert

import (
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

// A State is the state of an alert or a rule, by its name in Prometheus' API.
type State string

const (
	// Inactive is the state of a resolved alert, and of a rule without pending or firing alerts.
	Inactive State = "inactive"
	// Pending means that the condition has held for less than the rule's duration.
	Pending State = "pending"
	// Firing means that the condition has held for at least the rule's duration.
	Firing State = "firing"
)

// An Alert is one label set of an alerting rule. Its times are those of evaluations, so
// aggregators agree on them.
type Alert struct {
	// Labels identify the alert, and include alertname.
	Labels, Annotations labels.Labels
	State               State
	// Value is the result of the last evaluation that returned the alert.
	Value float64
	// ActiveAt is when the condition began to hold.
	ActiveAt time.Time
	// FiredAt is Alertmanager's startsAt. It is zero while the alert is pending.
	FiredAt time.Time
	// ResolvedAt is zero unless the alert is inactive.
	ResolvedAt time.Time
	// KeepFiringSince is set while the alert fires only because of keep_firing_for.
	KeepFiringSince time.Time
	// Held is the reason why the alert keeps its state although the last evaluation did not
	// return it, or empty. It names no node.
	Held string
	// Unconfirmed is set for an alert that was restored from the store, until its rule is next evaluated
	// or a few minutes have passed. The store may lack its last change, so a [Notifier] must not report its state.
	Unconfirmed bool

	// Expr and Interval are those of the rule.
	Expr     string
	Interval time.Duration
	// Builtin is set if the rule is built in. A user's rule may have the same name.
	Builtin bool
}

// Name returns the name of the alert's rule.
func (a *Alert) Name() string { return a.Labels.Get(labels.AlertName) }

// SinceAnnotation is the annotation with the time at which the trouble began, in the format of RFC 3339.
const SinceAnnotation = "since"

// WorkloadAnnotation is the annotation with which a built-in alert about a pod names its workload, as in Deployment/cart.
const WorkloadAnnotation = "workload"

// Since returns when the trouble began. That is [Alert.ActiveAt], unless [SinceAnnotation] has an earlier time.
func (a *Alert) Since() time.Time {
	since, err := time.Parse(time.RFC3339, a.Annotations.Get(SinceAnnotation))
	if err != nil || since.After(a.ActiveAt) || since.Unix() <= 0 {
		return a.ActiveAt
	}
	return since
}

// Namespace returns the label namespace, which is empty for an alert about the cluster or a node.
func (a *Alert) Namespace() string { return a.Labels.Get(namespaceLabel) }

// The labels that name the subject of an alert.
const (
	namespaceLabel = "namespace"
	podLabel       = "pod"
	nodeLabel      = "node"
	instanceLabel  = "instance"
)

// A Notifier delivers alerts.
type Notifier interface {
	// Notify gets the firing alerts of all rules, and those that were resolved in the last 15 minutes. It is
	// called when they change, and after the first evaluation of each minute. Their labels
	// include [Config.Labels], and are unique.
	// Notify must not block or modify the slice, but may keep it.
	Notify(alerts []Alert)
}

// A Health is the outcome of a rule's last evaluation.
type Health string

const (
	// Unknown is the health of a rule that has not been evaluated yet.
	Unknown Health = "unknown"
	// OK means that the evaluation succeeded.
	OK Health = "ok"
	// Failing means that the evaluation failed. The rule keeps its alerts.
	Failing Health = "err"
	// Unavailable means that the rule needs a metric that Rollcall does not have or collect, or series
	// that it can never see.
	Unavailable Health = "unavailable"
	// Replaced means that the rule's twins are evaluated instead; see [Config.Twins]. The rule has no alerts.
	Replaced Health = "replaced"
)

// A Prospect describes what an [Unavailable] rule waits for.
type Prospect int

const (
	// NeedsChange means that a user must change the rule, or where it is.
	NeedsChange Prospect = iota
	// NeedsSource means that the rule lacks only sources that are off.
	NeedsSource
	// NeedsWatch means that the rule lacks only kinds that are not watched.
	NeedsWatch
	// NeedsSeries means that the rule's targets have not reported its series so far, although other teams may have them.
	// The rule works as soon as they do.
	NeedsSeries
)

// A RuleStatus is a rule and the outcome of its last evaluation. Recording rules are not evaluated,
// and are either OK or Unavailable.
type RuleStatus struct {
	rule.Rule
	Health Health
	// Error is the reason why the rule is Failing or Unavailable, with the remedy if there is one.
	Error string
	// Missing lists the metrics, selectors or sources that an Unavailable rule lacks.
	Missing []string
	// Prospect applies to an Unavailable rule.
	Prospect Prospect
	// ReplacedBy names the twins of a Replaced rule.
	ReplacedBy []string
	// Warning describes the data that the last evaluation lacked. It names no node.
	Warning string
	// Hints describes what the rule is evaluated without: selectors that can never match, metrics that no target has
	// reported, recording rules that fail, and time beyond the retention.
	Hints string
	// State is the most advanced state of Alerts.
	State State
	// PartialState is set if the caller could not see some alerts of the rule. It does not reveal whether there are any.
	PartialState bool
	// Alerts holds the pending and firing alerts, sorted by labels.
	Alerts []Alert
	// Evaluated is the time of the last evaluation, or zero.
	Evaluated time.Time
	// Took is the duration of the batch that included the rule.
	Took time.Duration
}

// A GroupStatus is a group of rules with their outcomes. Its slices and maps must not be modified.
type GroupStatus struct {
	Name, Origin, Namespace string
	Source                  rule.Source
	// OfStack is [rule.Object.OfStack].
	OfStack bool
	// Interval is the effective interval, and never 0.
	Interval, Offset time.Duration
	Limit            int
	Rules            []RuleStatus
	// Evaluated and Took are as in [RuleStatus].
	Evaluated time.Time
	Took      time.Duration
}

// A Visible reports whether a caller may see the alerts of a namespace. The empty namespace stands
// for the whole cluster, with its nodes. A nil Visible allows everything.
type Visible func(namespace string) bool
