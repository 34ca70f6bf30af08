package eval

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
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

// held returns the points for the operation's plain selector. It finds a series of a source for the lifetime
// of each measurement, if that is longer than the lookback. It may overwrite *buffer.
func held(buffer *[]aggregate.Point, o *Operation, s *labelled.Series) []aggregate.Point {
	switch {
	case o.Lookback < time.Second:
		return s.Points
	case o.Scraped && o.DefaultLookback:
		*buffer = HoldScraped((*buffer)[:0], s.Points, o.Lookback)
	case o.Scraped:
		return s.Points
	case o.Summary && o.DefaultLookback && summary.NeedsHold(s.Intervals, o.Lookback):
		*buffer = summary.Hold((*buffer)[:0], s.Points, s.Intervals, o.Lookback)
	case !o.Summary && o.Lookback < Lifetime(s.LongestInterval()):
		*buffer = aggregate.Hold((*buffer)[:0], s.Points, o.Lookback, func(t int64) time.Duration {
			return max(o.Lookback, Lifetime(s.IntervalAt(t)))
		})
	default:
		return s.Points
	}
	return *buffer
}

// HoldScraped appends the points with which a plain selector finds each scraped one for [labelled.ScrapedLifetime].
func HoldScraped(dst, points []aggregate.Point, lookback time.Duration) []aggregate.Point {
	return aggregate.Hold(dst, points, lookback, func(int64) time.Duration { return labelled.ScrapedLifetime })
}

// filled returns the points for a range selector. The kubelet's endpoints are read at most once a minute. If
// the window may hold fewer than two of their measurements, the series gets four points per interval and at
// least two per window; compare [summary.Points]. It may overwrite *buffer.
func filled(buffer *[]aggregate.Point, s *labelled.Series, window time.Duration) []aggregate.Point {
	if s.Source != labelled.Cadvisor && s.Source != labelled.Kubelet || window >= Lifetime(s.LongestInterval()) {
		return s.Points
	}
	family := labelled.FamilyOf(s.Labels.Get(model.NameLabel))
	counter := family != nil && family.Type != labelled.Gauge
	*buffer = aggregate.AppendFilled((*buffer)[:0], s.Points, counter, func(t int64) aggregate.Fill {
		interval := s.IntervalAt(t)
		if window >= Lifetime(interval) {
			return aggregate.Fill{}
		}
		slot := max(time.Second, min(interval/4, window/2))
		return aggregate.Fill{Slot: slot, Gap: Lifetime(interval), After: interval + interval/4}
	})
	return *buffer
}
