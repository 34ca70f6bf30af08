// Package event serves the events of /api/v1/event from the change logs.
package event

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Fleet queries the change logs. *fleet.Scoped implements it.
type Fleet interface {
	States(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
	Policy() query.Policy
}

// A Source serves queries for events. It is safe for concurrent use.
type Source struct{ Fleet Fleet }

// Select implements [apiv1.EventSource].
func (s Source) Select(ctx context.Context, q apiv1.EventRequest) (list events.List, covered coverage.Coverage, err error) {
	scope := s.Fleet.Policy().Scope(ctx)
	subject := query.Subject{Pods: q.Namespace != "" || q.Node == "", Namespace: q.Namespace, Node: q.Node}
	g, err := scope.Samples(ctx, subject)
	if err = cmp.Or(err, g.Refusal); err != nil {
		return list, covered, err
	}
	covered, err = s.Fleet.States(ctx, queryOf(q), q.Timeout, func(_ string, record []byte) error { return list.Add(record, q.Limit) })
	if err != nil {
		return list, covered, err
	}
	if covered.KnownSince <= q.From { // The query begins a second before the request.
		covered.KnownSince = 0
	}
	hidden, err := hideMessages(ctx, scope, list.Events)
	if hidden {
		covered.LeftOut = append(covered.LeftOut, "messages are left out where you may not list events")
	}
	return list, covered, err
}

// queryOf returns a query that reads only the kinds from which the requested events can come.
func queryOf(q apiv1.EventRequest) states.Query {
	f := state.Filter{Period: q.Period, Namespace: q.Namespace, Name: cmp.Or(q.Pod, q.Name)}
	f.From-- // A change in unwatched time is dated at the first watched second, so the coverage must show such a gap.
	f.To += events.Delay
	read := func(kind state.Kind, types ...events.Type) {
		if len(q.Types) == 0 || slices.ContainsFunc(types, func(t events.Type) bool { return slices.Contains(q.Types, t) }) {
			f.Kinds = append(f.Kinds, kind)
		}
	}
	read(state.KindEvent, events.Warning)
	read(state.KindPod, events.Restart, events.OOMKill, events.Failure, events.Eviction)
	if q.Namespace == "" {
		read(state.KindNode, events.NodeAdded, events.NodeLost, events.NodeReady, events.NodeDeleted)
	}
	for _, kind := range []state.Kind{state.KindDeployment, state.KindStatefulSet, state.KindDaemonSet} {
		if q.Pod == "" && q.Node == "" && cmp.Or(q.Workload.Kind, kind) == kind {
			read(kind, events.Rollout)
		}
	}
	if q.Pod != "" {
		q.Kind = state.KindPod
	}
	if q.Node != "" {
		f.Where = f.Where.And(model.NodeLabel, []string{q.Node})
	}
	return states.Query{Filter: f, Events: &q.Request}
}

// hideMessages removes the messages that the caller may not read, and reports whether there were any.
// A message can quote what a probe or a registry returned.
func hideMessages(ctx context.Context, scope query.Scope, all []events.Event) (hidden bool, err error) {
	var namespaces []string
	for _, e := range all {
		if e.Message != "" {
			namespaces = append(namespaces, e.Namespace)
		}
	}
	if len(namespaces) == 0 {
		return false, nil
	}
	slices.Sort(namespaces)
	readable, err := scope.Messages(ctx, slices.Compact(namespaces))
	if err != nil {
		return false, err
	}
	for i := range all {
		if e := &all[i]; e.Message != "" && !readable.Has(e.Namespace) {
			e.Message, hidden = "", true
		}
	}
	return hidden, nil
}
