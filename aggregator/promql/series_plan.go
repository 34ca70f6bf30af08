package promql

import (
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// slotsPerStep is how many slots a series must have per step for nodes to compute its steps. An
// exact value takes up to 12 bytes, so the samples of fewer slots are cheaper to send.
const slotsPerStep = 4

// planSeries returns a plan in which nodes compute each series of an [operand]. It returns
// nil if they cannot, or if reading the samples is cheaper.
func (p *planner) planSeries(e parser.Expr, at steps) *plan {
	compared, c := withoutComparison(e)
	_, plain := unwrap(compared).(*parser.VectorSelector)
	filters, newest := c.Op != "", plain && at.start == at.end
	if newest && !filters {
		return nil // The window is short.
	}
	found := p.planEach(e, at)
	if found == nil || found.pushdown == nil {
		return found
	}
	op := &found.pushdown.op
	if newest && op.Summary && p.snapshotHas(summary.FamilyOf(op.Matchers.Required(nameLabel)).Metric, op.End) {
		return nil
	}
	slots := (at.end - at.start + max(op.Window, op.Lookback).Milliseconds()) / p.cfg.Resolution.Milliseconds()
	if !filters && slots < int64(at.count())*slotsPerStep {
		return nil
	}
	return found
}

// planEach returns a plan in which each series of e is a group with the labels of that series, or
// nil if nodes cannot compute e.
func (p *planner) planEach(e parser.Expr, at steps) *plan {
	if _, c := withoutComparison(e); c.Bool {
		return nil // It omits no series, so the engine may as well compare.
	}
	found := p.planOf(&parser.AggregateExpr{Op: parser.MAX, Without: true, Expr: e}, at)
	if found == nil {
		return nil
	}
	if each := found.pushdown; each != nil {
		each.op.Operator, each.op.Without = "", false
		each.text = e.String()
	}
	if objects := found.objects; objects != nil {
		if objects.op.Function == "" && objects.op.Compare.Op == "" { // The spans of a series are smaller than its steps.
			return nil
		}
		objects.op.Operator = kubemetrics.PerSeries
	}
	return found
}

// inspectsSelector reports whether a function reads more of its argument than labels and values:
// the time of each sample, or the matchers. A placeholder has neither.
func inspectsSelector(c *parser.Call) bool {
	return c.Func.Name == "timestamp" || c.Func.Name == "absent"
}
