package promql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// targetLabels holds the labels that have the same value in all series of a source.
var targetLabels = map[labelled.Source]map[string]string{
	labelled.Proc:     {"job": summary.NodeExporter},
	labelled.Host:     {"job": summary.NodeExporter},
	labelled.Cadvisor: {"job": "kubelet", "metrics_path": string(exposition.Cadvisor)},
	labelled.Kubelet:  {"job": "kubelet", "metrics_path": string(exposition.Kubelet)},
}

// ownLabels returns the label names of a collected metric, without those of its node and its target.
func ownLabels(metric string) []string {
	f := labelled.FamilyOf(metric)
	if f.Type == labelled.Histogram && strings.HasSuffix(metric, "_bucket") {
		return append(slices.Clip(f.Labels), "le")
	}
	return f.Labels
}

// labelsOfCollected returns all label names of a collected metric, without the metric name.
func labelsOfCollected(metric string) []string {
	target := targetLabels[labelled.FamilyOf(metric).Source]
	return slices.AppendSeq(slices.Concat(ownLabels(metric), summary.NodeLabels(target["job"])), maps.Keys(target))
}

// collectedMetrics returns the collected metrics that can have matching series. The result is
// incomplete if ctx has ended.
func collectedMetrics(ctx context.Context, ms []*labels.Matcher) (found []string) {
	for _, f := range labelled.Families() {
		target := targetLabels[f.Source]
		for _, metric := range f.Metrics() {
			if ctx.Err() == nil && matches(ms, nameLabel, metric) && !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
				varies := m.Name == nameLabel || slices.Contains(ownLabels(metric), m.Name) || slices.Contains(summary.NodeLabels(target["job"]), m.Name)
				return !varies && !m.Matches(target[m.Name])
			}) {
				found = append(found, metric)
			}
		}
	}
	return found
}

// withNames returns the matchers with those of the metric name replaced by a list. Nodes then read,
// and report on, only the sources of these metrics.
func withNames(ms model.Matchers, metrics ...string) model.Matchers {
	return append(ms.Without(nameLabel), model.OneOf(nameLabel, metrics))
}

// ofMetric returns the part of a selector that selects one of its collected metrics.
func (m Selector) ofMetric(name string) Selector {
	one := Selector{matchers: m.matchers, collected: []string{name}}
	if slices.Contains(m.imitated, name) {
		one.imitated = one.collected
	}
	return one
}

// runSeries runs operations on the nodes, with one request to each.
func (q *querier) runSeries(ctx context.Context, mergers ...*eval.Merger) (all []eval.Outcome, _ error) {
	for batch := range slices.Chunk(mergers, eval.MaxOperations) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		outcomes, err := q.fleet.Series(ctx, batch, q.session.opts.Timeout)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		all = append(all, outcomes...)
	}
	return all, nil
}

// selectOperation returns the operation that reads the collected series of a selector.
func (q *querier) selectOperation(m Selector, hints *storage.SelectHints) eval.Operation {
	op := eval.Operation{
		Kind: eval.Select, Matchers: withNames(m.matchers, m.collected...), Start: max(0, hints.Start), End: hints.End, Optional: q.view.optional,
	}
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

// fetchCollected adds a selector's collected series to the set, and their imitations where a source
// was off.
func (q *querier) fetchCollected(ctx context.Context, m Selector, hints *storage.SelectHints, set *seriesSet) error {
	if len(m.collected) == 0 || hints.End < max(0, hints.Start) {
		return nil
	}
	op := q.selectOperation(m, hints)
	merger := eval.NewMerger(op, q.cfg.MaxSamples-int(q.points.Load()))
	merger.Charge(set.take)
	outcomes, err := q.runSeries(ctx, merger)
	if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok {
		return &TooManySamplesError{q.cfg.MaxSamples}
	}
	if err != nil {
		return err
	}
	imitated := map[string][]labelled.Series{} // by metric name
	for _, s := range merger.Series() {
		if q.points.Add(int64(len(s.Points))) > int64(q.cfg.MaxSamples) {
			return &TooManySamplesError{q.cfg.MaxSamples}
		}
		if len(s.Points) == 0 || s.Points[len(s.Points)-1].T < min(hints.Start, hints.End-eval.Lifetime(s.Interval).Milliseconds()) {
			continue
		}
		if name := s.Labels.Get(nameLabel); slices.Contains(m.imitated, name) {
			imitated[name] = append(imitated[name], s)
		} else if err := set.add(sampled(s.Labels, s.Points)); err != nil {
			return err
		}
	}
	for _, name := range m.imitated {
		off := offNodesOf(&op, &outcomes[0], labelled.FamilyOf(name).Source)
		if err := q.imitate(ctx, name, m.matchers, imitated[name], off, hints, set); err != nil {
			return err
		}
	}
	return q.reportMissing(&outcomes[0].Coverage, set)
}
