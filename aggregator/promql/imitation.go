package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A view changes how an evaluator reads collected metrics.
//
// An imitation is a family or a rule that has the name of a collected metric. It stands in for that
// metric on the nodes and in the periods in which the source was off. Selectors of the zero view do not
// match imitations. The nodes' responses report where they are needed, and a query in the view of
// imitations then reads them.
type view struct {
	// imitations makes selectors match the imitations, at any time, and no collected series.
	imitations bool
	// raw keeps nodes from aggregating collected series.
	raw bool
	// optional omits a source that was off without a warning.
	optional bool
	// nodes, if not nil, is added to every selector.
	nodes *labels.Matcher
}

// withView returns an evaluator with another view.
func (e *Evaluator) withView(v view) *Evaluator {
	other := *e
	other.view = v
	return &other
}

// in returns a querier with another view. It shares the limits and the coverage with q.
func (q *querier) in(v view) *querier { return q.using(q.withView(v)) }

// using is like in, for any variant of the evaluator.
func (q *querier) using(e *Evaluator) *querier {
	session, other := *q.session, *q
	session.evaluator = e
	other.Evaluator, other.session = session.evaluator, &session
	return &other
}

// reading returns the querier for a selector. A source that is off is no gap in the result if it has
// an imitation, or if the selector also matches other metrics.
func (q *querier) reading(m Selector) *querier {
	otherRules := slices.ContainsFunc(m.rules, func(r *rule) bool { return len(m.collected) > 0 || r.name != m.rules[0].name })
	if len(m.collected)+len(m.rules) == 0 || len(m.imitated)+len(m.samples)+len(m.hardware)+len(m.states) == 0 && !otherRules {
		return q
	}
	v := q.view
	v.optional = true
	return q.in(v)
}

// removeImitations removes the imitations from a selector, and returns their sorted names.
func (m *Selector) removeImitations() (names []string) {
	imitates := func(name string) bool {
		if labelled.FamilyOf(name) == nil {
			return false
		}
		names = append(names, name)
		return true
	}
	m.samples = slices.DeleteFunc(m.samples, func(s selection) bool { return imitates(s.family.Name) })
	m.hardware = slices.DeleteFunc(m.hardware, func(f *hardware.Family) bool { return imitates(f.Name) })
	m.rules = slices.DeleteFunc(m.rules, func(r *rule) bool { return imitates(r.name) })
	slices.Sort(names)
	return slices.Compact(names)
}

// offNodes describes the nodes on which a source was off during an operation.
type offNodes struct {
	// always has the nodes on which it was off throughout.
	always map[string]bool
	// sometimes has the periods of the others, in Unix milliseconds. A period that began before the
	// operation's begins at 0, and one that outlasts it ends at [never].
	sometimes map[string]period.Set
	expected  int // the number of all nodes
}

func offNodesOf(op *eval.Operation, outcome *eval.Outcome, source labelled.Source) offNodes {
	off, whole := offNodes{always: map[string]bool{}, sometimes: map[string]period.Set{}, expected: outcome.Coverage.Expected}, op.Period()
	for node, sources := range outcome.Disabled {
		if sources[source].Contains(period.Set{whole}) {
			off.always[node] = true
			continue
		}
		for _, p := range sources[source] {
			ms := period.Period{From: p.From * 1000, To: p.To * 1000}
			if p.From <= whole.From {
				ms.From = 0
			}
			if p.To >= whole.To {
				ms.To = never
			}
			off.sometimes[node] = append(off.sometimes[node], ms)
		}
	}
	return off
}

// nodes returns the sorted names of all nodes on which the source was off.
func (off offNodes) nodes() []string {
	return slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(off.always)), maps.Keys(off.sometimes))))
}

// imitationsOn returns the querier for the imitations on some of the expected nodes.
func (q *querier) imitationsOn(nodes []string, expected int) *querier {
	v := view{imitations: true, nodes: q.view.nodes}
	if len(nodes) < expected {
		v.nodes = model.OneOf("node", nodes)
	}
	return q.in(v)
}

// imitate adds the series of an imitated metric to the set: those of the imitation where its source was
// off, and the collected ones elsewhere.
func (q *querier) imitate(ctx context.Context, name string, ms []*labels.Matcher, collected []labelled.Series, off offNodes, hints *storage.SelectHints, set *seriesSet) error {
	first := len(set.series)
	if nodes := off.nodes(); len(nodes) > 0 {
		if err := q.imitationsOn(nodes, off.expected).fetchAll(ctx, withNames(ms, name), hints, set); err != nil {
			return err
		}
	}
	measured, imitation := map[string]pointsByLabels{}, map[string]pointsByLabels{} // by node
	for node := range off.sometimes {
		measured[node], imitation[node] = pointsByLabels{}, pointsByLabels{}
	}
	kept := set.series[:first]
	for _, s := range set.series[first:] {
		node := s.labels.Get("node")
		if off.always[node] {
			kept = append(kept, s)
		} else if imitation[node] != nil {
			if err := set.take(int64(s.len) * pointBytes); err != nil {
				return err
			}
			imitation[node][s.labels] = s.points()
		}
	}
	set.series = kept
	for _, s := range collected {
		if node := s.Labels.Get("node"); measured[node] != nil {
			measured[node][s.Labels] = s.Points
		} else if !off.always[node] { // There, it only outlasts its source by the lookback.
			if err := set.add(sampled(s.Labels, s.Points)); err != nil {
				return err
			}
		}
	}
	join := stitcher{reach: eval.Reach(q.cfg.Resolution).Milliseconds(), counter: labelled.FamilyOf(name).Type != labelled.Gauge}
	if readsDifferences[hints.Func] {
		join.window = hints.Range
	}
	for _, node := range slices.Sorted(maps.Keys(off.sometimes)) {
		stitched := join.stitch(measured[node], imitation[node], off.sometimes[node])
		for _, l := range slices.SortedFunc(maps.Keys(stitched), labels.Compare) {
			points := slices.DeleteFunc(stitched[l], func(p aggregate.Point) bool { return p.T > hints.End })
			if len(points) == 0 {
				continue
			}
			if err := cmp.Or(ctx.Err(), set.take(int64(cap(points))*pointBytes), set.add(sampled(l, points))); err != nil {
				return err
			}
		}
	}
	return nil
}
