package scraper

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxSuccession limits how long the series of a removed target last. The store accepts no later stale marker.
const maxSuccession = (labelled.MaxSkew - 1) * time.Second

// A predecessor is a removed target whose series stay open until the node's next pod of its workload is scraped.
type predecessor struct {
	*targets.Target
	markers []labelled.Sample
	// until ends the wait for that pod's target.
	until time.Time
}

func (p *predecessor) isSucceededBy(l *loop) bool {
	of := l.settings.Load()
	t := of.target
	isOfWorkload := t.Pod.Namespace == p.Pod.Namespace && targets.WorkloadOf(t.Pod.Name) == targets.WorkloadOf(p.Pod.Name)
	return isOfWorkload && t.Pool == p.Pool && of.skipped == nil
}

// endWithSuccession ends the series of a removed target as late as next requires.
func (s *Scraper) endWithSuccession(removed *targets.Target, markers []labelled.Sample, next targets.Succession) {
	now := time.Now()
	end := now.Add(min(next.Within, maxSuccession))
	isUnscraped := slices.ContainsFunc(markers, func(m labelled.Sample) bool { return m.Labels.Get(model.NameLabel) == targets.MarkerMetric })
	switch {
	case isUnscraped: // Results would only go on reporting it.
		s.storeMarkers(markers, now)
	case next.Awaited:
		s.predecessors = append(s.predecessors, predecessor{removed, markers, end})
	default:
		s.storeMarkers(markers, end)
	}
}

// settlePredecessors passes the series of each predecessor to its successor, or ends them if the wait is over.
func (s *Scraper) settlePredecessors() {
	for _, p := range s.takePredecessors() {
		var successor *loop
		for _, l := range s.loops {
			if p.isSucceededBy(l) {
				successor = l
			}
		}
		switch {
		case successor == nil && time.Now().Before(p.until):
			s.predecessors = append(s.predecessors, p)
		case successor != nil && successor.status.Load().Health != targets.HealthUp:
			successor.open.adopt(p.markers)
		default:
			s.storeMarkers(s.abandoned(p.Labels, p.markers), time.Now())
		}
	}
}

// endPredecessors ends the series of all predecessors, because the agent stops.
func (s *Scraper) endPredecessors() {
	for _, p := range s.takePredecessors() {
		s.storeMarkers(p.markers, time.Now())
	}
}

func (s *Scraper) takePredecessors() []predecessor {
	all := s.predecessors
	s.predecessors = nil
	return all
}
