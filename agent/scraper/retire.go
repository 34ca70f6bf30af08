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
	l.retired.CompareAndSwap(nil, new(now.Add(targets.DeliveredWithin)))
	retired := *l.retired.Load()
	s := l.settings.Load()
	end = l.scheduledAfter(retired, s.interval())
	if expired := retired.Add(labelled.ScrapedLifetime); expired.Before(end) {
		end = expired
	}
	return storableTime(end, now), now.After(end.Add(s.target.Timeout))
}

// hasRetired reports whether the scrape at some time is no longer the loop's.
func (l *loop) hasRetired(at time.Time) bool {
	retired := l.retired.Load()
	return retired != nil && at.After(*retired)
}
