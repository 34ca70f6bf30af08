package promql

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// An objectPlan is an aggregation over series about objects. Their values rarely change, but the
// engine would hold one for each step of each pod.
type objectPlan struct {
	selector Selector
	op       kubemetrics.Aggregate
	// local is set if the series do not come from one kind's logs, so that the aggregator has to
	// aggregate them. The plan then has no function and no comparison.
	local bool
}

// planObjects returns the plan of an aggregation over one family about objects, or nil if the engine
// has to compute it.
func (p *planner) planObjects(a *parser.AggregateExpr, o operand, m Selector, at steps) *plan {
	offset := o.selector.OriginalOffset.Milliseconds()
	found := &objectPlan{selector: m, op: kubemetrics.Aggregate{
		Selection: selectionOf(m.matchers, m.states...), Resolution: p.cfg.Resolution,
		Function: o.function, Window: o.window, Horizon: o.horizon, Compare: o.compare,
		Start: at.start - offset, End: at.end - offset, Step: time.Duration(at.every) * time.Millisecond,
		Operator: aggregate.Operator(a.Op.String()), Labels: a.Grouping, Without: a.Without,
	}}
	found.local = len(m.states) == 0 || m.states[0].FromPods || inferred[m.states[0].Name] != nil && p.fleet.Unrecorded(m.states[0].Kind) != nil
	if found.local && (o.function != "" || o.compare.Op != "" || found.op.Operator == aggregate.Avg || found.op.Start < 0) || !found.local && found.op.Validate() != nil {
		return nil
	}
	return &plan{steps: at, objects: found}
}

// fetch adds the groups to the set.
func (p *objectPlan) fetch(ctx context.Context, q *querier, at steps, set *seriesSet) error {
	if p.local {
		return p.fetchLocal(ctx, q, at, set)
	}
	merger := kubemetrics.NewMerger(&p.op, q.cfg.MaxSamples, set.take)
	filter := q.ownersInView(p.op.Filter(), p.op.Families)
	covered, err := q.readStates(ctx, states.Query{Filter: filter, Aggregate: &p.op}, func(_ string, record []byte) error {
		return merger.Add(record)
	})
	if err != nil {
		return err
	}
	var b labels.ScratchBuilder
	for pairs, values := range merger.Groups() {
		if err := set.take(int64(len(values)) * valueBytes); err != nil {
			return err
		}
		if err := set.add(stepped(labelsOfState(&b, pairs), withStaleMarkers(slices.Clone(values)), at)); err != nil {
			return err
		}
	}
	set.sort() // Nodes respond in any order.
	return q.reportMissing(&covered, set)
}

// withStaleMarkers replaces each NaN, which means that an object has no value, by a stale marker.
func withStaleMarkers(values []float64) []float64 {
	for i, v := range values {
		if math.IsNaN(v) {
			values[i] = eval.Absent()
		}
	}
	return values
}

// fetchLocal aggregates the series in the aggregator, one at a time.
func (p *objectPlan) fetchLocal(ctx context.Context, q *querier, at steps, set *seriesSet) error {
	n := at.count()
	if err := set.take(int64(n) * valueBytes); err != nil {
		return err
	}
	one, groups := make([]float64, n), map[labels.Labels][]float64{}
	needed := period.Period{From: p.op.Start / 1000, To: p.op.End/1000 + 1}
	err := q.eachObject(ctx, p.selector, kubemetrics.Select{}, needed, set, func(l labels.Labels, spans []kubemetrics.Span) error {
		if !p.valuesOf(one, spans) {
			return nil
		}
		l = l.MatchLabels(!p.op.Without, p.op.Labels...)
		if had := groups[l]; had != nil {
			p.op.Operator.Join(had, one)
			return nil
		}
		if (len(groups)+1)*n > q.cfg.MaxSamples {
			return &TooManySamplesError{q.cfg.MaxSamples}
		}
		groups[l] = slices.Clone(one)
		return set.take(int64(entryBytes + n*valueBytes))
	})
	if err != nil {
		return err
	}
	for _, l := range slices.SortedFunc(maps.Keys(groups), labels.Compare) {
		if err := set.add(stepped(l, withStaleMarkers(groups[l]), at)); err != nil {
			return err
		}
	}
	return nil
}

// valuesOf sets a series' contribution to its group at each step, or NaN. It reports whether there
// is any.
func (p *objectPlan) valuesOf(values []float64, spans []kubemetrics.Span) (found bool) {
	for i := range values {
		t := (p.op.Start + int64(i)*p.op.Step.Milliseconds()) / 1000
		for len(spans) > 0 && spans[0].To <= t {
			spans = spans[1:]
		}
		switch {
		case len(spans) == 0 || t < spans[0].From:
			values[i] = math.NaN()
		case p.op.Operator == aggregate.Count, p.op.Operator == aggregate.Group:
			values[i], found = 1, true
		default:
			values[i], found = spans[0].Value, true
		}
	}
	return found
}
