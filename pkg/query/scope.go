package query

import (
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A Policy holds the access rules of one port. The zero Policy serves only requests that have
// a [Caller].
type Policy struct {
	// Anonymous also serves requests without a caller. They may read all served data.
	Anonymous bool
	// Namespaces, if not empty, are the only namespaces whose pods are served (--namespaces).
	Namespaces []string
	// Shares add scraped series to the scope of each caller who may see a namespace (--scrape-share).
	Shares Shares
}

// Scope returns the scope of the request that ctx belongs to.
func (p Policy) Scope(ctx context.Context) Scope { return Scope{p, CallerOf(ctx)} }

// A Scope is the data that one request may read: the intersection of the served namespaces
// and the rights of its caller. It makes the access decisions for every protocol. The rights
// are reviewed on first use, and at most once per request. The zero Scope fails every query.
type Scope struct {
	policy Policy
	caller *Caller
}

// A Subject names the data that a query reads.
type Subject struct {
	// Pods selects pods instead of nodes.
	Pods bool
	// Namespace and Node are empty unless the query names one.
	Namespace, Node string
}

// A Grant is the part of a [Subject] that lies within a [Scope]. The zero Grant is empty.
type Grant struct {
	// Refusal is set if the query names a namespace or node outside the scope. Its code is
	// [Forbidden] or [NotFound]. The grant is then empty. A protocol without such errors, like
	// PromQL, returns no series instead.
	Refusal error

	scope      Scope
	subject    Subject
	allowed    bool       // the grant is not empty
	visible    Namespaces // to the caller, whether served or not
	namesNodes bool       // the coverage may name nodes
}

// Objects returns the grant for reading Kubernetes objects. An error means that the caller or
// its rights are unknown.
func (s Scope) Objects(ctx context.Context, of Subject) (Grant, error) {
	g := Grant{scope: s, subject: of}
	var err error
	switch c := s.caller; {
	case c == nil && s.policy.Anonymous:
		g.allowed, g.visible.All, g.namesNodes = true, true, true
	case of.Pods:
		if g.visible, err = c.SeesPods(ctx, of.Namespace); err != nil {
			return Grant{}, err
		}
		g.allowed = g.visible.Any(of.Namespace)
		if !g.allowed && of.Namespace != "" {
			g.Refusal = c.forbidPods(of.Namespace)
		}
	default:
		if g.allowed, err = c.SeesNodes(ctx); err != nil {
			return Grant{}, err
		}
		g.visible.All, g.namesNodes = g.allowed, g.allowed
		if !g.allowed && of.Node != "" {
			g.Refusal = c.forbidNodes()
		}
	}
	return g, nil
}

// Samples returns the grant for reading samples. Unlike [Scope.Objects], it refuses a namespace
// that is not served, and it reviews whether the coverage may name nodes.
func (s Scope) Samples(ctx context.Context, of Subject) (Grant, error) {
	g, err := s.Objects(ctx, of)
	switch {
	case err != nil || g.Empty():
		return g, err
	case of.Namespace != "" && !s.serves(of.Namespace):
		return Grant{Refusal: Errorf(NotFound, "namespace %q is not among those that are served (--namespaces)", of.Namespace)}, nil
	case !g.namesNodes:
		if g.namesNodes, err = s.caller.namesNodes(ctx); err != nil {
			return Grant{}, err
		}
	}
	return g, nil
}

// Messages returns those of some sorted namespaces in which the request may read the messages of
// events. Events about nodes need [Namespaces.All].
func (s Scope) Messages(ctx context.Context, namespaces []string) (Namespaces, error) {
	if s.caller == nil && s.policy.Anonymous {
		return Namespaces{All: true}, nil
	}
	return s.caller.seesEvents(ctx, namespaces)
}

func (s Scope) serves(namespace string) bool {
	return len(s.policy.Namespaces) == 0 || slices.Contains(s.policy.Namespaces, namespace)
}

// Empty reports whether the query may read nothing.
func (g Grant) Empty() bool { return !g.allowed }

// Has reports whether the query may read the pods of a namespace.
func (g Grant) Has(namespace string) bool {
	return g.allowed && g.visible.Has(namespace) && g.scope.serves(namespace)
}

// SeesAll reports whether the caller may see all namespaces that are served.
func (g Grant) SeesAll() bool { return g.allowed && g.visible.All }

// Namespaces returns the sorted namespaces whose pods the query may read. If it may read the
// pods of every namespace, all is true and names is nil.
func (g Grant) Namespaces() (names []string, all bool) {
	switch {
	case g.subject.Namespace != "":
		names = []string{g.subject.Namespace}
	case !g.visible.All:
		names = slices.Clone(g.visible.Names)
	case len(g.scope.policy.Namespaces) > 0:
		names = slices.Compact(slices.Sorted(slices.Values(g.scope.policy.Namespaces)))
	default:
		return nil, true
	}
	return slices.DeleteFunc(names, func(name string) bool { return !g.Has(name) }), false
}

// Key identifies the granted data in a cache. Two grants for the same subject have the same key
// only if they cover the same data.
func (g Grant) Key() string {
	names, all := g.Namespaces()
	return fmt.Sprintf("%t %t %q", g.allowed, all, names)
}

// NamesNodes reports whether a coverage may name nodes; see [Grant.Redact].
func (g Grant) NamesNodes() bool { return g.namesNodes }

// Narrow adds the granted namespaces to a selector, if the subject is the pods of all
// namespaces. Otherwise it returns where.
func (g Grant) Narrow(where *model.Selector) *model.Selector {
	names, all := g.Namespaces()
	if all || !g.subject.Pods || g.subject.Namespace != "" {
		return where
	}
	return where.And(model.NamespaceLabel, names)
}

// Routing returns the node name and the selector that may be used to choose nodes. If the
// caller may not list nodes, the conditions on them are removed, because the coverage would
// reveal which nodes exist. The responses must then be filtered by the original conditions.
func (g Grant) Routing(node string, where *model.Selector) (string, *model.Selector) {
	if g.namesNodes {
		return node, where
	}
	return "", where.Without(model.NodeLabel)
}

// Redact removes the node names that the caller may not see from a coverage, and notes which
// data the scope has left out.
func (g Grant) Redact(c *coverage.Coverage) {
	if !g.namesNodes {
		c.HideNodes()
	}
	if g.restricted() {
		c.LeftOut = g.scope.caller.LeftOut()
	}
}

// restricted reports whether the result depends on the rights of the caller.
func (g Grant) restricted() bool { return !g.visible.All || !g.namesNodes }
