package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// longestOutage is how far before a query's range fetchUp looks for a node's last sample, in
// seconds. It is the default retention.
const longestOutage = 24 * 60 * 60

// fetchUp adds the series of up to the set. It reports a missing node only if its values are
// unknown at a time that the selector needs.
func (q *querier) fetchUp(ctx context.Context, s catalog.Selection, hints *storage.SelectHints, set *seriesset.Set) error {
	input, err := q.sharedUpInput(ctx, s, hints, set)
	if err != nil {
		return err
	}
	nodes, covered := input.nodes, &input.covered
	var b labels.ScratchBuilder
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		points := nodes[name].up(hints.Start, min(hints.End, time.Now().UnixMilli()))
		if len(points) == 0 {
			continue
		}
		if q.points.Add(int64(len(points))) > int64(q.cfg.MaxSamples) {
			return &TooManySamplesError{q.cfg.MaxSamples}
		}
		l := s.Family.Labels(&b, &query.Entity{Node: name, Kind: model.Nodes})
		first := len(set.Series)
		if err := cmp.Or(set.Reserve(int64(cap(points))*seriesset.PointBytes), set.Add(seriesset.Sampled(l, points))); err != nil {
			return err
		}
		if err := q.hold(set, first, nodes[name].intervals, hints); err != nil {
			return err
		}
	}
	needed := hints.Start
	if hints.Range == 0 {
		needed = q.firstStep(hints)
	}
	unknown := coverage.Coverage{Expected: covered.Expected, Asked: covered.Asked, Nodes: covered.Nodes, Lost: covered.Lost, FromCopies: covered.FromCopies}
	for _, m := range covered.Missing {
		since, isDown := input.down[m.Node]
		hasZeros := isDown && (since <= needed || m.CopyUntil != 0)
		if m.WrongClock || !responded(m) && !hasZeros {
			unknown.Missing = append(unknown.Missing, m)
		}
	}
	unknown.Answered = unknown.Expected - len(unknown.Missing)
	return q.reportMissing(&unknown, set)
}

// responded reports whether a node is missing only because it lacks samples.
func responded(m coverage.Missing) bool {
	return m.Outcome == coverage.NoSamples || m.Outcome == coverage.Stale
}

// newNodeHistory returns the history of a node without measurements.
func (q *querier) newNodeHistory() *nodeHistory {
	return &nodeHistory{intervals: aggregate.Intervals{{Length: q.cfg.Resolution}}, silentFrom: never}
}

// upHistory reads the measurements of the nodes that respond in full, or whose copy does. down holds
// the nodes that are known to be down.
func (q *querier) upHistory(ctx context.Context, req query.Request, hints *storage.SelectHints, down map[string]int64, set *seriesset.Set) (map[string]*nodeHistory, coverage.Coverage, error) {
	// A node stays up for the default lookback after a measurement.
	needed := summary.Range{Metric: model.Measured, End: hints.End, Lookback: q.defaultLookback()}
	needed.Start = max(0, hints.Start) - needed.Lookback.Milliseconds()
	nodes, covered, err := q.measurements(ctx, set, func(use func(*query.Reader) error) error { return q.selectRange(ctx, req, needed, use) })
	if err != nil {
		return nil, covered, err
	}
	during := period.Period{From: needed.Start / 1000, To: needed.End/1000 + 1}
	for name, l := range q.deletedNodes(ctx, req.Where) {
		if nodes[name] == nil && len(l.deleted().Within(during)) > 0 {
			nodes[name] = q.newNodeHistory()
			if down[name] == 0 { // A later Node of this name has neither samples nor zeros in the range.
				nodes[name].ended = l.deleted().Bounds().To * 1000
			}
		}
		if n := nodes[name]; n != nil {
			n.lifetime = l
		}
	}
	for _, m := range covered.Missing {
		switch n := nodes[m.Node]; {
		case responded(m):
		case m.CopyUntil != 0 && down[m.Node] != 0: // The copy ends where the outage begins.
			nodes[m.Node] = cmp.Or(n, q.newNodeHistory())
		case n != nil && m.CopyUntil != 0:
			n.lost = period.Set{{From: m.CopyUntil * 1000, To: never}}
		default:
			delete(nodes, m.Node) // The gaps of a partial response are no outages.
		}
	}
	for _, l := range covered.Lost {
		if n := nodes[l.Node]; n != nil {
			// The next measurement may be later than the start of its slot, which is no outage.
			n.lost = n.lost.Union(period.Set{{From: l.From * 1000, To: l.To*1000 + 1}})
		}
	}
	if err := q.addPreviousBlock(ctx, req, needed, nodes, set); err != nil {
		return nil, covered, err
	}
	return nodes, covered, q.findOutages(ctx, req, hints, nodes)
}

// addPreviousBlock reads the block before a range for the nodes without a measurement in it. A measurement in that
// block still counts if the node's interval is long.
func (q *querier) addPreviousBlock(ctx context.Context, req query.Request, needed summary.Range, nodes map[string]*nodeHistory, set *seriesset.Set) error {
	var empty []string
	for name, n := range nodes {
		if len(n.points) == 0 {
			empty = append(empty, name)
		}
	}
	if len(empty) == 0 {
		return nil
	}
	req.Where = req.Where.And(model.NodeLabel, empty)
	needed.Start, needed.End = max(0, needed.Start-model.BlockSeconds*1000), max(0, needed.Start)
	previous, _, err := q.measurements(ctx, set, func(use func(*query.Reader) error) error { return q.selectRange(ctx, req, needed, use) })
	for _, name := range empty {
		if p := previous[name]; p != nil {
			nodes[name].points, nodes[name].intervals = p.points, p.intervals
		}
	}
	return err
}

// findOutages sets silentFrom for the nodes whose measurements begin late although they have taken older samples.
func (q *querier) findOutages(ctx context.Context, req query.Request, hints *storage.SelectHints, nodes map[string]*nodeHistory) error {
	from := hints.Start / 1000
	before := period.Period{From: from - longestOutage, To: from}
	var unknown []string
	for name, n := range nodes {
		sampled := n.lifetime.sampled.Within(period.Period{From: before.From, To: never / 1000}) // The end must fit in milliseconds.
		switch {
		case len(n.points) > 0 && n.points[0].T <= hints.Start:
		case len(sampled) > 0 && sampled[0].From < from: // A period may span an outage of the kubelet.
			n.silentFrom = hints.Start
		case len(sampled) > 0 && len(n.points) == 0:
			n.silentFrom = sampled[0].To * 1000
		default:
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 || before.From <= 0 {
		return nil
	}
	req.From, req.To = before.From, before.To-int64(q.defaultLookback()/time.Second)
	req.Metrics = model.MetricsOf(model.Measured)
	req.Step = model.BlockSeconds
	req.Agg = model.Last
	req.Where = req.Where.And(model.NodeLabel, unknown)
	hasRun := map[string]bool{}
	err := fleetHistory{ctx, q}.Read(req, []model.Metric{model.Measured}, func(steps *query.Reader) error {
		for node := range steps.Series() {
			hasRun[node.Node] = node.Len() > 0
		}
		for _, l := range steps.Result().Coverage.Lost {
			if l.Why != coverage.NoAgent && l.Why != coverage.WrongClock {
				hasRun[l.Node] = true
			}
		}
		return ctx.Err()
	})
	for _, name := range unknown {
		if hasRun[name] {
			nodes[name].silentFrom = hints.Start
		}
	}
	return err
}

// deletedNodes returns the lifetimes of the matching nodes whose Node has been deleted at some time.
func (e *Evaluator) deletedNodes(ctx context.Context, where *model.Selector) map[string]lifetime {
	nodes := e.nodes(ctx)
	if nodes == nil {
		return nil
	}
	all := map[string]lifetime{}
	for n := range nodes {
		l := lifetime{listed: n.Periods, sampled: n.Sampled}
		for _, earlier := range n.Earlier {
			l.listed = l.listed.Union(earlier.Periods)
		}
		if len(l.deleted()) > 0 && where.Match(model.NodeLabel, n.Name) {
			all[n.Name] = l
		}
	}
	return all
}

// A nodeRequest sends a request for the measurements of nodes, and passes the result to use.
type nodeRequest func(use func(*query.Reader) error) error

// measurements returns the nodes that responded to a request. The set accounts for their memory.
func (q *querier) measurements(ctx context.Context, set *seriesset.Set, run nodeRequest) (map[string]*nodeHistory, coverage.Coverage, error) {
	nodes := map[string]*nodeHistory{}
	var covered coverage.Coverage
	err := run(func(series *query.Reader) error {
		a := series.Result()
		for found := range series.Runs() {
			n := q.newNodeHistory()
			n.points = summary.Measurements(nil, found, model.Measured)
			n.ended = a.Ended[found.Node] * 1000
			if stored := q.intervalsOf(nil, series, found); len(stored) > 0 {
				n.intervals = stored
			}
			if err := set.Reserve(seriesset.EntryBytes + int64(cap(n.points))*seriesset.PointBytes); err != nil {
				return err
			}
			nodes[found.Node] = n
		}
		covered = a.Coverage
		return ctx.Err()
	})
	return nodes, covered, err
}
