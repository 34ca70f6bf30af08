package scraper

import "time"

// minPause is how late a scrape or a batch must be for the agent to count as paused, as on a node that thrashes. The delay
// is then recorded as a gap, so that queries interpolate the late scrapes and report the missed ones.
const minPause = 2 * time.Second

// notePause records that the agent has not run since a scrape was due, and wakes [Scraper.Run].
func (s *Scraper) notePause(due time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paused.IsZero() || due.Before(s.paused) {
		s.paused = due
	}
	signal(s.resumed)
}

// takePause returns the beginning of a pause that has just ended, if there was one. batchDue is the time of the next batch.
func (s *Scraper) takePause(batchDue, now time.Time) (since time.Time, ok bool) {
	since = batchDue
	consider := func(due time.Time) {
		if !due.IsZero() && due.Before(since) {
			since = due
		}
	}
	for _, l := range s.loops { // A loop may not have woken yet.
		if due := l.due.Load(); due != nil {
			consider(*due)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	consider(s.paused)
	s.paused = time.Time{}
	return since, now.Sub(since) >= minPause
}
