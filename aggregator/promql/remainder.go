package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// switchedNodes is how many nodes whose source was switched on or off are evaluated at a time. It bounds
// their samples in memory, and the length of their list in a request.
const switchedNodes = 200

// A remainder adds the nodes on which the source was off to the groups of a pushdown.
type remainder struct {
	*pushdown
	steps  steps
	groups groupValues
	set    *seriesSet
}

// add evaluates the expression for the nodes that have skipped it.
func (r *remainder) add(ctx context.Context, q *querier) error {
	op, n := &r.op, r.steps.count()
	off := offNodesOf(new(r.uncached()), &r.outcome, op.Subjects().Sources[0])
	if len(off.always) > 0 {
		if err := r.evaluate(ctx, q.imitationsOn(slices.Sorted(maps.Keys(off.always)), off.expected), 0, n); err != nil {
			return err
		}
	}
	// Only the steps near a switch need samples. After an update, all nodes have a switch for a day.
	nodes := slices.SortedFunc(maps.Keys(off.sometimes), func(a, b string) int {
		first, _ := off.switches(a)
		second, _ := off.switches(b)
		return cmp.Or(cmp.Compare(first, second), cmp.Compare(a, b))
	})
	reach := eval.Reach(q.cfg.Resolution).Milliseconds()
	own := steps{op.Start, op.End, op.Step.Milliseconds()} // without the offset
	for some := range slices.Chunk(nodes, switchedNodes) {
		first, last := off.switches(some...)
		from, to := min(n-1, own.before(first-reach)), max(1, own.before(last+reach+max(op.Window, op.Lookback).Milliseconds()))
		only := model.OneOf("node", some)
		for _, part := range []struct {
			from, to int
			raw      bool
		}{{0, from, false}, {from, to, true}, {to, n, false}} {
			if err := r.evaluate(ctx, q.in(view{nodes: only, raw: part.raw}), part.from, part.to); err != nil {
				return err
			}
		}
	}
	return nil
}

// switches returns the first and the last time at which the source was switched on any of some nodes.
func (off offNodes) switches(nodes ...string) (first, last int64) {
	first = never
	for _, node := range nodes {
		for _, p := range off.sometimes[node] {
			for _, t := range []int64{p.From, p.To} {
				if t != 0 && t != never {
					first, last = min(first, t), max(last, t)
				}
			}
		}
	}
	return first, last
}

// evaluate adds the result of the expression at the steps in [from, to) to the groups.
func (r *remainder) evaluate(ctx context.Context, q *querier, from, to int) error {
	from = max(from, r.cachedSteps)
	if from >= to {
		return nil
	}
	result, err := q.evaluateAt(ctx, r.text, steps{r.steps.at(from), r.steps.at(to - 1), r.steps.every})
	if err != nil {
		return err
	}
	defer result.evaluation.release()
	for _, s := range result.matrix() {
		values := r.groups[s.Metric]
		if values == nil {
			if err := r.set.take(int64(entryBytes + r.steps.count()*valueBytes)); err != nil {
				return err
			}
			values = eval.NoValues(r.steps.count())
			r.groups[s.Metric] = values
		}
		for _, p := range s.Floats {
			if v := &values[r.steps.before(p.T)]; eval.IsAbsent(*v) {
				*v = p.F
			} else {
				*v = r.op.Operator.Combine(*v, p.F)
			}
		}
	}
	return q.reportMissing(&result.Coverage, r.set)
}
