package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Rights reports which data a user may see. It must be safe for concurrent use. Only errors of
// type [*Error] are shown to the user.
type Rights interface {
	// Nodes reports whether the user may see nodes.
	Nodes(ctx context.Context) (bool, error)
	// Pods returns the namespaces whose pods the user may see. If namespace is not empty, only
	// that one needs to be reviewed.
	Pods(ctx context.Context, namespace string) (Namespaces, error)
	// Events returns those of some namespaces, which are sorted, whose events the user may read.
	Events(ctx context.Context, namespaces []string) (Namespaces, error)
}

// Namespaces is a set of namespaces.
type Namespaces struct {
	// All is set if the set contains every namespace, including future ones. Otherwise Names
	// lists the members, sorted.
	All   bool
	Names []string
	// Hidden is the number of known namespaces outside the set.
	Hidden int
	// Unbound is the number of hidden namespaces that were not reviewed, because none of their
	// RoleBindings names the caller.
	Unbound int
	// Unlisted is set if namespaces without pods may exist that are unknown, and so were not reviewed.
	Unlisted bool
}

// Has reports whether the set contains a namespace.
func (n *Namespaces) Has(namespace string) bool {
	if n.All {
		return true
	}
	_, found := slices.BinarySearch(n.Names, namespace)
	return found
}

// Any reports whether the set contains the namespace or, if namespace is empty, any at all.
func (n *Namespaces) Any(namespace string) bool {
	return n.All || len(n.Names) > 0 && (namespace == "" || n.Has(namespace))
}

// A Caller is the authenticated sender of one request. It caches its rights until the request
// ends, so that all parts of a response and its cache entries agree. It is safe for concurrent
// use. A nil Caller has no rights: every review fails.
//
// To authorize a query, use a [Scope], which also applies the served namespaces.
type Caller struct {
	rights      Rights
	restriction *Restriction // may be nil

	mu      sync.Mutex
	nodes   *bool                 // nil until reviewed
	pods    map[string]Namespaces // by the reviewed namespace
	leftOut []string
	// exporters has the namespaces of [Caller.NoteShare].
	exporters []string
	// failed is the first error of the rights, which are not queried again. The request
	// therefore fails as a whole, even if one part of it ignores the error.
	failed error
}

// NewCaller returns the caller of one request.
func NewCaller(r Rights) *Caller { return &Caller{rights: r, pods: map[string]Namespaces{}} }

type callerKey struct{}

// WithCaller returns a context that carries the caller.
func WithCaller(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller of a context, or nil.
func CallerOf(ctx context.Context) *Caller {
	c, _ := ctx.Value(callerKey{}).(*Caller)
	return c
}

var (
	// errNoCaller is the error of a request that needs a caller and has none.
	errNoCaller = Errorf(Unavailable, "the request has no authenticated caller")
	// errRights hides the cause from the caller. The cause is logged where it occurs.
	errRights = Errorf(Unavailable, "the API server cannot review your rights now; try again")
)

// SeesNodes reports whether the caller may see nodes. If not, it adds a note to
// [Caller.LeftOut].
func (c *Caller) SeesNodes(ctx context.Context) (bool, error) {
	if c != nil && c.restriction.excludesNodes() {
		c.note(c.restriction.String())
		return false, nil
	}
	seen, err := c.namesNodes(ctx)
	if err == nil && !seen {
		c.note("nodes are not yours to see")
	}
	return seen, err
}

// namesNodes reports whether the coverage of a query for pods may name nodes.
func (c *Caller) namesNodes(ctx context.Context) (bool, error) {
	if c == nil {
		return false, errNoCaller
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes == nil {
		if c.failed != nil {
			return false, c.failed
		}
		seen, err := c.rights.Nodes(ctx)
		if err != nil {
			return false, c.fail(err)
		}
		c.nodes = &seen
	}
	return *c.nodes, nil
}

const notReviewed = "those without a RoleBinding for you, or without pods, may be checked only if you name them"

// SeesPods returns the namespaces whose pods the caller may see, and adds a note about the
// others to [Caller.LeftOut]. If namespace is not empty, only that one is reviewed. The result
// does not reveal whether a hidden namespace exists.
func (c *Caller) SeesPods(ctx context.Context, namespace string) (Namespaces, error) {
	if c == nil {
		return Namespaces{}, errNoCaller
	}
	if c.restriction.excludesPods(namespace) {
		c.note(c.restriction.String())
		return Namespaces{}, nil
	}
	confined := c.restriction != nil && c.restriction.Namespace != ""
	if confined && namespace == "" {
		c.note(c.restriction.String())
		namespace = c.restriction.Namespace
	}
	seen, err := c.podsOf(ctx, namespace)
	if err != nil {
		return Namespaces{}, err
	}
	if confined && seen.All {
		seen = Namespaces{Names: []string{namespace}}
	}
	switch {
	case namespace != "" && !seen.Has(namespace):
		c.note(hiddenNote(namespace))
	case seen.Unbound > 0 && !seen.Any(namespace):
		c.note("no namespace is yours to see; " + notReviewed)
	case seen.Unbound > 0:
		c.note(fmt.Sprintf("%d of %d namespaces are left out; %s", seen.Hidden, seen.Hidden+len(seen.Names), notReviewed))
	case !seen.Any(namespace):
		c.note("no namespace is yours to see")
	case namespace == "" && seen.Hidden > 0:
		c.note(fmt.Sprintf("%d of %d namespaces are not yours to see", seen.Hidden, seen.Hidden+len(seen.Names)))
	}
	if seen.Unlisted && seen.Unbound == 0 {
		c.note("this aggregator has no list of namespaces; " + notReviewed)
	}
	return seen, nil
}

// podsOf queries the rights at most once for each namespace.
func (c *Caller) podsOf(ctx context.Context, namespace string) (Namespaces, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if seen, known := c.pods[namespace]; known {
		return seen, nil
	}
	if c.failed != nil {
		return Namespaces{}, c.failed
	}
	seen, err := c.rights.Pods(ctx, namespace)
	if err != nil {
		return Namespaces{}, c.fail(err)
	}
	c.pods[namespace] = seen
	return seen, nil
}

// seesEvents returns those of some sorted namespaces whose events the caller may read.
func (c *Caller) seesEvents(ctx context.Context, namespaces []string) (Namespaces, error) {
	if c == nil {
		return Namespaces{}, errNoCaller
	}
	seen, err := c.rights.Events(ctx, namespaces)
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		return Namespaces{}, c.fail(err)
	}
	return seen, nil
}

// fail records an error of the rights, and returns the one to show. c.mu must be held.
func (c *Caller) fail(err error) error {
	c.failed = errRights
	if shown, ok := errors.AsType[*Error](err); ok {
		c.failed = shown
	}
	return c.failed
}

// forbidPods returns the error for a query that names a namespace the caller may not see.
func (c *Caller) forbidPods(namespace string) error {
	if c.restriction.excludesPods(namespace) {
		return Errorf(Forbidden, "%s", c.restriction)
	}
	return Errorf(Forbidden, "you may not see pods in namespace %q: that requires the right to list pods.metrics.k8s.io there", namespace)
}

// forbidNodes returns the error for a query that names a node, if the caller may not see nodes.
func (c *Caller) forbidNodes() error {
	if c.restriction.excludesNodes() {
		return Errorf(Forbidden, "%s", c.restriction)
	}
	return Errorf(Forbidden, "you may not see nodes: that requires the right to list nodes.metrics.k8s.io")
}

func (c *Caller) note(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.leftOut, text) {
		c.leftOut = append(c.leftOut, text)
	}
}

func hiddenNote(namespace string) string {
	return fmt.Sprintf("namespace %q is not yours to see", namespace)
}

// NoteShare records that the caller reads a [Share] of a namespace. That changes any note about this namespace in [Caller.LeftOut].
func (c *Caller) NoteShare(namespace string) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.exporters, namespace) {
		c.exporters = append(c.exporters, namespace)
	}
}

// LeftOut returns human-readable notes about the data withheld from the caller so far.
func (c *Caller) LeftOut() []string {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	notes := slices.Clone(c.leftOut)
	for _, namespace := range c.exporters {
		if i := slices.Index(notes, hiddenNote(namespace)); i >= 0 {
			notes[i] = fmt.Sprintf("you see only the shared series of namespace %q", namespace)
		}
	}
	return notes
}
