package promql

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// switchedNodes is how many nodes whose source was switched on or off are evaluated at a time. It bounds
// their samples in memory, and the length of their list in a request.
const switchedNodes = 200

// A collectedPlan is an aggregation over one collected metric.
type collectedPlan struct {
	op     eval.Operation
	source labelled.Source
	// text is the expression. It is evaluated for the nodes that need the metric's imitation.
	text string

	groups  []eval.Group
	outcome eval.Outcome
	memory  *seriesSet // accounts for the groups
}

// planCollected returns the plan of an aggregation over the collected metric of m, or nil if the engine
// has to compute it.
func (p *planner) planCollected(a *parser.AggregateExpr, o operand, m Selector, at steps) *plan {
	op := eval.Operation{Function: o.function, Window: o.window, Horizon: o.horizon, Lookback: o.lookback, Compare: o.compare}
	offset, imitated := o.selector.OriginalOffset.Milliseconds(), len(m.imitated) > 0
	op.Kind, op.Matchers = eval.Aggregate, withNames(m.matchers, m.collected...)
	op.Start, op.End, op.Step = at.start-offset, at.at(at.count()-1)-offset, time.Duration(at.every)*time.Millisecond
	op.Operator, op.Grouping, op.Without = aggregate.Operator(a.Op.String()), a.Grouping, a.Without
	op.Optional, op.OnlyEnabled = imitated || p.view.optional, imitated
	if op.Function == "" {
		op.Window, op.Lookback = 0, op.Window
	}
	if p.view.raw || op.Validate() != nil {
		return nil
	}
	return &plan{steps: at, collected: &collectedPlan{op: op, source: labelled.FamilyOf(m.collected[0]).Source, text: a.String()}}
}

// needsCounts reports whether the plan is an average that may have to be merged with that of an imitation.
func (p *plan) needsCounts() bool {
	return p.collected != nil && p.collected.op.OnlyEnabled && p.collected.op.Operator == aggregate.Avg
}

// asQuotient returns an average as the quotient of a sum and a count.
func asQuotient(avg *parser.AggregateExpr) parser.Expr {
	sum, count := *avg, *avg
	sum.Op, count.Op = parser.SUM, parser.COUNT
	return &parser.ParenExpr{Expr: &parser.BinaryExpr{Op: parser.DIV, LHS: &sum, RHS: &count}}
}

// aggregateCollected sets the results of the plans over collected metrics.
func (q *querier) aggregateCollected(ctx context.Context, plans []*plan) error {
	var pending []*collectedPlan
	var mergers []*eval.Merger
	for _, p := range plans {
		c, limit := p.collected, q.cfg.MaxSamples
		if c == nil {
			continue
		}
		if c.op.Operator == "" {
			limit = math.MaxInt // The engine applies the limit, and counts no steps without a value.
		}
		merger := eval.NewMerger(c.op, limit)
		c.memory = q.newSet()
		merger.Charge(c.memory.take)
		pending, mergers = append(pending, c), append(mergers, merger)
	}
	outcomes, err := q.runSeries(ctx, mergers...)
	for i := range outcomes {
		pending[i].groups, pending[i].outcome = mergers[i].Groups(), outcomes[i]
	}
	return err
}

// fetch adds the groups to the set.
func (p *collectedPlan) fetch(ctx context.Context, q *querier, at steps, set *seriesSet) error {
	groups := make(map[labels.Labels][]float64, len(p.groups))
	for _, g := range p.groups {
		if f := p.op.Function; f != "" && f != "last_over_time" { // These keep the metric name.
			g.Labels = g.Labels.DropReserved(func(name string) bool { return name == nameLabel })
		}
		groups[g.Labels] = g.Values
	}
	if len(p.outcome.Skipped) > 0 {
		rest := remainder{plan: p, steps: at, groups: groups, set: set}
		if err := rest.add(ctx, q); err != nil {
			return err
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(groups), labels.Compare) {
		values := groups[l] // A step without a value has a stale marker.
		if err := set.add(&series{labels: l, len: len(values), at: func(i int) aggregate.Point { return aggregate.Point{T: at.at(i), V: values[i]} }}); err != nil {
			return err
		}
	}
	return q.reportMissing(&p.outcome.Coverage, set)
}

// A remainder adds the nodes on which the source was off to the groups of a plan.
type remainder struct {
	plan   *collectedPlan
	steps  steps
	groups map[labels.Labels][]float64
	set    *seriesSet
}

// add evaluates the plan's expression for the nodes that have skipped it.
func (r *remainder) add(ctx context.Context, q *querier) error {
	op, n := &r.plan.op, r.steps.count()
	off := offNodesOf(op, &r.plan.outcome, r.plan.source)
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
		only := oneOf("node", some)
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

// evaluate joins the result of the expression at the steps from from up to to with the groups.
func (r *remainder) evaluate(ctx context.Context, q *querier, from, to int) error {
	if from >= to {
		return nil
	}
	result, err := q.evaluateAt(ctx, r.plan.text, steps{r.steps.at(from), r.steps.at(to - 1), r.steps.every})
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
			values = slices.Repeat([]float64{eval.Absent()}, r.steps.count())
			r.groups[s.Metric] = values
		}
		for _, p := range s.Floats {
			if v := &values[r.steps.before(p.T)]; eval.IsAbsent(*v) {
				*v = p.F
			} else {
				*v = r.plan.op.Operator.Combine(*v, p.F)
			}
		}
	}
	return q.reportMissing(&result.Coverage, r.set)
}
