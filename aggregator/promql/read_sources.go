package promql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/approximation"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// runSeries runs operations on the nodes, with one request to each.
func (q *querier) runSeries(ctx context.Context, mergers ...*eval.Merger) (all []eval.Outcome, _ error) {
	for some := range slices.Chunk(mergers, eval.MaxOperations) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		outcomes, err := q.fleet.Series(ctx, some, q.session.opts.Timeout)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		all = append(all, outcomes...)
	}
	return all, nil
}

// selectSeries runs a [eval.Select] within the limit of samples. The set accounts for its memory.
func (q *querier) selectSeries(ctx context.Context, op eval.Operation, set *seriesset.Set) ([]labelled.Series, *eval.Outcome, error) {
	merger := eval.NewMerger(op, q.cfg.MaxSamples-int(q.points.Load()))
	merger.Charge(set.Reserve)
	outcomes, err := q.runSeries(ctx, merger)
	if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok {
		return nil, nil, &TooManySamplesError{q.cfg.MaxSamples}
	}
	if err != nil {
		return nil, nil, err
	}
	all := merger.Series()
	for _, s := range all {
		if q.points.Add(int64(len(s.Points))) > int64(q.cfg.MaxSamples) {
			return nil, nil, &TooManySamplesError{q.cfg.MaxSamples}
		}
	}
	return all, &outcomes[0], nil
}

// selectOperation returns the operation that reads the collected series of a selector.
func (q *querier) selectOperation(m selector.Selector, hints *storage.SelectHints) eval.Operation {
	op := eval.Operation{
		Kind: eval.Select, Matchers: catalog.WithNames(m.Matchers, m.Collected...), Start: max(0, hints.Start), End: hints.End,
	}
	q.setOptional(&op, m)
	switch {
	case q.measured && hints.Range == 0: // The latest measurement may be older than the lookback.
		op.Start = min(op.Start, op.End-eval.Reach(q.cfg.Resolution).Milliseconds())
	case q.measured:
	case hints.Range > 0:
		op.Window = time.Duration(hints.Range) * time.Millisecond
	default:
		op.Lookback = q.session.opts.Lookback
	}
	return op
}

// setOptional sets how an operation on a selector's collected series treats a source that is off.
func (q *querier) setOptional(op *eval.Operation, m selector.Selector) {
	op.Optional = q.resolver.View.Optional || m.Shared
	op.SkipDisabled = op.Optional && len(m.Approximated) == 0 // Only the responses show where an approximation is needed.
}

// fetchCollected adds a selector's collected series to the set, and their approximations where a source
// was off.
func (q *querier) fetchCollected(ctx context.Context, m selector.Selector, hints *storage.SelectHints, set *seriesset.Set) error {
	if len(m.Collected) == 0 || hints.End < max(0, hints.Start) {
		return nil
	}
	op := q.selectOperation(m, hints)
	all, outcome, err := q.selectSeries(ctx, op, set)
	if err != nil {
		return err
	}
	approximated := map[string][]labelled.Series{} // by metric name
	for _, s := range all {
		if len(s.Points) == 0 || s.Points[len(s.Points)-1].T < min(hints.Start, hints.End-eval.Lifetime(s.Interval).Milliseconds()) {
			continue
		}
		if name := s.Labels.Get(model.NameLabel); slices.Contains(m.Approximated, name) {
			approximated[name] = append(approximated[name], s)
		} else if err := set.Add(seriesset.Sampled(s.Labels, s.Points)); err != nil {
			return err
		}
	}
	for _, name := range m.Approximated {
		off := approximation.OffNodesOf(&op, outcome, labelled.FamilyOf(name).Source)
		if err := q.approximate(ctx, name, m.Matchers, approximated[name], off, hints, set); err != nil {
			return err
		}
	}
	return q.reportMissing(&outcome.Coverage, set)
}
