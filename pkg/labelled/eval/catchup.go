package eval

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// extrapolates reports whether the operation's function depends on the mean distance of a window's samples. A new agent
// scrapes its targets at once, outside their schedules, and such a sample could lower the result by a quarter. These functions
// therefore read the value at the scheduled time instead.
func (o *Operation) extrapolates() bool { return o.isRate() || o.Function == "delta" }

// jitterMillis is the largest distance from its schedule at which a sample still counts as scheduled.
const jitterMillis = 1000

// A catchUp is a sample outside the schedule.
type catchUp struct {
	// at is its time, in Unix milliseconds.
	at int64
	// scheduled replaces it. It is the previous sample if no scrape was missed.
	scheduled aggregate.Point
}

// replaceIn replaces the sample in the points from start through end.
func (c catchUp) replaceIn(points []aggregate.Point, start, end int64) []aggregate.Point {
	if i := firstFrom(points, c.at); i < len(points) && points[i].T == c.at {
		points = slices.Delete(points, i, i+1)
	}
	i := firstFrom(points, c.scheduled.T)
	exists := i < len(points) && points[i].T == c.scheduled.T
	if exists || c.scheduled.T < start || c.scheduled.T > end {
		return points
	}
	return slices.Insert(points, i, c.scheduled)
}

// alignCatchUps replaces the series' samples outside the schedule, both for the check and for the operation.
func (c *seriesCheck) alignCatchUps() {
	s := c.series
	for i := 1; i < len(s.Points); {
		found, ok := c.catchUpAt(i)
		if !ok {
			i++
			continue
		}
		s.Points = found.replaceIn(s.Points, 0, never)
		hash := s.Labels.Hash()
		c.catchUps[hash] = append(c.catchUps[hash], found)
	}
}

// catchUpAt reports whether the point with an index is outside the schedule and can be replaced. A late one cannot after a
// reset of its counter, or if a further scrape is missing.
func (c *seriesCheck) catchUpAt(i int) (catchUp, bool) {
	points := c.series.Points
	before, p := points[i-1], points[i]
	distance := p.T - before.T
	if isScheduled(distance, c.interval) || distance > 2*c.interval {
		return catchUp{}, false
	}
	continues := !before.IsStale() && !p.IsStale()
	beginsSchedule := i+1 < len(points) && !points[i+1].IsStale() && isScheduled(points[i+1].T-p.T, c.interval)
	if !continues || beginsSchedule || len(c.gapsBetween(before, p)) == 0 {
		return catchUp{}, false
	}
	scheduled := before
	if distance > c.interval {
		if c.isRate() && p.V < before.V {
			return catchUp{}, false
		}
		scheduled.T += c.interval
		scheduled.V += (p.V - before.V) * float64(c.interval) / float64(distance)
	}
	return catchUp{at: p.T, scheduled: scheduled}, true
}

// isScheduled reports whether two samples with a distance are on one schedule. Both arguments are in milliseconds.
func isScheduled(distance, interval int64) bool {
	offset := distance % interval
	return min(offset, interval-offset) < jitterMillis
}
