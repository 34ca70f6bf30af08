package recording

import (
	"cmp"
	"time"

	"github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// maxSkipped limits the samples that are computed although no step of a query reads them. It is a day of minutes.
const maxSkipped = 1440

// A Schedule determines the times of a rule's samples. As with alerts, evaluations are at the multiples of Interval. As in
// Prometheus, each records the result of the time Offset before it, with that time.
//
// All times of its methods are in Unix milliseconds.
type Schedule struct {
	// Interval defaults to a minute.
	Interval, Offset time.Duration
}

// A History is the time from the first data until the present, in Unix milliseconds.
type History struct{ Start, Now int64 }

func (s Schedule) every() int64 { return cmp.Or(s.Interval, time.Minute).Milliseconds() }

// Last returns the time of the last sample that is not after t.
func (s Schedule) Last(t int64) int64 {
	every := s.every()
	return t - ((t+s.Offset.Milliseconds())%every+every)%every
}

// newest returns the time of the last sample that has been recorded.
func (s Schedule) newest(h History) int64 { return s.Last(h.Now - s.Offset.Milliseconds()) }

// Between returns the times of the samples from start through end. If there are none, the result ends before its start.
func (s Schedule) Between(start, end int64, h History) seriesset.Steps {
	start = min(max(start, h.Start), h.Now+1)
	end = min(max(end, -1), s.newest(h))
	return seriesset.Steps{Start: s.Last(start + s.every() - 1), End: s.Last(end), Every: s.every()}
}

// Before returns the times of the samples that a plain selector reads at some steps, in order.
//
// If the step is no multiple of the interval, those are irregular, so all samples are computed. If that would waste too
// many, each step gets the value of another time within one interval before it.
func (s Schedule) Before(steps seriesset.Steps, h History) []seriesset.Steps {
	first := s.Last(steps.Start)
	all := s.Between(min(first, s.newest(h)), steps.End, h)
	if all.End < all.Start {
		return nil
	}
	isMultiple := steps.Every%all.Every == 0
	wastesFew := all.Count()-steps.Count() <= maxSkipped
	if all.Start == all.End || steps.Every <= all.Every || !isMultiple && wastesFew {
		return []seriesset.Steps{all}
	}
	sparse := seriesset.Steps{Start: first, End: all.End, Every: steps.Every}
	sparse.End = sparse.At(sparse.Count() - 1)
	sparse.Start = sparse.At(sparse.Before(all.Start))
	last := seriesset.Steps{Start: all.End, End: all.End}
	switch {
	case sparse.End < sparse.Start:
		return []seriesset.Steps{last}
	case sparse.End < last.End:
		return []seriesset.Steps{sparse, last}
	}
	return []seriesset.Steps{sparse}
}

// A Lookup describes how a plain selector reads recorded series. Its durations are in milliseconds.
type Lookup struct {
	Steps seriesset.Steps
	// Evaluated is the result of [Schedule.Before].
	Evaluated []seriesset.Steps
	// Lifetime is how long a sample stands for its series. Lookback is how long the engine finds it.
	Lifetime, Lookback int64
}

// Points returns the points with which the engine finds, at each step, the value of the last evaluation if that had one. A
// sample that is older than the lookback is repeated at the step.
func (l *Lookup) Points(values []promql.FPoint) (points []aggregate.Point) {
	for i := l.Steps.Before(values[0].T); i < l.Steps.Count() && len(values) > 0; i++ {
		step := l.Steps.At(i)
		evaluated := l.lastEvaluation(step)
		for len(values) > 0 && values[0].T < evaluated {
			values = values[1:]
		}
		p := aggregate.Stale(evaluated)
		if len(values) > 0 && values[0].T == evaluated && step-evaluated < l.Lifetime {
			p.V = values[0].F
		}
		if step-evaluated >= min(l.Lookback, l.Lifetime) {
			p.T = step
		}
		points = appendIfNew(points, p)
	}
	return points
}

// lastEvaluation returns the last one that is not after t.
func (l *Lookup) lastEvaluation(t int64) (last int64) {
	for _, at := range l.Evaluated {
		if at.Start <= t {
			at.End = min(at.End, t)
			last = at.At(at.Count() - 1)
		}
	}
	return last
}

// appendIfNew appends a point, unless it repeats the last one or is a stale marker that ends nothing.
func appendIfNew(points []aggregate.Point, p aggregate.Point) []aggregate.Point {
	previous := aggregate.Stale(-1)
	if len(points) > 0 {
		previous = points[len(points)-1]
	}
	if p.T == previous.T || p.IsStale() && previous.IsStale() {
		return points
	}
	return append(points, p)
}

// Window returns how far before a time the data begins on which the rule's last sample at that time depends.
func (r *Entry) Window() time.Duration {
	window := r.extent.back + r.Offset
	if r.Interval > time.Minute {
		window += r.Interval
	}
	return window
}
