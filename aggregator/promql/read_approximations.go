package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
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

// approximationsOn returns the querier for the approximations on some of the expected nodes.
func (q *querier) approximationsOn(nodes []string, expected int) *querier {
	v := selector.View{Approximations: true, Nodes: q.resolver.View.Nodes}
	if len(nodes) < expected {
		v.Nodes = model.OneOf("node", nodes)
	}
	return q.in(v)
}

// approximate adds the series of an approximated metric to the set: those of the approximation where its source was
// off, and the collected ones elsewhere.
func (q *querier) approximate(ctx context.Context, name string, ms model.Matchers, collected []labelled.Series, off approximation.OffNodes, hints *storage.SelectHints, set *seriesset.Set) error {
	first := len(set.Series)
	if nodes := off.Nodes(); len(nodes) > 0 {
		if err := q.approximationsOn(nodes, off.Expected).fetchAll(ctx, catalog.WithNames(ms, name), hints, set); err != nil {
			return err
		}
	}
	// Both are keyed by node.
	measured := map[string]approximation.PointsByLabels{}
	approximated := map[string]approximation.PointsByLabels{}
	for node := range off.Sometimes {
		measured[node] = approximation.PointsByLabels{}
		approximated[node] = approximation.PointsByLabels{}
	}
	kept := set.Series[:first]
	for _, s := range set.Series[first:] {
		node := s.Labels().Get("node")
		if off.Always[node] {
			kept = append(kept, s)
		} else if approximated[node] != nil {
			if err := set.Reserve(int64(s.Len) * seriesset.PointBytes); err != nil {
				return err
			}
			approximated[node][s.Labels()] = s.Points()
		}
	}
	set.Series = kept
	for _, s := range collected {
		if node := s.Labels.Get("node"); measured[node] != nil {
			measured[node][s.Labels] = s.Points
		} else if !off.Always[node] { // There, it only outlasts its source by the lookback.
			if err := set.Add(seriesset.Sampled(s.Labels, s.Points)); err != nil {
				return err
			}
		}
	}
	join := approximation.Stitcher{Reach: eval.Reach(q.cfg.Resolution).Milliseconds(), Counter: labelled.FamilyOf(name).Type != labelled.Gauge}
	if approximation.ReadsDifferences(hints.Func) {
		join.Window = hints.Range
	}
	for _, node := range slices.Sorted(maps.Keys(off.Sometimes)) {
		stitched := join.Stitch(measured[node], approximated[node], off.Sometimes[node])
		for _, l := range slices.SortedFunc(maps.Keys(stitched), labels.Compare) {
			points := slices.DeleteFunc(stitched[l], func(p aggregate.Point) bool { return p.T > hints.End })
			if len(points) == 0 {
				continue
			}
			if err := cmp.Or(ctx.Err(), set.Reserve(int64(cap(points))*seriesset.PointBytes), set.Add(seriesset.Sampled(l, points))); err != nil {
				return err
			}
		}
	}
	return nil
}
