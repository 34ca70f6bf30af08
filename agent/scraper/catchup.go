package scraper

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// Scrapes outside the schedule are spread over spreadPerTarget for each target of the node, and at most over maxSpread.
	spreadPerTarget, maxSpread = 20 * time.Millisecond, 2 * time.Second
	// Such a scrape is omitted within leastLead of the next scheduled one. If it delayed that one, queries could not tell them apart.
	leastLead = time.Second
	// recallTimeout limits the wait for the last scrapes in the store. An extra scrape does less harm than a longer delay.
	recallTimeout = 2 * time.Second
	// maxRecall limits how far back the store is read. Almost all intervals are shorter.
	maxRecall = time.Hour
)

// canCatchUp reports whether the last scrape was omitted, and is possible now.
func (l *loop) canCatchUp() bool {
	if !l.overdue {
		return false
	}
	_, err := l.prepare(l.settings.Load())
	return err == nil
}

// catchUpDelay returns the wait before a scrape outside the schedule.
func (l *loop) catchUpDelay() time.Duration {
	l.scraper.mu.Lock()
	defer l.scraper.mu.Unlock()
	spread := min(time.Duration(len(l.scraper.loops))*spreadPerTarget, maxSpread)
	return time.Duration(targets.Spread(l.id)%(spread.Milliseconds()+1)) * time.Millisecond
}

// lastScheduled returns the last time of the schedule that is not after t.
func (l *loop) lastScheduled(t time.Time) time.Time {
	interval := l.settings.Load().interval()
	return l.scheduledAfter(t, interval).Add(-interval)
}

// findMissed signals those of the agent's first loops whose last scheduled scrape before start is not in the store.
// fromDisk is set if their list is that of the previous agent.
//
// A new pod of the agent has an empty store. It cannot know when the previous agent stopped, and so catches up with all
// targets whose pods were running.
func (s *Scraper) findMissed(ctx context.Context, loops []*loop, start time.Time, fromDisk bool) {
	since := start
	for _, l := range loops {
		if due := l.lastScheduled(start); due.Before(since) && start.Sub(due) <= maxRecall {
			since = due
		}
	}
	scraped := s.recall(ctx, since.Add(-labelled.ScrapedLifetime), start)
	pods := s.runningPods()
	assigned := s.lastAssigned()
	for _, l := range loops {
		t := l.settings.Load().target
		due := l.lastScheduled(start)
		last, wasScraped := scraped[labels.NewBuilder(t.Labels).Set(model.NameLabel, targets.Up).Labels()]
		pod, isRunning := pods[t.Pod.UID]
		wasRunning := pods == nil || isRunning && !pod.startedSince(due)
		existed := wasScraped || fromDisk || wasRunning
		if t.Remote { // Another agent may have made that scrape.
			wasAssigned := !fromDisk && assigned.Before(due)
			madePrevious := wasScraped && due.Sub(last) <= t.Interval
			existed = wasAssigned || madePrevious
		}
		if existed && last.Before(due) {
			signal(l.missed)
		}
	}
}

// recall returns the time of the last stored sample of each series up in a period. It omits what it cannot read in time.
func (s *Scraper) recall(ctx context.Context, from, to time.Time) map[labels.Labels]time.Time {
	if s.env.Series == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recallTimeout)
	defer cancel()
	result := make(chan map[labels.Labels]time.Time, 1)
	go func() { result <- lastScrapes(ctx, s.env.Series, from, to) }() // A hanging disk ignores ctx.
	select {
	case scraped := <-result:
		return scraped
	case <-ctx.Done():
		return nil
	}
}

func lastScrapes(ctx context.Context, in SeriesReader, from, to time.Time) map[labels.Labels]time.Time {
	scraped := map[labels.Labels]time.Time{}
	up := []*labels.Matcher{model.Equal(model.NameLabel, targets.Up)}
	for series, err := range in.Select(ctx, from.UnixMilli(), to.UnixMilli(), up) {
		if err != nil {
			break
		}
		for _, p := range series.Points {
			if !p.IsStale() {
				scraped[series.Labels] = time.UnixMilli(p.T)
			}
		}
	}
	return scraped
}
