package fleet

import (
	"cmp"
	"context"
	"sync"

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
	m, err := s.fleet.planMerging(ctx, []operation{{grant: g, selection: sel}}, q.Timeout)
	if err != nil {
		return coverage.Coverage{}, err
	}
	var mu sync.Mutex
	covered, err := m.run(ctx, func(ctx context.Context, via Agents, from *nodeQuery, _ []task, reserve func(int) bool) (query.SampleGaps, error) {
		return via.Sum(ctx, from.node, q.Query, reserve, func(record []byte) error {
			if !sel.where.Match(model.NodeLabel, from.node) {
				return nil
			}
			from.merged = true
			// add rejects a record without a namespace as corrupt.
			if of := sum.Namespace(record); of != "" && (!g.Has(of) || q.Namespace != "" && of != q.Namespace) {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			return add(record)
		})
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
