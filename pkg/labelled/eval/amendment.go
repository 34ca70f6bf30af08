package eval

import (
	"slices"
	"sort"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// An amendment adds to stored series what no agent could write: their ends, and the zeros of up.
type amendment struct {
	down    period.Set
	targets []DownTarget
	// ends has, by the hash of a series, when it has ended during a gap, in Unix milliseconds.
	ends map[uint64][]int64
	// catchUps has, by the hash of a series, the samples that a rate replaces.
	catchUps map[uint64][]catchUp
	// moves has, by the hash of a series, the times until another node has continued it. It does not end with its node then.
	moves map[uint64][]span
}

// zeros has, for the series up of some targets, the time in which it is 0.
type zeros map[labels.Labels]downtime

type downtime struct {
	periods  period.Set
	interval time.Duration
}

// zerosFor returns the zeros that an operation selects.
func (a *amendment) zerosFor(o *Operation) zeros {
	var all zeros
	for i := range a.targets {
		t := &a.targets[i]
		up, down := t.Up(), a.down.Within(t.Period)
		if len(down) == 0 || !o.Matchers.MatchSeries(up) || !o.Scope.Has(up.Get(model.NamespaceLabel)) {
			continue
		}
		if all == nil {
			all = zeros{}
		}
		all[up] = downtime{all[up].periods.Union(down), t.Interval}
	}
	return all
}

// align replaces the samples of a series that are outside its schedule, from start through end in Unix milliseconds.
func (a *amendment) align(series labels.Labels, points []aggregate.Point, start, end int64) []aggregate.Point {
	if len(a.catchUps) == 0 {
		return points
	}
	for _, c := range a.catchUps[series.Hash()] {
		points = c.replaceIn(points, start, end)
	}
	return points
}

// end adds the stale markers of a series up to a time, in Unix milliseconds.
func (a *amendment) end(series labels.Labels, points []aggregate.Point, last int64) []aggregate.Point {
	for _, down := range a.down {
		if t := down.From * 1000; !a.isMoving(series, t) {
			points = withEnd(points, t, last)
		}
	}
	if len(a.ends) > 0 {
		for _, t := range a.ends[series.Hash()] {
			points = withEnd(points, t, last)
		}
	}
	return points
}

func (a *amendment) isMoving(series labels.Labels, t int64) bool {
	return len(a.moves) > 0 && slices.ContainsFunc(a.moves[series.Hash()], func(s span) bool { return s.from < t && t <= s.to })
}

// withEnd inserts a stale marker at t, unless t is after last or the series has no value just before t.
func withEnd(points []aggregate.Point, t, last int64) []aggregate.Point {
	i := firstFrom(points, t)
	if t > last || i == 0 || points[i-1].IsStale() || i < len(points) && points[i].T == t {
		return points
	}
	return slices.Insert(points, i, aggregate.Stale(t))
}

// addTo adds the zeros from start through end, in Unix milliseconds. They follow any stored sample of their period.
func (d downtime) addTo(points []aggregate.Point, start, end int64) []aggregate.Point {
	interval := d.interval.Milliseconds()
	end = min(end, time.Now().UnixMilli())
	for _, p := range d.periods {
		from, to := p.From*1000, p.To*1000
		first, after := firstFrom(points, from), firstFrom(points, to)
		for i := first; i < after; i++ {
			if !points[i].IsStale() {
				first = i + 1
				from = points[i].T + interval
			}
		}
		if from < start {
			from += (start - from + interval - 1) / interval * interval
		}
		var added []aggregate.Point
		for t := from; t < to && t <= end; t += interval {
			added = append(added, aggregate.Point{T: t})
		}
		points = slices.Replace(points, first, after, added...)
		points = withEnd(points, to, end)
	}
	return points
}

// firstFrom returns the index of the first point at or after t.
func firstFrom(points []aggregate.Point, t int64) int {
	return sort.Search(len(points), func(i int) bool { return points[i].T >= t })
}
