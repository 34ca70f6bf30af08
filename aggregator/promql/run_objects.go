package promql

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// aggregateObjects adds the groups of a plan to the set.
func (q *querier) aggregateObjects(ctx context.Context, p *plan.Objects, at seriesset.Steps, set *seriesset.Set) error {
	if p.InAggregator {
		return q.aggregateLocally(ctx, p, at, set)
	}
	cached, err := q.readCachedObjects(ctx, p.Op, set)
	if err != nil {
		return err
	}
	if groups := cached.whole(); groups != nil {
		return addGroups(set, groups, at)
	}
	rest := p.Op
	rest.Start += cached.length()
	groups, covered, err := q.aggregateLogs(ctx, &rest, set)
	if err != nil {
		return err
	}
	joined := concatenation{groups: cache.Groups{}, steps: at.Count(), memory: set}
	if err := cached.addTo(&joined); err != nil {
		return err
	}
	for l, values := range groups {
		if err := joined.put(l, cached.steps, values); err != nil {
			return err
		}
	}
	if covered.Whole() {
		q.writeCache(&cached, joined.groups, coverage.Holes{}, query.SettledAfter)
	}
	if err := addGroups(set, joined.groups, at); err != nil {
		return err
	}
	return q.reportMissing(&covered, set)
}

// readCachedObjects looks up an aggregation of pods or nodes. The history of other kinds is in memory.
func (q *querier) readCachedObjects(ctx context.Context, op kubemetrics.Aggregate, memory *seriesset.Set) (cacheLookup, error) {
	at := seriesset.Steps{Start: op.Start, End: op.End, Every: op.Step.Milliseconds()}
	filter := op.Filter()
	ofPods := slices.Equal(filter.Kinds, []state.Kind{state.KindPod})
	ofNodes := slices.Equal(filter.Kinds, []state.Kind{state.KindNode})
	if at.Every == 0 || !ofPods && !ofNodes || q.resolver.View.Nodes != nil {
		return cacheLookup{}, nil
	}
	var subject query.Subject
	if ofPods {
		subject = query.Subject{Pods: true, Namespace: filter.Namespace}
	}
	op.Start, op.End, op.Now = 0, 0, 0
	return q.readCache(ctx, op, true, []query.Subject{subject}, at, memory)
}

// aggregateLogs runs an aggregation on the change logs. memory accounts for the groups.
func (q *querier) aggregateLogs(ctx context.Context, op *kubemetrics.Aggregate, memory *seriesset.Set) (cache.Groups, coverage.Coverage, error) {
	merging := q.newSet()
	defer merging.Release()
	merger := kubemetrics.NewMerger(op, q.cfg.MaxSamples, merging.Reserve)
	filter := q.ownersInView(op.Filter(), op.Families)
	covered, err := q.readStates(ctx, states.Query{Filter: filter, Aggregate: op}, func(_ string, record []byte) error {
		return merger.Add(record)
	})
	if err != nil {
		return nil, covered, err
	}
	groups := cache.Groups{}
	var b labels.ScratchBuilder
	for pairs, values := range merger.Groups() {
		if err := memory.Reserve(int64(len(values)) * seriesset.ValueBytes); err != nil {
			return nil, covered, err
		}
		groups[labelsOfState(&b, pairs)] = withStaleMarkers(slices.Clone(values))
	}
	return groups, covered, nil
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

// aggregateLocally aggregates the series in the aggregator, one at a time.
func (q *querier) aggregateLocally(ctx context.Context, p *plan.Objects, at seriesset.Steps, set *seriesset.Set) error {
	n := at.Count()
	if err := set.Reserve(int64(n) * seriesset.ValueBytes); err != nil {
		return err
	}
	one := make([]float64, n)
	groups := map[labels.Labels][]float64{}
	needed := period.Period{From: p.Op.Start / 1000, To: p.Op.End/1000 + 1}
	err := q.eachObject(ctx, p.Selector, kubemetrics.Select{}, needed, set, func(l labels.Labels, spans []kubemetrics.Span) error {
		if !setContribution(&p.Op, one, spans) {
			return nil
		}
		l = l.MatchLabels(!p.Op.Without, p.Op.Labels...)
		if had := groups[l]; had != nil {
			p.Op.Operator.Join(had, one)
			return nil
		}
		if (len(groups)+1)*n > q.cfg.MaxSamples {
			return &TooManySamplesError{q.cfg.MaxSamples}
		}
		groups[l] = slices.Clone(one)
		return set.Reserve(int64(seriesset.EntryBytes + n*seriesset.ValueBytes))
	})
	if err != nil {
		return err
	}
	for _, l := range slices.SortedFunc(maps.Keys(groups), labels.Compare) {
		if err := set.Add(seriesset.Stepped(l, withStaleMarkers(groups[l]), at)); err != nil {
			return err
		}
	}
	return nil
}

// setContribution sets a series' contribution to its group at each step, or NaN. It reports whether there
// is any.
func setContribution(op *kubemetrics.Aggregate, values []float64, spans []kubemetrics.Span) (found bool) {
	for i := range values {
		t := (op.Start + int64(i)*op.Step.Milliseconds()) / 1000
		for len(spans) > 0 && spans[0].To <= t {
			spans = spans[1:]
		}
		switch {
		case len(spans) == 0 || t < spans[0].From:
			values[i] = math.NaN()
		case op.Operator == aggregate.Count, op.Operator == aggregate.Group:
			values[i] = 1
			found = true
		default:
			values[i] = spans[0].Value
			found = true
		}
	}
	return found
}
