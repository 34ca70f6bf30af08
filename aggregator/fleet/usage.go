package fleet

import (
	"cmp"
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query/usage"
)

// Usage runs a [usage.Query] on the agents and passes the record of each container within the
// scope to add. Calls to add are serialized. A query that names a namespace outside the scope
// fails.
func (s *Scoped) Usage(ctx context.Context, q model.Query, timeout time.Duration, add func([]byte) error) (coverage.Coverage, error) {
	g, err := s.policy.Scope(ctx).Samples(ctx, query.Subject{Pods: true, Namespace: q.Namespace})
	if err = cmp.Or(err, g.Refusal); err != nil {
		return coverage.Coverage{}, err
	}
	sel := selection{namespace: q.Namespace, pod: q.Pod, where: q.Where, from: q.From, to: q.To}
	q.Where = q.Where.Without(model.NodeLabel)
	narrowed := g.Narrow(q.Where)
	filterHere := len(narrowed.String()) > maxWhere
	if !filterHere {
		q.Where = narrowed
	}
	var use usage.Use
	covered, err := s.fleet.merge(ctx, []operation{{g, sel}}, timeout,
		func(ctx context.Context, via Agents, tasks []task, take func(int) bool, each func(int, []byte) error) (query.Silence, error) {
			sent := q
			sent.From, sent.To = tasks[0].From, tasks[0].To
			return via.Usage(ctx, tasks[0].Node, sent, take, func(record []byte) error { return each(0, record) })
		},
		func(_ task, record []byte) error {
			if filterHere {
				if of, err := use.Read(record); err != nil || !g.Has(of.Namespace) {
					return err
				}
			}
			return add(record)
		})
	if err != nil {
		return coverage.Coverage{}, err
	}
	return covered[0], nil
}
