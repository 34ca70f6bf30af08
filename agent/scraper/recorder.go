package scraper

import (
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A recorder stores the batches of [labelled.Scrape], which say when the node was scraped. Only noteMarker is safe for
// concurrent use.
type recorder struct {
	store Store
	// end is that of the last batch, in Unix seconds.
	end int64
	// marked is when the last point of a marker was added, in Unix seconds. It is 0 once a batch has reported that.
	marked atomic.Int64
}

// noteMarker makes the batch of the present report a marker.
func (r *recorder) noteMarker(now time.Time) { r.marked.Store(now.Unix()) }

// record stores the batch that ends now. idle is why no target was scraped in its period, or nil.
func (r *recorder) record(now time.Time, idle error) { r.store.Append(r.next(now, idle)) }

// recordPause is like record, but omits the time from since until the last second.
func (r *recorder) recordPause(since, now time.Time, idle error) {
	if since.Unix() > r.end {
		r.record(since, idle)
	}
	r.end = max(r.end, now.Unix()-1)
	if now.Unix() > r.end {
		r.record(now, idle)
	}
}

// finish is like record, for the agent's last batch.
func (r *recorder) finish(now time.Time, idle error) {
	last := r.next(now, idle)
	last.Final = true
	r.store.Append(last)
}

func (r *recorder) next(now time.Time, idle error) labelled.Batch {
	b := labelled.Batch{Source: labelled.Scrape, Period: periodSince(r.end, now), Err: idle}
	r.end = b.Period.To
	marked := r.marked.Load()
	if marked == 0 || idle != nil { // The store ignores Dropped in a batch with an error.
		return b
	}
	b.Dropped = []string{targets.MarkerMetric}
	if marked < r.end { // Otherwise it is also in the next period.
		r.marked.CompareAndSwap(marked, 0)
	}
	return b
}

// periodSince returns the period of the next batch. The previous one ended at from, in Unix seconds. The period
// is at least a second long, because the store ignores an empty batch.
func periodSince(from int64, now time.Time) period.Period {
	slot := int64(labelled.ScrapeSlot / time.Second)
	to := now.Unix()
	if to < from-1 || to > from+2*slot { // The clock has jumped, or the process was stopped.
		from = to - 1
	}
	return period.Period{From: from, To: max(to, from+1)}
}
