package promql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// readStates runs a query on the change logs, and calls add with each record. Objects outside the
// caller's scope have no records.
func (q *querier) readStates(ctx context.Context, query states.Query, add func(node string, record []byte) error) (coverage.Coverage, error) {
	if err := ctx.Err(); err != nil || query.Empty() {
		return coverage.Coverage{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var tooMuch error // The fleet would blame the node whose record exceeds the limit.
	covered, err := q.fleet.States(ctx, query, q.session.opts.Timeout, func(node string, record []byte) error {
		err := add(node, record)
		if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok {
			tooMuch = err
			stop()
		}
		return err
	})
	if isHidden(err) {
		return coverage.Coverage{}, nil
	}
	return covered, cmp.Or(tooMuch, err, ctx.Err())
}

// A spanFunc receives a piecewise constant series. The spans are valid until it returns.
type spanFunc func(labels.Labels, []kubemetrics.Span) error

// fetchObjects adds a selector's series about Kubernetes objects to the set.
func (q *querier) fetchObjects(ctx context.Context, m selector.Selector, hints *storage.SelectHints, set *seriesset.Set) error {
	at := q.samplingOf(hints)
	return q.eachObject(ctx, m, kubemetrics.Select{}, at.Period, set, func(l labels.Labels, spans []kubemetrics.Span) error {
		return at.Add(set, l, spans)
	})
}

// eachObject calls each with the selector's series about hardware and Kubernetes objects in a period,
// and with those of the journal. The options apply to the change logs. The set gets the warnings.
func (q *querier) eachObject(ctx context.Context, m selector.Selector, options kubemetrics.Select, p period.Period, set *seriesset.Set, each spanFunc) error {
	if err := q.eachHardware(ctx, m.Hardware, m.Matchers, p, set, each); err != nil {
		return err
	}
	if err := q.eachSupplied(ctx, m, p, set, each); err != nil {
		return err
	}
	byKind := map[state.Kind][]*kubemetrics.Family{}
	for _, f := range m.States {
		if !q.resolver.IsInferred(f) {
			byKind[f.Kind] = append(byKind[f.Kind], f)
		} else if err := q.eachInferred(ctx, f, m.Matchers, p, set, each); err != nil {
			return err
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		if err := q.eachState(ctx, q.selectOf(options, byKind[kind], m.Matchers, p), p, set, each); err != nil {
			return err
		}
	}
	return nil
}

// selectOf returns the operation that reads families of one kind. Pods record the owners of their
// ReplicaSets and Jobs, and their logs are on disk. They therefore complete the history of those
// families, and stand in for a kind that is not watched.
func (q *querier) selectOf(options kubemetrics.Select, families []*kubemetrics.Family, ms model.Matchers, p period.Period) *kubemetrics.Select {
	options.Selection = selector.StateSelection(ms)
	for _, f := range families {
		unrecorded := q.fleet.Unrecorded(f.Kind) != nil
		fromPods := f.FromPods && (unrecorded || p.From < options.Now-1) && q.fleet.Unrecorded(state.KindPod) == nil
		if fromPods {
			options.FromPods = append(options.FromPods, f.Name)
		}
		if !fromPods || !unrecorded {
			options.Families = append(options.Families, f.Name)
		}
	}
	return &options
}

// eachState calls each with the series that an operation selects in the change logs.
func (q *querier) eachState(ctx context.Context, op *kubemetrics.Select, p period.Period, set *seriesset.Set, each spanFunc) error {
	memory := q.newSet()
	defer memory.Release()
	collector := kubemetrics.NewCollector(p, memory.Reserve)
	filter := q.ownersInView(op.Filter(p), op.Families)
	covered, err := q.readStates(ctx, states.Query{Filter: filter, Select: op}, func(_ string, record []byte) error {
		return collector.Add(record)
	})
	if err != nil {
		return err
	}
	for _, s := range sortedStates(collector.Series()) {
		if err := cmp.Or(ctx.Err(), each(s.labels, s.spans)); err != nil {
			return err
		}
	}
	return q.reportMissing(&covered, set)
}

// ownersInView limits the filter for the owners of pods to the logs of the view's nodes. It returns the filter
// for other families unchanged; see [selector.Resolver.Resolve].
func (q *querier) ownersInView(f state.Filter, families []string) state.Filter {
	if q.resolver.View.Nodes != nil && slices.Equal(families, []string{eval.OwnersFamily}) {
		f.Where = f.Where.With(q.resolver.View.Nodes)
	}
	return f
}

func labelsOfState(b *labels.ScratchBuilder, pairs state.Labels) labels.Labels {
	b.Reset()
	for _, pair := range pairs {
		b.Add(pair[0], pair[1])
	}
	return b.Labels()
}

// A stateSeries is a [kubemetrics.Series] with the labels of PromQL.
type stateSeries struct {
	labels labels.Labels
	spans  []kubemetrics.Span
}

// sortedStates returns some series in the order of their labels, because nodes respond in any order.
func sortedStates(found []kubemetrics.Series) []stateSeries {
	var b labels.ScratchBuilder
	all := make([]stateSeries, len(found))
	for i, s := range found {
		all[i] = stateSeries{labelsOfState(&b, s.Labels), s.Spans}
	}
	slices.SortFunc(all, func(a, b stateSeries) int { return labels.Compare(a.labels, b.labels) })
	return all
}

// denseMatrix is the longest range selector that has a point at every slot if it is the whole query.
const denseMatrix = time.Hour

// ignoresRepetitions lists the functions whose result depends only on the first and the last point of
// each span.
var ignoresRepetitions = map[string]bool{
	"last_over_time": true, "min_over_time": true, "max_over_time": true, "present_over_time": true, "absent_over_time": true,
	"changes": true, "resets": true,
}

// samplingOf returns the sampling for a selector.
func (q *querier) samplingOf(hints *storage.SelectHints) seriesset.Sampling {
	s := seriesset.Sampling{Start: max(0, hints.Start), End: hints.End, Slot: q.cfg.Resolution.Milliseconds()}
	if q.measured {
		s.End = min(s.End, time.Now().UnixMilli())
	}
	s.Period = period.Period{From: max(0, s.Start-1) / 1000, To: s.End/1000 + 1}
	if hints.Range == 0 { // The value is the state at the step, so the lookback is not needed.
		s.Period.From = max(0, q.firstStep(hints)) / 1000
		s.Start = s.Period.From * 1000
	} else {
		s.Sparse = q.longMatrix || hints.Step == 0 && ignoresRepetitions[hints.Func]
	}
	return s
}
