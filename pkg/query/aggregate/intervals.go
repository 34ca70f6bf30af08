package aggregate

import (
	"sort"
	"time"
)

// An Interval is the sampling interval with which the points of a series were stored from some time on.
type Interval struct {
	From   int64 // Unix milliseconds
	Length time.Duration
}

// Intervals lists the intervals of a series, sorted by time. The first also applies before its start.
type Intervals []Interval

// Add appends an interval, unless it has the length of the last one or does not begin after it.
func (all Intervals) Add(from int64, length time.Duration) Intervals {
	if n := len(all); n > 0 && (all[n-1].Length == length || from <= all[n-1].From) {
		return all
	}
	return append(all, Interval{From: from, Length: length})
}

// At returns the interval at a time in Unix milliseconds. all must not be empty.
func (all Intervals) At(t int64) time.Duration {
	later := all[1:]
	return all[sort.Search(len(later), func(i int) bool { return later[i].From > t })].Length
}

// Hold appends the points with which a plain selector finds each measurement for its lifetime, whatever
// the lookback. It repeats a measurement that outlasts the lookback, and ends one with a stale marker
// unless the next follows in time. The lookback must be at least a millisecond.
func Hold(dst, measurements []Point, lookback time.Duration, lifetimeAt func(t int64) time.Duration) []Point {
	every := lookback.Milliseconds()
	for i, p := range measurements {
		dst = append(dst, p)
		if p.IsStale() {
			continue
		}
		end := p.T + lifetimeAt(p.T).Milliseconds()
		continues := i+1 < len(measurements) && measurements[i+1].T <= end
		if continues {
			end = measurements[i+1].T
		}
		for t := p.T + every; t < end; t += every {
			dst = append(dst, Point{T: t, V: p.V})
		}
		if !continues {
			dst = EndAt(dst, end)
		}
	}
	return dst
}
