package promql

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A pushdown is an aggregation over one metric of the summary or of a source, which nodes compute.
type pushdown struct {
	op eval.Operation
	// text is the expression. It is evaluated for the nodes that need the imitation of a source's metric.
	text string

	pushdownResult
}

// planPushdown returns the plan of an aggregation over the series of m, or nil if the engine has to
// compute it.
func (p *planner) planPushdown(a *parser.AggregateExpr, o operand, m Selector, at steps) *plan {
	op, ok := p.selectionFor(m)
	if !ok {
		return nil
	}
	op.Function, op.Horizon, op.Compare = o.function, o.horizon, o.compare
	op.Window, op.Lookback = o.window, o.lookback
	if op.Function == "" {
		op.Window, op.Lookback = 0, o.window
	}
	offset := o.selector.OriginalOffset.Milliseconds()
	op.Start, op.End = at.start-offset, at.at(at.count()-1)-offset
	op.Step = time.Duration(at.every) * time.Millisecond
	op.Operator, op.Grouping, op.Without = aggregate.Operator(a.Op.String()), a.Grouping, a.Without
	if op.Validate() != nil {
		return nil
	}
	return &plan{steps: at, pushdown: &pushdown{op: op, text: a.String()}}
}

// selectionFor returns an aggregate that only selects the series of m. It fails unless nodes have all of
// them, under one name. Series of several metrics would collide without their names.
func (p *planner) selectionFor(m Selector) (op eval.Operation, ok bool) {
	op.Kind = eval.Aggregate
	if m.families() == 1 && len(m.collected) == 1 {
		op.Matchers = withNames(m.matchers, m.collected...)
		op.OnlyEnabled = len(m.imitated) > 0
		op.Optional = op.OnlyEnabled || p.view.optional
		return op, !p.view.raw
	}
	if len(m.samples) == 0 || m.families() > len(m.samples) {
		return op, false
	}
	f := m.samples[0].family
	if !f.onNodes() || slices.ContainsFunc(m.samples, func(s selection) bool { return s.family != f }) {
		return op, false
	}
	op.Summary = true
	op.Matchers = f.Simplify(m.matchers)
	return op, true
}

// needsCounts reports whether the plan is an average that may have to be merged with that of an imitation.
func (p *plan) needsCounts() bool {
	return p.pushdown != nil && p.pushdown.op.OnlyEnabled && p.pushdown.op.Operator == aggregate.Avg
}

// asQuotient returns an average as the quotient of a sum and a count. They share the operand, so the planner
// must replace both as a whole.
func asQuotient(avg *parser.AggregateExpr) parser.Expr {
	sum, count := *avg, *avg
	sum.Op, count.Op = parser.SUM, parser.COUNT
	return &parser.ParenExpr{Expr: &parser.BinaryExpr{Op: parser.DIV, LHS: &sum, RHS: &count}}
}

// fetch adds the groups to the set. The result must have been computed.
func (p *pushdown) fetch(ctx context.Context, q *querier, at steps, set *seriesSet) error {
	groups := p.groups
	if f := p.op.Function; p.op.Operator == "" && f != "" && f != "last_over_time" { // The other functions drop the name.
		groups = make(groupValues, len(p.groups))
		for l, values := range p.groups {
			groups[l.DropReserved(func(name string) bool { return name == nameLabel })] = values
		}
	}
	if len(p.outcome.Skipped) > 0 { // The groups are then not in the cache.
		rest := remainder{pushdown: p, steps: at, groups: groups, set: set}
		if err := rest.add(ctx, q); err != nil {
			return err
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(groups), labels.Compare) {
		if err := set.add(stepped(l, groups[l], at)); err != nil {
			return err
		}
	}
	return q.reportMissing(&p.outcome.Coverage, set)
}
