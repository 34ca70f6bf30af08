package eval

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// usualInterval is assumed for a series whose points do not show its interval.
	usualInterval = 30 * time.Second
	// resumeWithin is how late the first scrape after a gap may be. An agent's first batch may begin before it can scrape.
	resumeWithin = labelled.ScrapeSlot + targets.Grace
	// never is [Forever] in milliseconds.
	never = Forever * 1000
)

// A seriesCheck finds the lapses of one series in some gaps. Its times are in milliseconds.
type seriesCheck struct {
	*check
	series *labelled.Series
	gaps   period.Set
	// ofTarget has the changes of the series' target.
	ofTarget targetChanges
	// interval is the usual distance of the points. measured is not set if that is only assumed.
	interval int64
	measured bool
	miss     Miss
}

func newSeriesCheck(c *check, s *labelled.Series, gaps period.Set) *seriesCheck {
	one := &seriesCheck{check: c, series: s, gaps: gaps, interval: usualInterval.Milliseconds()}
	var distances []int64
	for i := 1; i < len(s.Points); i++ {
		before, after := s.Points[i-1], s.Points[i]
		if !before.IsStale() && !after.IsStale() && len(one.gapsBetween(before, after)) == 0 {
			distances = append(distances, after.T-before.T)
		}
	}
	// Intervals have whole seconds. A scrape outside the schedule is closer to the next one.
	onlyCatchUp := len(distances) == 1 && distances[0]%1000 != 0 && distances[0] < one.interval
	if len(distances) > 0 && !onlyCatchUp {
		// If the interval was changed during a gap, this is that of either side.
		slices.Sort(distances)
		one.interval = distances[len(distances)/2]
		one.measured = true
	}
	if len(c.changes) > 0 {
		one.ofTarget = c.changes[targets.InstanceOf(s.Labels)]
	}
	if len(one.ofTarget) > 0 && len(distances) < 2 {
		one.interval = max(one.ofTarget[0].Interval, targets.MinInterval).Milliseconds()
		one.measured = true
	}
	return one
}

// gapsBetween returns the gaps that began after one point, or lasted until it, and that began before the next.
func (c *seriesCheck) gapsBetween(before, after aggregate.Point) period.Set {
	gaps := overlapping(c.gaps, period.Period{From: before.T / 1000, To: after.T/1000 + 1})
	if len(gaps) == 1 && gaps[0].From*1000 <= before.T && after.T < gaps[0].To*1000 && after.T != never {
		return nil // Agents of ddd9cfb record a gap while they scrape with an outdated list.
	}
	return gaps
}

// run returns the series' miss, which may be empty.
func (c *seriesCheck) run() Miss {
	if c.extrapolates() && c.measured {
		c.alignCatchUps()
	}
	points := c.series.Points
	for i := range len(points) + 1 {
		before, after := aggregate.Stale(0), aggregate.Stale(never)
		if i > 0 {
			before = points[i-1]
		}
		if i < len(points) {
			after = points[i]
		}
		if onTime := after.T-before.T <= c.interval+c.interval/10+1000; onTime {
			continue
		}
		gaps := c.gapsBetween(before, after)
		if len(gaps) == 0 {
			continue
		}
		if continues := c.addLapse(before, after, gaps); !continues {
			c.addBeginning(before, after, gaps[len(gaps)-1])
		}
	}
	if !c.miss.IsEmpty() {
		c.miss.Target = targetOf(c.series.Labels)
	}
	return c.miss
}

// addLapse adds the lapse after a point, and reports whether the next point ends it.
func (c *seriesCheck) addLapse(before, after aggregate.Point, gaps period.Set) bool {
	l := lapse{due: before.T + c.interval, until: after.T, previous: before.T, interval: c.interval}
	// A series with its own timestamps ends without a stale marker.
	if before.IsStale() || l.due+targets.MaxTimeout.Milliseconds() < gaps[0].From*1000 {
		return false
	}
	l.lost = len(c.node.unsaved.Within(period.Period{From: l.due / 1000, To: l.due/1000 + 1})) > 0
	resumed := c.firstScrapeFrom(l.due)
	latest := resumed + resumeWithin.Milliseconds()
	down := c.down.Within(period.Period{From: before.T/1000 + 1, To: min(after.T, resumed)/1000 + 1})
	removed, wasRemoved := c.ofTarget.firstRemoval(before.T, min(after.T, latest+c.interval))
	takeover, wasMoved := c.ofTarget.takeover(before.T, min(after.T, latest+c.interval))
	switch {
	case wasMoved && takeover < after.T && (!wasRemoved || takeover < removed):
		l.until = takeover
		l.bridged = true
		c.miss.add(c.Operation, l)
		c.keepOpen(before.T, takeover)
		return false
	case wasRemoved && (len(down) == 0 || removed < down[0].From*1000):
		l.until = removed
		l.died = len(down) > 0 && l.until-l.due <= labelled.ScrapeSlot.Milliseconds()
		c.endAt(removed)
	case len(down) > 0:
		l.until = down[0].From * 1000
		l.died = l.until-l.due <= labelled.ScrapeSlot.Milliseconds()
	case after.T != never && after.T <= latest+c.interval:
		l.bridged = !after.IsStale()
		c.miss.add(c.Operation, l)
		return true
	case c.measured && latest < time.Now().UnixMilli():
		// It has ended in the gap, and the next agent did not know of it.
		l.until = resumed
		c.endAt(resumed)
	case resumed != never:
		l.until = min(l.until, max(latest, before.T+labelled.ScrapedLifetime.Milliseconds()))
	}
	// The target may have been removed at any time, but results have the series for its lifetime.
	certain := min(l.until, before.T+labelled.ScrapedLifetime.Milliseconds())
	c.presume(period.Period{From: certain / 1000, To: l.until / 1000})
	l.until = certain
	c.miss.add(c.Operation, l)
	return false
}

// keepOpen keeps the series open from its last sample until another node has stored the scrape of the time takeover.
func (c *seriesCheck) keepOpen(last, takeover int64) {
	stored := takeover + min(c.interval, targets.MaxTimeout.Milliseconds())
	hash := c.series.Labels.Hash()
	c.moves[hash] = append(c.moves[hash], span{from: last, to: stored})
	if stored < time.Now().UnixMilli() {
		c.endAt(takeover)
	}
}

// endAt lets the operation read a stale marker at t.
func (c *seriesCheck) endAt(t int64) {
	hash := c.series.Labels.Hash()
	c.ends[hash] = append(c.ends[hash], t)
}

// firstScrapeFrom returns the first time of the series' schedule that is in no gap, beginning with a time of that schedule.
func (c *seriesCheck) firstScrapeFrom(t int64) int64 {
	for _, gap := range c.gaps {
		switch end := gap.To * 1000; {
		case t < gap.From*1000-targets.MaxTimeout.Milliseconds() || t >= end: // A stopping agent abandons its scrapes.
		case end == never:
			return never
		default:
			t += (end - t + c.interval - 1) / c.interval * c.interval
		}
	}
	return t
}

// addBeginning adds the lapse before a point with which the series begins, if it may have begun in the gap.
func (c *seriesCheck) addBeginning(before, first aggregate.Point, gap period.Period) {
	if first.IsStale() || first.T > gap.To*1000+c.interval+resumeWithin.Milliseconds() {
		return
	}
	// Like Prometheus, an agent takes up to an interval to scrape a new target.
	since := max(gap.From, c.down.Within(gap).Bounds().To, before.T/1000)
	if since == 0 { // Scraping was off, or the node is new.
		for _, p := range c.node.Sampled.Within(gap) {
			c.presume(period.Period{From: p.From + c.interval/1000, To: p.To})
		}
		return
	}
	due := since*1000 + c.interval
	// An agent may get a target a moment before an aggregator records it.
	if added, known := c.ofTarget.lastAddition(first.T + targets.Grace.Milliseconds()); known {
		due = max(due, added+c.interval+targets.Grace.Milliseconds())
	}
	if due >= gap.To*1000 {
		return
	}
	certain := max(due, first.T-labelled.ScrapedLifetime.Milliseconds())
	c.presume(period.Period{From: due / 1000, To: certain / 1000})
	c.miss.add(c.Operation, lapse{due: certain, until: first.T})
}

func (c *seriesCheck) presume(p period.Period) {
	c.miss.Presumed = c.miss.Presumed.Union(period.Of(p).Within(c.Period()))
}
