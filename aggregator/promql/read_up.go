package promql

import (
	"cmp"
	"context"
	"maps"
	"math"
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

// never is a time after all others.
const never = math.MaxInt64

// A nodeHistory holds what is known about one node's samples.
type nodeHistory struct {
	// points are the measurements.
	points []aggregate.Point
	// silentFrom is when the zeros before the first point begin, in Unix milliseconds, or never.
	silentFrom int64
	// ended is the end of the last slot of a node that is gone for good, in Unix milliseconds, or 0.
	ended int64
	// lost holds the periods of which nothing is known, in Unix milliseconds.
	lost period.Set
}

// fetchUp adds the series of up to the set. It reports a missing node only if its values are
// unknown at a time that the selector needs.
func (q *querier) fetchUp(ctx context.Context, s catalog.Selection, hints *storage.SelectHints, set *seriesset.Set) error {
	req := query.Request{Query: s.Query, Timeout: q.session.opts.Timeout}
	req.Metrics = model.MetricsOf(model.Measured)
	newest := req
	newest.Newest(q.cfg.Resolution)
	nodes, covered, err := q.measurements(ctx, newest, set)
	if err != nil {
		return err
	}
	// Both have times in Unix milliseconds.
	down := map[string]int64{}
	var last int64
	for _, m := range covered.Missing {
		if m.DownSince != 0 && s.Where.Match(model.NodeLabel, m.Node) {
			down[m.Node] = m.DownSince * 1000
			last = max(last, m.DownSince*1000)
		}
	}
	for _, n := range nodes {
		if len(n.points) > 0 {
			last = max(last, n.points[len(n.points)-1].T)
		}
	}
	if hints.Step > 0 || hints.Range > 0 || last > hints.End || time.Since(time.UnixMilli(hints.End)) >= q.cfg.Resolution {
		if nodes, covered, err = q.upHistory(ctx, req, hints, down, set); err != nil {
			return err
		}
	}
	for name, since := range down {
		if nodes[name] == nil {
			nodes[name] = &nodeHistory{silentFrom: never}
		}
		nodes[name].silentFrom = min(nodes[name].silentFrom, since)
	}
	var b labels.ScratchBuilder
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		points := nodes[name].up(hints.Start, min(hints.End, time.Now().UnixMilli()), q.cfg.Resolution.Milliseconds(), q.silence())
		if len(points) == 0 {
			continue
		}
		if q.points.Add(int64(len(points))) > int64(q.cfg.MaxSamples) {
			return &TooManySamplesError{q.cfg.MaxSamples}
		}
		l := s.Family.Labels(&b, &query.Series{Node: name, Kind: model.Nodes})
		if err := cmp.Or(set.Reserve(int64(cap(points))*seriesset.PointBytes), set.Add(seriesset.Sampled(l, points))); err != nil {
			return err
		}
	}
	needed := hints.Start
	if hints.Range == 0 {
		needed = q.firstStep(hints)
	}
	unknown := coverage.Coverage{Expected: covered.Expected, Asked: covered.Asked, Nodes: covered.Nodes, Lost: covered.Lost, FromCopies: covered.FromCopies}
	for _, m := range covered.Missing {
		if since, ok := down[m.Node]; !responded(m) && (!ok || since > needed && m.CopyUntil == 0) {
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

// silence returns how long a node stays up after a measurement, in milliseconds. It is as long as
// the node's other series last by default.
func (q *querier) silence() int64 {
	return q.defaultLookback().Milliseconds()
}

// upHistory reads the measurements of the nodes that respond in full, or whose copy does. down holds
// the nodes that are known to be down.
func (q *querier) upHistory(ctx context.Context, req query.Request, hints *storage.SelectHints, down map[string]int64, set *seriesset.Set) (map[string]*nodeHistory, coverage.Coverage, error) {
	req.From, req.To = summary.Span(model.Measured, max(0, hints.Start)-q.silence(), hints.End, q.cfg.Resolution)
	nodes, covered, err := q.measurements(ctx, req, set)
	if err != nil {
		return nil, covered, err
	}
	for _, m := range covered.Missing {
		switch n := nodes[m.Node]; {
		case responded(m):
		case n != nil && m.CopyUntil != 0 && down[m.Node] != 0: // The copy ends where the outage begins.
		case n != nil && m.CopyUntil != 0:
			n.lost = period.Set{{From: m.CopyUntil * 1000, To: never}}
		default:
			delete(nodes, m.Node) // The gaps of a partial response are no outages.
		}
	}
	for _, l := range covered.Lost {
		if n := nodes[l.Node]; n != nil {
			n.lost = n.lost.Union(period.Set{{From: l.From * 1000, To: l.To * 1000}})
		}
	}
	// Samples that begin late follow an outage if the node has older ones.
	var late []string
	for name, n := range nodes {
		if len(n.points) == 0 || n.points[0].T > hints.Start {
			late = append(late, name)
		}
	}
	if len(late) == 0 || req.From <= longestOutage {
		return nodes, covered, nil
	}
	req.To = req.From
	req.From -= longestOutage
	req.Step = model.BlockSeconds
	req.Agg = model.Last
	req.Where = req.Where.And(model.NodeLabel, late)
	older, _, err := q.measurements(ctx, req, set)
	for name, n := range older {
		if len(n.points) > 0 && nodes[name] != nil {
			nodes[name].silentFrom = hints.Start
		}
	}
	return nodes, covered, err
}

// measurements runs a request for nodes, and returns those that responded. The set accounts for
// their memory.
func (q *querier) measurements(ctx context.Context, req query.Request, set *seriesset.Set) (map[string]*nodeHistory, coverage.Coverage, error) {
	nodes := map[string]*nodeHistory{}
	a, err := q.selectFleet(ctx, req)
	if isHidden(err) {
		return nodes, coverage.Coverage{}, nil
	}
	if err != nil {
		return nil, coverage.Coverage{}, err
	}
	defer a.Close()
	for found := range query.NewReader(req, a, summary.Columns(model.Measured)).Series() {
		points := summary.Measurements(nil, found, model.Measured)
		if err := set.Reserve(seriesset.EntryBytes + int64(cap(points))*seriesset.PointBytes); err != nil {
			return nil, coverage.Coverage{}, err
		}
		nodes[found.Node] = &nodeHistory{points: points, silentFrom: never, ended: a.Ended[found.Node] * 1000}
	}
	return nodes, a.Coverage, ctx.Err()
}

// up returns the points of up from start to end. The zeros lie at multiples of slot, and begin at
// most silence after a measurement. All times are in milliseconds.
func (n *nodeHistory) up(start, end, slot, silence int64) []aggregate.Point {
	var points []aggregate.Point
	next := n.silentFrom / slot * slot // the time of the next zero
	zerosUntil := func(last int64) {
		for t := max(next, start/slot*slot); t <= last; t += slot {
			if !n.lost.Contains(period.Set{{From: t, To: t + 1}}) {
				points = append(points, aggregate.Point{T: t})
			}
		}
	}
	for _, p := range n.points {
		if p.T > end {
			break
		}
		zerosUntil(p.T - 1)
		points = append(points, aggregate.Point{T: p.T, V: 1})
		next = (p.T + silence) / slot * slot
	}
	if n.ended != 0 && n.ended <= end {
		zerosUntil(n.ended - 1)
		return aggregate.EndAt(points, n.ended)
	}
	zerosUntil(end)
	return points
}
