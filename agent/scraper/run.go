package scraper

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// summaryPoll is the interval between checks for the kubelet's first summary.
const summaryPoll = 250 * time.Millisecond

// Run scrapes until ctx is done. It begins with the list on disk, unless it has received one.
func (s *Scraper) Run(ctx context.Context) {
	go s.persist(ctx) // A hanging disk must delay neither scrapes nor the agent's stop.
	s.awaitList(ctx)
	// Periods have whole seconds, so scraping begins at one.
	if !sleep.UntilTick(ctx, time.Second) {
		return
	}
	start := time.Now()
	idle := s.idle()
	s.recorder.end = start.Unix()
	s.recorder.record(start, idle)
	unlisted := unlistedPods{scraper: s, marked: map[labels.Labels]time.Time{}}
	unlisted.mark(start)
	// The store writes the samples with each record, so a new list must not postpone the next one.
	next := sleep.NextTick(start, labelled.ScrapeSlot)
	for {
		changed := s.changed.Changed()
		wasIdle := idle
		idle = s.idle()
		now := time.Now()
		resumed := wasIdle != nil && idle == nil && now.Unix() > s.recorder.end
		endsSlot := !now.Before(next)
		pausedSince, hasPaused := s.takePause(next, now)
		if endsSlot {
			unlisted.mark(now)
			s.budget.diskIsShort.Store(s.env.DiskIsShort())
			next = sleep.NextTick(now, labelled.ScrapeSlot)
		}
		switch {
		case hasPaused:
			s.recorder.recordPause(pausedSince, now, wasIdle)
		case endsSlot, resumed:
			s.recorder.record(now, wasIdle)
		}
		s.reconcile(ctx)
		if idle == nil {
			s.sightings.notePods(s.runningPods())
		}
		unlisted.endObsolete()

		wait := time.Until(next)
		if errors.Is(idle, errNoSummary) {
			wait = min(wait, summaryPoll)
		}
		select {
		case <-ctx.Done():
			s.finish(idle)
			return
		case <-changed:
		case <-s.resumed:
		case <-time.After(wait):
		}
	}
}

// finish waits for the goroutines that reconcile has started, and stores the last batch.
func (s *Scraper) finish(idle error) {
	for _, l := range s.loops {
		<-l.done
	}
	s.recalling.Wait()
	s.endPredecessors()
	s.recorder.finish(time.Now(), idle)
}

// awaitList returns once there is a list, or after [firstListWait].
func (s *Scraper) awaitList(ctx context.Context) {
	changed := s.changed.Changed()
	if u, _ := s.current(); u.List != nil {
		return
	}
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(firstListWait):
	}
}

// idle returns the reason why no target is scraped, or nil.
func (s *Scraper) idle() error {
	if u, _ := s.current(); u.List == nil {
		return errNoList
	}
	return s.awaitSummary()
}

// awaitSummary returns an error while nothing shows that the pods of a list from the disk still exist.
func (s *Scraper) awaitSummary() error {
	slot, _, ok := s.env.Latest()
	if _, fromDisk := s.current(); fromDisk && (!ok || slot < s.started.Unix()-recentSummary) {
		return errNoSummary
	}
	return nil
}
