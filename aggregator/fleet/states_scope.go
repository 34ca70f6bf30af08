package fleet

import (
	"cmp"
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A statesScope is the part of a filter that a request may read.
type statesScope struct {
	// filter has no conditions on the node. It has no kinds if the request may read nothing.
	filter state.Filter
	// where is the selector of the request, and routing the part of it that may choose nodes.
	where, routing *model.Selector
	// pods and nodes are the grants that were needed, or nil.
	pods, nodes *query.Grant
}

// scopeStates narrows a filter to a scope. It reviews only the rights that the filter needs.
func scopeStates(ctx context.Context, scope query.Scope, f state.Filter) (statesScope, error) {
	s := statesScope{filter: f, where: f.Where, routing: f.Where}
	var pods, nodes query.Grant
	var err error
	if slices.ContainsFunc(f.Kinds, inNamespaces) {
		pods, err = scope.Samples(ctx, query.Subject{Pods: true, Namespace: f.Namespace})
		if err = cmp.Or(err, pods.Refusal); err != nil {
			return s, err
		}
		s.pods = &pods
	}
	if slices.ContainsFunc(f.Kinds, outsideNamespaces) && f.Namespace == "" && f.Where.Match(model.NamespaceLabel, "") {
		if nodes, err = scope.Objects(ctx, query.Subject{}); err != nil {
			return s, err
		}
		s.nodes = &nodes
		if nodes.Empty() && slices.Equal(f.Kinds, []state.Kind{state.KindNamespace}) {
			return scopeOwnNamespaces(ctx, scope, f)
		}
	}
	s.filter.Kinds = nil
	for _, kind := range f.Kinds {
		if (inNamespaces(kind) && !pods.Empty() || outsideNamespaces(kind) && !nodes.Empty()) && !slices.Contains(s.filter.Kinds, kind) {
			s.filter.Kinds = append(s.filter.Kinds, kind)
		}
	}
	if nodes.Empty() {
		_, s.routing = pods.Routing("", f.Where)
	}
	s.filter.Where = f.Where.Without(model.NodeLabel)
	switch names, all := pods.Namespaces(); {
	case s.pods == nil, f.Namespace != "":
	case !all && !nodes.Empty():
		s.filter.Where = s.filter.Where.And(model.NamespaceLabel, append(names, ""))
	case !all:
		s.filter.Where = s.filter.Where.And(model.NamespaceLabel, names)
	case s.nodes != nil && nodes.Empty():
		s.filter.Where = s.filter.Where.With(model.Present(model.NamespaceLabel))
	}
	return s, nil
}

// scopeOwnNamespaces narrows a filter of Namespaces to those whose pods the request may read. The role view shows them too.
func scopeOwnNamespaces(ctx context.Context, scope query.Scope, f state.Filter) (statesScope, error) {
	s := statesScope{filter: f, where: f.Where, routing: f.Where.Without(model.NodeLabel)}
	pods, err := scope.Samples(ctx, query.Subject{Pods: true, Namespace: f.Name})
	if err = cmp.Or(err, pods.Refusal); err != nil {
		return s, err
	}
	s.pods = &pods
	s.filter.Where = s.routing
	switch names, all := pods.Namespaces(); {
	case pods.Empty():
		s.filter.Kinds = nil
	case !all:
		s.filter.Where = s.filter.Where.And(model.PodLabel, names) // That label stands for the object's name.
	}
	return s, nil
}

// inNamespaces and outsideNamespaces report where the objects of a kind are. Events are about both.
func inNamespaces(kind state.Kind) bool { return kind == state.KindEvent || !outsideNamespaces(kind) }

func outsideNamespaces(kind state.Kind) bool {
	return kind == state.KindEvent || kind == state.KindNode || kind == state.KindVolume || kind == state.KindNamespace
}

// wants reports whether the request selects the log of a node, or those without one.
func (s *statesScope) wants(node string) bool { return s.where.Match(model.NodeLabel, node) }

// redact applies [query.Grant.Redact]. An empty grant would hide the names of nodes even from a caller
// who may see them, so it applies only if nothing else was granted.
func (s *statesScope) redact(c *coverage.Coverage) {
	for _, g := range []*query.Grant{s.pods, s.nodes} {
		if g != nil && (!g.Empty() || len(s.filter.Kinds) == 0) {
			g.Redact(c)
		} else if g != nil {
			var notes coverage.Coverage
			g.Redact(&notes)
			c.LeftOut = notes.LeftOut
		}
	}
}
