package scraper

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A remote target that leaves the list may have moved to another agent. Its loop therefore retires: it makes a scrape
// that is due before that agent has the target, and then keeps the series open until that agent has stored their next
// samples. Prometheus likewise ends the series of a removed target afterwards, at the time of the first omitted scrape.

// retire lets the loop retire, unless it has begun to. It returns the end of its series, and whether it may be removed now.
func (l *loop) retire(now time.Time) (end time.Time, over bool) {
	l.scrapesUntil.CompareAndSwap(nil, new(now.Add(targets.DeliveredWithin)))
	end = l.endAfter(*l.scrapesUntil.Load())
	stored := end.Add(l.settings.Load().target.Timeout)
	return storableTime(end, now), now.After(stored)
}

// endAfter returns the end of the series, if the loop scrapes until a time. It precedes the next scrape by a millisecond. At the
// same time, the marker would hide the next agent's sample in a store of remote write, or make the store reject it.
func (l *loop) endAfter(until time.Time) time.Time {
	next := l.scheduledAfter(until, l.settings.Load().interval())
	return until.Add(min(next.Sub(until), labelled.ScrapedLifetime) - time.Millisecond)
}

// hasRetired reports whether the scrape at some time is no longer the loop's.
func (l *loop) hasRetired(at time.Time) bool {
	until := l.scrapesUntil.Load()
	return until != nil && at.After(*until)
}
