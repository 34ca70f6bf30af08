package api

import (
	"cmp"
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Rankings serves /api/v1/top from the node's own ring. Like [Local], it uses no states.
type Rankings struct {
	Node   string
	Ring   peer.Ring
	Policy query.Policy
	// Resolution is the sampling interval.
	Resolution time.Duration
	// KubeletFailure reports kubelet failures, and may be nil.
	KubeletFailure peer.KubeletFailure
}

// Rank implements [apiv1.TopSource].
func (l Rankings) Rank(ctx context.Context, q apiv1.TopRequest, respond func(*top.Ranking, *coverage.Coverage)) error {
	switch {
	case q.Of == top.Workloads:
		return query.Errorf(query.NotFound, "agents do not serve workloads; query an aggregator")
	case q.Selector != apiv1.PodSelector{}:
		return query.Errorf(query.Invalid, "agents do not select pods by %q or %q; query an aggregator", "labelSelector", "workload")
	case q.Node != "" && q.Node != l.Node:
		return query.Errorf(query.NotFound, "this is node %q; query an aggregator for %q", l.Node, q.Node)
	}
	g, err := l.Policy.Scope(ctx).Samples(ctx, query.Subject{Pods: q.Of != top.Nodes, Namespace: q.Namespace})
	if err = cmp.Or(err, g.Refusal); err != nil {
		return err
	}
	began, r := time.Now(), &reading{ctx: ctx, ring: l.Ring, left: q.Timeout}
	source := state.Source{Node: l.Node, Resolution: l.Resolution, Chunks: r.chunks}
	var unreadable error
	ranking, err := top.Rank(q.Request, func(o *top.Operation, _ []string, add func(string, []byte) error) error {
		run := states.Query{Filter: state.Filter{Period: q.Period, Namespace: q.Namespace, Where: g.Narrow(nil)}, Top: o}
		failure := run.Run(&source, func(record []byte) error { return add(l.Node, record) })
		if failure != nil && len(o.Probes) > 0 {
			return top.ErrIncomplete
		}
		unreadable = cmp.Or(unreadable, failure)
		return nil
	}, func(int64) error { return nil })
	if err != nil {
		return err
	}
	covered := coverage.Coverage{Expected: 1, Asked: 1, Answered: 1}
	if unreadable != nil {
		covered.MarkMissing(coverage.Missing{Node: l.Node, Outcome: coverage.Truncated, Elapsed: time.Since(began), Err: unreadable.Error()})
	} else if newest, why := l.KubeletFailure.Until(q.End); why != nil {
		s := query.SampleGaps{Why: why.Error(), Newest: newest, Resolution: source.Resolution}
		s.Record(&covered, l.Node, &query.Request{Query: model.Query{From: q.From, To: q.End}, AnyDelay: true})
	}
	g.Redact(&covered)
	respond(ranking, &covered)
	return nil
}
