package scraper

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// onTime is how late a scrape may begin and still have the time of its schedule. Equal distances compress best.
const onTime = 50 * time.Millisecond

// maxBackdating is how late the scrape of a remote target may begin. Within a second, queries recognize another agent's as
// the same; after that, it gets the time of its schedule.
const maxBackdating = 3 * time.Second

// settings are all that a scrape depends on. They are immutable.
type settings struct {
	labeler
	credentials targets.Credentials
	// skipped is why the target is not scraped and has no series, or nil.
	skipped error
}

// interval returns the interval of the schedule, which a skipped target also has.
func (of *settings) interval() time.Duration { return max(of.target.Interval, targets.MinInterval) }

// A loop scrapes one target.
type loop struct {
	scraper  *Scraper
	id       string
	account  *account
	settings atomic.Pointer[settings]
	status   atomic.Pointer[targets.Status]
	catalog  atomic.Pointer[catalog] // nil while the target's metrics are unknown
	open     openSeries
	// scrapesUntil is nil while the target is in the list; see [loop.retire].
	scrapesUntil atomic.Pointer[time.Time]
	// due is the time of the scrape for which the loop is waiting, or nil.
	due atomic.Pointer[time.Time]
	// wake gets a value when the settings or the credentials may have changed.
	wake chan struct{}
	// missed gets a value if a scrape was missed before the loop's start.
	missed chan struct{}
	stop   context.CancelFunc
	done   chan struct{}

	// Only the loop's goroutine uses these, until done is closed.
	cache   *cache
	pacer   pacer
	current *settings // those of the client and of the cached lines
	client  *http.Client
	// reports has the labels of [targets.ScrapeMetrics], once the store has these series.
	reports []labels.Labels
	// last is the time of the last scrape, and marked that of the marker's last point.
	last, marked time.Time
	// overdue is set from a scrape that was omitted to the next one that is not.
	overdue bool
	// podSeen is set once the kubelet's summary has had the pod. podMissed is the slot of the first summary since then in
	// which a scrape did not find it, in Unix seconds, or 0.
	podSeen   bool
	podMissed int64
}

// newLoop returns the loop of a target, which is not running yet.
func newLoop(s *Scraper, id string, of *settings) *loop {
	l := &loop{scraper: s, id: id, wake: make(chan struct{}, 1), missed: make(chan struct{}, 1), done: make(chan struct{})}
	l.account = s.budget.open(of.target.Pod.Namespace, of.target.Confined)
	l.cache = newCache(l.account)
	l.pacer = pacer{namespace: l.account.namespace}
	l.settings.Store(of)
	status := &targets.Status{ID: id, Health: targets.HealthUnknown}
	if of.skipped != nil {
		status.Error = of.skipped.Error()
	}
	l.status.Store(status)
	return l
}

// signal puts a value into a channel of capacity 1, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run scrapes until ctx is done. Its schedule begins after the time start.
func (l *loop) run(ctx context.Context, start time.Time) {
	defer close(l.done)
	sharing := l.account.watch(ctx)
	next := l.plan(start)
	var catchUp <-chan time.Time // nil unless a scrape outside the schedule is planned
	for ctx.Err() == nil {
		l.due.Store(new(next.expected()))
		select {
		case <-sharing.Done():
			if ctx.Err() == nil {
				l.giveWay(context.Cause(sharing))
				sharing = l.account.watch(ctx)
			}
		case <-l.missed:
			if l.last.IsZero() {
				catchUp = time.After(l.catchUpDelay())
			}
		case <-l.wake:
			if l.settings.Load().interval() != next.interval {
				next = l.plan(time.Now())
			}
			if catchUp == nil && l.canCatchUp() {
				catchUp = time.After(l.catchUpDelay())
			}
		case <-catchUp:
			catchUp = nil
			l.due.Store(nil)
			if time.Until(next.due) > leastLead {
				l.scrape(sharing, time.Now())
				next.busyUntil = time.Now()
			}
		case <-next.arrived:
			catchUp = nil
			l.scrapeAsPlanned(sharing, next)
			next = l.plan(time.Now())
		}
	}
	if l.client != nil {
		l.client.CloseIdleConnections()
	}
}

// A plan is the next scrape of a schedule.
type plan struct {
	interval time.Duration
	due      time.Time
	arrived  <-chan time.Time
	// busyUntil is the end of the last scrape outside the schedule, or zero.
	busyUntil time.Time
}

// expected returns when the scrape begins unless the agent pauses.
func (p plan) expected() time.Time {
	if p.busyUntil.After(p.due) {
		return p.busyUntil
	}
	return p.due
}

func (l *loop) plan(now time.Time) plan {
	interval := l.settings.Load().interval()
	due := l.scheduledAfter(now, interval)
	return plan{interval: interval, due: due, arrived: time.After(time.Until(due))}
}

// scrapeAsPlanned makes a scheduled scrape, unless another agent may have made it while this one hung. A further sample
// outside the schedule would lower rates.
func (l *loop) scrapeAsPlanned(ctx context.Context, p plan) {
	at := p.scrapeTime()
	s := l.settings.Load()
	late := at.Sub(p.due)
	if at.Sub(p.expected()) >= minPause {
		l.scraper.notePause(p.expected())
	}
	l.due.Store(nil)
	switch {
	case !s.target.Remote || late < time.Second:
		l.scrape(ctx, at)
	case late <= maxBackdating:
		l.scrape(ctx, p.due)
	case !l.hasRetired(p.due):
		l.mark(s, whyPaused, storableTime(l.lastScheduled(at), at))
	}
}

// scrapeTime returns the time of the samples, if the scrape begins now.
func (p plan) scrapeTime() time.Time {
	now := time.Now()
	if now.Sub(p.due).Abs() <= onTime {
		return p.due
	}
	return now
}

// scheduledAfter returns the first time of the schedule after t.
func (l *loop) scheduledAfter(t time.Time, interval time.Duration) time.Time {
	return targets.NextScrape(l.id, interval, t)
}

// isTooSoon reports whether the store would drop the samples of a scrape at this time. That is so just after a scrape outside
// the schedule, and if the clock has gone back a little. Queries report a larger step as a wrong clock.
func (l *loop) isTooSoon(at time.Time) bool {
	sinceLastMillis := at.UnixMilli() - l.last.UnixMilli()
	return sinceLastMillis < block.MinSpacing && sinceLastMillis > -labelled.MaxSkew*1000
}
