package scraper

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// noteArrivals records the pods that a new list adds. The caller holds s.mu, and has not applied the list yet.
func (s *Scraper) noteArrivals(list *targets.List) {
	since := s.confirmed
	if time.Since(since) >= confirmedFor { // as in [storedList.mayLack]
		since = since.Add(-deliveryTime)
	}
	listed := podsOf(s.update.List)
	for uid := range podsOf(list) {
		if _, noted := s.arrivals[uid]; !noted && !listed[uid] {
			s.arrivals[uid] = since
		}
	}
}

// markIfLate marks the scrapes that a new loop has missed because its target arrived late, and makes it catch up. A pod
// that was running at the previous update is not late: its monitor is new. The loop must not be running yet.
func (l *loop) markIfLate(pod runningPod, previousUpdate, now time.Time) {
	s := l.settings.Load()
	interval := s.interval()
	expected := pod.complete.Add(deliveryTime)
	// While updates arrive in time, so do targets. The pod may have got its monitor, or become a target, only now.
	missedUpdate := now.Sub(previousUpdate) > targets.ConfirmEvery+deliveryTime
	// A short outage of all aggregators may lie between two updates.
	wasUnwatched := expected.Before(l.scraper.watchedSince())
	isOverdue := now.Sub(expected) > interval
	isLate := wasUnwatched || (missedUpdate && isOverdue)
	if !isLate || !pod.startedSince(previousUpdate) || s.skipped != nil {
		return
	}
	signal(l.missed)
	if !isOverdue {
		return
	}
	from := storableTime(expected, now)
	at := l.scheduledAfter(from, interval)
	if !at.Before(now) { // The missed scrapes are too old for the store.
		at = from
	}
	for ; at.Before(now); at = l.scheduledAfter(at, interval) {
		l.mark(s, whyLate, at)
	}
}

// watchedSince returns when the aggregator of the last update began to watch the Pods. It is zero if that is unknown.
func (s *Scraper) watchedSince() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.update.WatchedFor == 0 {
		return time.Time{}
	}
	return s.updated.Add(-s.update.WatchedFor)
}

// lastAssigned returns when an aggregator last assigned a remote target to the node.
func (s *Scraper) lastAssigned() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.updated.Add(-s.update.AssignedFor)
}

// markIfAssignedLate is like markIfLate for a remote target, whose previous agent has stopped soon after the assignment.
func (l *loop) markIfAssignedLate(assigned, now time.Time) {
	s := l.settings.Load()
	if !s.target.Remote || s.skipped != nil || now.Sub(assigned) <= 2*targets.DeliveredWithin {
		return
	}
	from := storableTime(assigned.Add(targets.DeliveredWithin), now)
	for at := l.scheduledAfter(from, s.interval()); at.Before(now); at = l.scheduledAfter(at, s.interval()) {
		l.mark(s, whyLate, at)
	}
}
