package plan

import (
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// slotsPerStep is how many slots a series must have per step for nodes to compute its steps. An
// exact value takes up to 12 bytes, so the samples of fewer slots are cheaper to send.
const slotsPerStep = 4

// planSeries returns a plan in which nodes compute each series of an [operand]. It returns
// nil if they cannot, or if reading the samples is cheaper.
func (p *planner) planSeries(e parser.Expr, at seriesset.Steps) *Plan {
	compared, c := syntax.WithoutComparison(e)
	_, plain := syntax.Unwrap(compared).(*parser.VectorSelector)
	filters := c.Op != ""
	newest := plain && at.Start == at.End
	if newest && !filters {
		return nil // The window is short.
	}
	found := p.planEach(e, at)
	if found == nil || found.Pushdown == nil {
		return found
	}
	op := &found.Pushdown.Op
	if newest && p.snapshotHas(op) {
		return nil
	}
	slots := (at.End - at.Start + max(op.Window, op.Lookback).Milliseconds()) / p.Resolution.Milliseconds()
	if !filters && slots < int64(at.Count())*slotsPerStep {
		return nil
	}
	return found
}

// snapshotHas reports whether the snapshot has the samples of an operation's last step, so that they need no request.
func (p *planner) snapshotHas(op *eval.Operation) bool {
	return op.Summary && catalog.SnapshotHas(summary.FamilyOf(op.Matchers.Required(model.NameLabel)).Metric, op.End, p.Resolution)
}

// planEach returns a plan in which each series of e is a group with the labels of that series, or
// nil if nodes cannot compute e.
func (p *planner) planEach(e parser.Expr, at seriesset.Steps) *Plan {
	if _, c := syntax.WithoutComparison(e); c.Bool {
		return nil // It omits no series, so the engine may as well compare.
	}
	found := p.planOf(&parser.AggregateExpr{Op: parser.MAX, Without: true, Expr: e}, at)
	if found == nil {
		return nil
	}
	if each := found.Pushdown; each != nil {
		each.Op.Operator, each.Op.Without = "", false
		each.Text = e.String()
	}
	if objects := found.Objects; objects != nil {
		if objects.Op.Function == "" && objects.Op.Compare.Op == "" { // The spans of a series are smaller than its steps.
			return nil
		}
		objects.Op.Operator = kubemetrics.PerSeries
	}
	return found
}

// inspectsSelector reports whether a function reads more of its argument than labels and values:
// the time of each sample, or the matchers. A placeholder has neither.
func inspectsSelector(c *parser.Call) bool {
	return c.Func.Name == "timestamp" || c.Func.Name == "absent"
}
