package plan

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// maxQuantilePoints limits the points in all windows of one series, because a node neither reports progress nor
// stops within a series. The engine has the same limit, but counts only the points that exist.
const maxQuantilePoints = 10_000_000

// A Pushdown is an aggregation over one metric of the summary or of a source, which nodes compute.
type Pushdown struct {
	// Op may have more steps than nodes accept; see [Split].
	Op eval.Operation
	// Text is the expression. It is evaluated for the nodes that need the approximation of a source's metric.
	Text string
	// Top is like that of Op, but applies to the merged groups, which may span nodes.
	Top int
	// Machines is set if Text is also evaluated over the scraped series, whose groups are merged with those of Op.
	Machines bool
	// Reduction, if not nil, is applied last.
	Reduction *Reduction
}

// groupsByNode reports whether one node computes the whole of each group. A machine may have the labels of a node.
func (p *Pushdown) groupsByNode() bool { return !p.Machines && p.Op.GroupsByNode() }

// planPushdown returns the plan of an aggregation over the series of m, or nil if the engine has to
// compute it.
func (p *planner) planPushdown(a *parser.AggregateExpr, o operand, m selector.Selector, at seriesset.Steps) *Plan {
	addsMachines := m.Machines && m.CountKnown() > 0 && m.Matchers.Required(model.NameLabel) != ""
	if addsMachines {
		m.Scraped = false
	}
	op, ok := p.selectionFor(m)
	if !ok {
		return nil
	}
	op.Function, op.Horizon, op.Compare = o.function, o.horizon, o.compare
	op.Quantile = o.quantile
	op.Window, op.Lookback = o.window, o.lookback
	if op.Function == "" {
		op.Window, op.Lookback = 0, o.window
	}
	op.DefaultLookback = p.DefaultLookback && (op.Summary || op.Scraped) && op.Lookback > 0
	offset := o.selector.OriginalOffset.Milliseconds()
	op.Start = at.Start - offset
	op.End = at.At(at.Count()-1) - offset
	op.Step = time.Duration(at.Every) * time.Millisecond
	op.Operator = aggregate.Operator(a.Op.String())
	op.Grouping = a.Grouping
	op.Without = a.Without
	if !isValid(op) || p.isCostlyQuantile(&op) {
		return nil
	}
	return &Plan{Steps: at, Pushdown: &Pushdown{Op: op, Text: a.String(), Machines: addsMachines}}
}

// isCostlyQuantile reports whether a valid aggregate may exceed [maxQuantilePoints].
func (p *planner) isCostlyQuantile(op *eval.Operation) bool {
	return op.Function == aggregate.Quantile && int64(op.Steps())*int64(op.Window/p.Resolution) > maxQuantilePoints
}

// selectionFor returns an aggregate that only selects the series of m. It fails unless nodes have all of
// them, under one name. Series of several metrics would collide without their names.
func (p *planner) selectionFor(m selector.Selector) (op eval.Operation, ok bool) {
	op.Kind = eval.Aggregate
	if m.Scraped {
		op.Scraped, op.Matchers, op.Optional = true, m.Matchers, p.Resolver.View.Optional
		name := m.Matchers.Required(model.NameLabel)
		return op, m.Count() == 1 && name != ""
	}
	if m.Count() == 1 && len(m.Collected) == 1 {
		op.Matchers = catalog.WithNames(m.Matchers, m.Collected...)
		op.OnlyEnabled = len(m.Approximated) > 0
		op.Optional = op.OnlyEnabled || p.Resolver.View.Optional
		return op, !p.Resolver.View.Raw
	}
	if len(m.Samples) == 0 || m.Count() > len(m.Samples) {
		return op, false
	}
	f := m.Samples[0].Family
	if !f.OnNodes() || slices.ContainsFunc(m.Samples, func(s catalog.Selection) bool { return s.Family != f }) {
		return op, false
	}
	op.Summary = true
	op.Matchers = f.Simplify(m.Matchers)
	return op, true
}

// needsCounts reports whether the plan is an average that may have to be merged with that of an approximation or of machines.
func (p *Plan) needsCounts() bool {
	if p.Pushdown == nil || p.Pushdown.Op.Operator != aggregate.Avg {
		return false
	}
	return p.Pushdown.Op.OnlyEnabled || p.Pushdown.Machines
}

// asQuotient returns an average as the quotient of a sum and a count. They share the operand, so the planner
// must replace both as a whole.
func asQuotient(avg *parser.AggregateExpr) parser.Expr {
	sum, count := *avg, *avg
	sum.Op, count.Op = parser.SUM, parser.COUNT
	return &parser.ParenExpr{Expr: &parser.BinaryExpr{Op: parser.DIV, LHS: &sum, RHS: &count}}
}
