package fleet

import (
	"cmp"
	"context"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
)

// Sum lets the agents add up their pods by namespace, and passes each record of [sum.Node]
// within the scope to add. Calls to add are serialized. A query that names a namespace outside
// the scope fails.
func (s *Scoped) Sum(ctx context.Context, q query.Request, add func([]byte) error) (coverage.Coverage, error) {
	g, err := s.policy.Scope(ctx).Samples(ctx, query.Subject{Pods: true, Namespace: q.Namespace})
	if err = cmp.Or(err, g.Refusal); err != nil {
		return coverage.Coverage{}, err
	}
	sel := selection{node: q.Node, namespace: q.Namespace, from: q.From, to: q.To}
	if q.Node != "" { // for a caller whose query goes to all nodes; see [query.Grant.Routing]
		sel.where = sel.where.And(model.NodeLabel, []string{q.Node})
	}
	if narrowed := g.Narrow(q.Where); len(narrowed.String()) <= agents.MaxWhere {
		q.Where = narrowed
	}
	covered, err := s.fleet.merge(ctx, []operation{{grant: g, selection: sel}}, q.Timeout,
		func(ctx context.Context, via Agents, tasks []task, reserve func(int) bool, each agents.RecordsFunc) (query.Silence, error) {
			sent := q.Query
			sent.From, sent.To = tasks[0].From, tasks[0].To
			return via.Sum(ctx, tasks[0].Node, sent, reserve, func(record []byte) error { return each(0, [][]byte{record}) })
		},
		func(_ task, records [][]byte) error {
			record := records[0] // They are passed one by one.
			// add rejects a record without a namespace as corrupt.
			if of := sum.Namespace(record); of != "" && (!g.Has(of) || q.Namespace != "" && of != q.Namespace) {
				return nil
			}
			return add(record)
		})
	if err != nil {
		return coverage.Coverage{}, err
	}
	if !g.Empty() && q.Node == "" && q.Namespace == "" {
		covered[0].Unsupported = s.fleet.Expected.Unsupported()
		g.Redact(&covered[0])
	}
	return covered[0], nil
}
