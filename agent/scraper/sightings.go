package scraper

import (
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// sightings collects the [targets.Sightings] of the node. It is safe for concurrent use.
type sightings struct {
	mu sync.Mutex
	// since is when the agent first had both a list and a summary. Earlier pods have no wait.
	since     time.Time
	pods      map[string]*sightedPod // by UID
	additions []addition
	waits     []wait
}

type sightedPod struct {
	runningPod
	lastSeen time.Time
	// isWaiting is set until its first scrape.
	isWaiting bool
}

type addition struct {
	instance targets.Instance
	at       time.Time
}

type wait struct {
	pod runningPod
	end time.Time
}

// noteList records the targets that a list adds to the previous one.
func (s *sightings) noteList(previous, next *targets.List) {
	had := map[targets.Instance]bool{}
	for _, t := range previous.Targets {
		had[targets.InstanceOf(t.Labels)] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range next.Targets {
		if instance := targets.InstanceOf(t.Labels); !had[instance] {
			s.additions = appendSighting(s.additions, addition{instance, time.Now()})
		}
	}
}

// notePods records the result of [Scraper.runningPods].
func (s *sightings) notePods(running map[string]runningPod) {
	if running == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.since.IsZero() {
		s.since = now
	}
	for uid, p := range running {
		if s.pods[uid] == nil {
			s.pods[uid] = &sightedPod{runningPod: p, isWaiting: p.startedSince(s.since)}
		}
		s.pods[uid].lastSeen = now
	}
	for uid, p := range s.pods {
		if now.Sub(p.lastSeen) > labelled.ScrapeSlot { // A pod may be scraped before a summary has it.
			s.endWait(p, p.lastSeen, targets.MinConfinedInterval)
			delete(s.pods, uid)
		}
	}
}

// noteFirstScrape records the first scrape of a target.
func (s *sightings) noteFirstScrape(t *targets.Target, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.pods[t.Pod.UID]; p != nil {
		s.endWait(p, at, t.Interval)
	} else {
		s.pods[t.Pod.UID] = &sightedPod{lastSeen: time.Now().Add(labelled.ScrapeSlot)}
	}
}

// endWait ends the wait of a pod, and keeps it if a scrape was overdue. The caller holds s.mu.
func (s *sightings) endWait(p *sightedPod, end time.Time, interval time.Duration) {
	waited := end.Sub(p.since)
	wasOverdue := waited > interval+targets.Grace && waited < targets.SightingsLast
	if p.isWaiting && wasOverdue {
		s.waits = appendSighting(s.waits, wait{p.runningPod, end})
	}
	p.isWaiting = false
}

func appendSighting[T addition | wait](all []T, newest T) []T {
	return append(all[max(0, len(all)+1-targets.MaxSightings):], newest)
}

// report returns the sightings, and then drops the old ones. The first aggregator after a long outage thus gets them all.
func (s *sightings) report() (all targets.Sightings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.additions {
		all.Additions = append(all.Additions, targets.Addition{Instance: a.instance, Age: time.Since(a.at)})
	}
	for _, w := range s.waits {
		all.Waits = append(all.Waits, targets.Wait{
			Namespace: w.pod.Namespace, Pod: w.pod.Name, BeganAgo: time.Since(w.pod.since), EndedAgo: time.Since(w.end),
		})
	}
	s.additions = slices.DeleteFunc(s.additions, func(a addition) bool { return time.Since(a.at) > targets.SightingsLast })
	s.waits = slices.DeleteFunc(s.waits, func(w wait) bool { return time.Since(w.end) > targets.SightingsLast })
	return all
}
