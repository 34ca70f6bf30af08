package eval

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// maxInterval is the longest interval of a source that is accepted from the network.
const maxInterval = 24 * time.Hour

// Lifetime returns how long a point stands for a series that has no later one. It spans one failed reading.
func Lifetime(interval time.Duration) time.Duration { return interval * 5 / 2 }

// Reach returns the longest time for which a point stands for its series, on a node with the given
// sampling interval. Sources are read at least once a minute, or in every fourth slot.
func Reach(resolution time.Duration) time.Duration { return Lifetime(max(time.Minute, 4*resolution)) }

// held returns the points with which a plain selector finds a series for the lifetime of each
// measurement. If the lookback is shorter, it repeats the measurements. It may overwrite *buffer.
func held(buffer *[]aggregate.Point, s *labelled.Series, lookback time.Duration) []aggregate.Point {
	if lookback < time.Second || lookback >= Lifetime(s.Interval) {
		return s.Points
	}
	points := (*buffer)[:0]
	every := lookback.Milliseconds()
	for i, p := range s.Points {
		points = append(points, p)
		if p.IsStale() {
			continue
		}
		end := p.T + Lifetime(s.Interval).Milliseconds()
		continues := i+1 < len(s.Points) && s.Points[i+1].T <= end
		if continues {
			end = s.Points[i+1].T
		}
		for t := p.T + every; t < end; t += every {
			points = append(points, aggregate.Point{T: t, V: p.V})
		}
		if !continues {
			points = aggregate.EndAt(points, end)
		}
	}
	*buffer = points
	return points
}

// filled returns the points for a range selector. If the window may hold fewer than two measurements,
// the series gets a point in each slot, as by [summary.Points]. It may overwrite *buffer.
func filled(buffer *[]aggregate.Point, s *labelled.Series, window, resolution time.Duration) []aggregate.Point {
	if window >= Lifetime(s.Interval) || s.Interval <= resolution || resolution < time.Millisecond {
		return s.Points
	}
	family := labelled.FamilyOf(s.Labels.Get(model.NameLabel))
	*buffer = aggregate.Fill{
		Slot: resolution, Gap: Lifetime(s.Interval), After: s.Interval + max(resolution, s.Interval/4),
		Counter: family != nil && family.Type != labelled.Gauge,
	}.Append((*buffer)[:0], s.Points)
	return *buffer
}
