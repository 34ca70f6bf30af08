package fleet

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Aggregate runs the request of each merger on the agents, adds their groups to it, and returns
// the coverage of each. A node receives all of its aggregations together, and evaluates only the
// steps in the period of its target. Data outside the scope has no series, even if a request names
// it.
func (s *Scoped) Aggregate(ctx context.Context, mergers []*aggregate.Merger, timeout time.Duration) ([]coverage.Coverage, error) {
	ops, requests := make([]operation, len(mergers)), make([]aggregate.Request, len(mergers))
	for i, m := range mergers {
		q := m.Request()
		g, err := s.policy.Scope(ctx).Samples(ctx, query.Subject{Pods: q.Of != model.Nodes, Namespace: q.Namespace})
		if err != nil {
			return nil, err
		}
		sel := selection{namespace: q.Namespace, pod: q.Pod, where: q.Where, anyDelay: true}
		sel.from, sel.to = aggregate.Span(q.Metric, q.Start-q.Window.Milliseconds(), q.End, s.fleet.Resolution)
		q.Where = g.Narrow(q.Where.Without(model.NodeLabel))
		shorten(&q, m)
		ops[i], requests[i] = operation{grant: g, selection: sel}, q
	}
	var tooMuch error
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	covered, err := s.fleet.merge(ctx, ops, timeout,
		func(ctx context.Context, via Agents, tasks []task, take func(int) bool, each func(int, []byte) error) (query.Silence, error) {
			var parts []aggregate.Request
			var taskOf []int
			for i, t := range tasks {
				if part, ok := t.part(&requests[t.operation]); ok {
					parts, taskOf = append(parts, part), append(taskOf, i)
				}
			}
			if len(parts) == 0 {
				return query.Silence{}, nil
			}
			return via.Aggregate(ctx, tasks[0].Node, parts, take, func(i int, group []byte) error { return each(taskOf[i], group) })
		},
		func(t task, group []byte) error {
			part, _ := t.part(&requests[t.operation])
			err := mergers[t.operation].AddPart(t.Node, &part, group)
			if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok && tooMuch == nil {
				tooMuch = err
				stop()
			}
			return err
		})
	return covered, cmp.Or(err, tooMuch)
}

// part returns the steps of a request that the task evaluates, and false if there are none. The series
// of a node that is gone for good end with its last slot, as if they had a stale marker.
func (t *task) part(q *aggregate.Request) (aggregate.Request, bool) {
	if t.end != 0 && (q.Function == "" || q.Lookback > 0) {
		return q.Within(t.From, min(t.To, t.end-1))
	}
	return q.Within(t.From, t.To)
}

// shorten moves conditions from the request to its merger until the selector fits in maxWhere.
// It moves one label at a time, starting with the longest conditions.
func shorten(q *aggregate.Request, m *aggregate.Merger) {
	all := q.Where
	by := map[model.Label]*bool{model.NamespaceLabel: &q.By.Namespace, model.PodLabel: &q.By.Pod, model.ContainerLabel: &q.By.Container}
	for len(q.Where.String()) > maxWhere {
		longest := slices.MinFunc(slices.Sorted(maps.Keys(by)), func(a, b model.Label) int {
			return len(q.Where.Without(a).String()) - len(q.Where.Without(b).String())
		})
		q.Where, q.Top, q.Having, *by[longest] = q.Where.Without(longest), 0, aggregate.Comparison{}, true
		delete(by, longest)
	}
	if q.Where == all {
		return
	}
	for left := range by {
		all = all.Without(left)
	}
	m.Filter(all, q.By)
}
