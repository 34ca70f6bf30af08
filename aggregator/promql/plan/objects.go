package plan

import (
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// Objects is an aggregation over series about objects. Their values rarely change, but the
// engine would hold one for each step of each pod.
type Objects struct {
	Selector selector.Selector
	Op       kubemetrics.Aggregate
	// InAggregator is set if the series do not come from one kind's logs, so that the aggregator has to
	// aggregate them. The plan then has no function and no comparison.
	InAggregator bool
}

// planObjects returns the plan of an aggregation over one family about objects, or nil if the engine
// has to compute it.
func (p *planner) planObjects(a *parser.AggregateExpr, o operand, m selector.Selector, at seriesset.Steps) *Plan {
	offset := o.selector.OriginalOffset.Milliseconds()
	found := &Objects{Selector: m, Op: kubemetrics.Aggregate{
		Selection: selector.StateSelection(m.Matchers, m.States...), Resolution: p.Resolution,
		Function: o.function, Window: o.window, Horizon: o.horizon, Compare: o.compare,
		Start: at.Start - offset, End: at.End - offset, Step: time.Duration(at.Every) * time.Millisecond,
		Operator: aggregate.Operator(a.Op.String()), Labels: a.Grouping, Without: a.Without,
	}}
	found.InAggregator = len(m.States) == 0 || m.States[0].FromPods || p.Resolver.IsInferred(m.States[0])
	if !found.InAggregator && found.Op.Validate() != nil {
		return nil
	}
	simple := o.function == "" && o.compare.Op == "" && found.Op.Operator != aggregate.Avg && found.Op.Start >= 0
	if found.InAggregator && !simple {
		return nil
	}
	return &Plan{Steps: at, Objects: found}
}
