package promql

import (
	"context"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// eachInferred calls each with the matching series of an inferred family. They belong to the pods or
// nodes that currently have samples, and begin when those started.
func (q *querier) eachInferred(ctx context.Context, f *kubemetrics.Family, ms model.Matchers, p period.Period, set *seriesset.Set, each spanFunc) error {
	of := summary.Selection{Of: model.Nodes}
	if f.Kind == state.KindPod {
		of = summary.Selection{Of: model.Pods, Query: model.Query{Pods: true, Namespace: namespaceOf(ms), Where: model.Select(model.Equal(model.ContainerLabel, ""))}}
	}
	return q.newest(ctx, &of, set, func(s *query.Series) error {
		value, pairs := catalog.Inferred[f.Name](s)
		pairs = append(pairs, model.NameLabel, f.Name, "job", f.Job, "namespace", s.Namespace, "pod", s.Pod)
		return q.constant(pairs, value, period.Set{{From: catalog.StartOf(s), To: math.MaxInt64}}.Within(p), ms, each)
	})
}

// eachHardware calls each with the matching series of families about hardware. Each period has the values
// of the machine that the node was then.
func (q *querier) eachHardware(ctx context.Context, families []*hardware.Family, ms model.Matchers, p period.Period, set *seriesset.Set, each spanFunc) error {
	if len(families) == 0 {
		return nil
	}
	add := func(n *hardware.Node) error {
		for _, f := range families {
			for _, s := range hardwareSeries(f, n, p) {
				if err := q.spans(s.labels, s.spans, ms, each); err != nil {
					return err
				}
			}
		}
		return ctx.Err()
	}
	nodes := q.nodes(ctx)
	if nodes == nil {
		return q.newest(ctx, &summary.Selection{Of: model.Nodes}, set, func(s *query.Series) error {
			return add(&hardware.Node{Name: s.Node, Start: catalog.StartOf(s)})
		})
	}
	for n := range nodes {
		if err := add(n); err != nil {
			return err
		}
	}
	return nil
}

type spannedSeries struct {
	labels labels.Labels
	spans  []kubemetrics.Span
}

// hardwareSeries returns the series of a family that a node and its earlier machines have in a period.
func hardwareSeries(f *hardware.Family, n *hardware.Node, p period.Period) (all []spannedSeries) {
	for _, machine := range append(slices.Clip(n.Earlier), n) {
		value, pairs := f.Series(machine)
		if value <= 0 {
			continue
		}
		l := labels.FromStrings(append(pairs, model.NameLabel, f.Name, "job", f.Job)...).WithoutEmpty()
		i := slices.IndexFunc(all, func(s spannedSeries) bool { return labels.Equal(s.labels, l) })
		if i < 0 {
			i = len(all)
			all = append(all, spannedSeries{labels: l})
		}
		periods := machine.Periods
		if periods == nil {
			periods = period.Set{{From: machine.Start, To: math.MaxInt64}}
		}
		all[i].spans = appendSpans(all[i].spans, periods.Within(p), value)
	}
	return all
}

func appendSpans(spans []kubemetrics.Span, periods period.Set, value float64) []kubemetrics.Span {
	for _, p := range periods {
		spans = append(spans, kubemetrics.Span{Period: p, Value: value})
	}
	return spans
}

// nodes returns the nodes of [Config.Objects], or nil if they are unknown or outside the caller's scope.
func (e *Evaluator) nodes(ctx context.Context) iter.Seq[*hardware.Node] {
	if g, err := e.fleet.Policy().Scope(ctx).Objects(ctx, query.Subject{}); err != nil || g.Empty() || e.cfg.Objects == nil {
		return nil
	}
	return e.cfg.Objects.Nodes()
}

// constant calls each with a series that has one value in some periods, if it matches. pairs alternates
// label names and values. Like a sample, the series outlasts the present by the lookback.
func (q *querier) constant(pairs []string, value float64, periods period.Set, ms model.Matchers, each spanFunc) error {
	return q.spans(labels.FromStrings(pairs...).WithoutEmpty(), appendSpans(nil, periods, value), ms, each)
}

// spans calls each with a series if it matches, without the spans that lie ahead.
func (q *querier) spans(l labels.Labels, spans []kubemetrics.Span, ms model.Matchers, each spanFunc) error {
	end := time.Now().Add(q.defaultLookback()).Unix()
	for i := range spans {
		spans[i].To = min(spans[i].To, end)
	}
	spans = slices.DeleteFunc(spans, func(s kubemetrics.Span) bool { return s.Empty() })
	if len(spans) == 0 || !ms.MatchSeries(l) {
		return nil
	}
	return each(l, spans)
}

// namespaceOf returns the namespace that the matchers name, or "".
func namespaceOf(ms model.Matchers) (namespace string) {
	for _, m := range ms {
		if m.Name == "namespace" && m.Type == labels.MatchEqual {
			namespace = m.Value
		}
	}
	return namespace
}
