package scraper

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// An orphan is an open series whose loop has gone: that of a removed target, or of the node's previous agent. If another
// loop may continue it, that loop's next scrape decides whether it ends.

// openSeries has the series that a loop must end with a stale marker. It is safe for concurrent use.
type openSeries struct {
	mu sync.Mutex
	// own are those of the last scrape. The slice is never modified.
	own []labels.Labels
	// orphans has a stale marker for each orphan.
	orphans []labelled.Sample
}

func (o *openSeries) all() []labels.Labels {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := slices.Clone(o.own)
	for _, marker := range o.orphans {
		all = append(all, marker.Labels)
	}
	return all
}

func (o *openSeries) adopt(markers []labelled.Sample) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.orphans = append(o.orphans, markers...)
}

// replace records the series that are open after a scrape. It appends to the scrape's samples a stale marker, at the
// time t or later, for each orphan that they lack.
func (o *openSeries) replace(own []labels.Labels, samples []labelled.Sample, t int64) []labelled.Sample {
	o.mu.Lock()
	orphans := o.orphans
	o.own, o.orphans = own, nil
	o.mu.Unlock()
	if len(orphans) == 0 {
		return samples
	}
	present := make(map[labels.Labels]bool, len(samples))
	for _, s := range samples {
		present[s.Labels] = true
	}
	for _, marker := range orphans {
		if !present[marker.Labels] {
			samples = append(samples, staleMarker(marker.Labels, max(t, marker.T)))
		}
	}
	return samples
}

// endSeries stores the stale markers of a removed target, except for the series that another target has or may take over.
// Two paths of one port have the same labels, and reordering a monitor's endpoints replaces their targets.
func (s *Scraper) endSeries(removed *targets.Target, markers []labelled.Sample, started []*loop) {
	var heir *loop
	for _, l := range s.loops {
		t := l.settings.Load().target
		if t.Labels != removed.Labels {
			continue
		}
		markers = withoutSeries(markers, l.open.all())
		if t.URL == removed.URL || heir == nil && slices.Contains(started, l) {
			heir = l
		}
	}
	if heir != nil && heir.settings.Load().target.Interval <= labelled.ScrapedLifetime {
		heir.open.adopt(markers)
		return
	}
	s.env.Store.AddScraped(time.Now(), markers)
}

// withoutSeries removes the samples of some series.
func withoutSeries(samples []labelled.Sample, series []labels.Labels) []labelled.Sample {
	remove := make(map[labels.Labels]bool, len(series))
	for _, l := range series {
		remove[l] = true
	}
	return slices.DeleteFunc(samples, func(s labelled.Sample) bool { return remove[s.Labels] })
}

// Handover returns the state with which the node's next agent continues. Its list is nil unless it is current.
func (s *Scraper) Handover() targets.Handover {
	h := targets.Handover{Open: map[string][]labels.Labels{}}
	if u, fromDisk := s.current(); !fromDisk {
		h.Update = u
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, l := range s.loops {
		h.Open[id] = l.open.all()
	}
	return h
}

// Inherit continues the work of the node's previous agent.
func (s *Scraper) Inherit(h targets.Handover) {
	s.Apply(h.Update)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inherited = h.Open
	s.changed.Notify()
}

// adoptInherited passes the open series of the previous agent to the loops of their targets, and ends the others.
func (s *Scraper) adoptInherited() {
	s.mu.Lock()
	inherited := s.inherited
	s.inherited = nil
	s.mu.Unlock()
	now := time.Now().UnixMilli()
	for id, series := range inherited {
		markers := make([]labelled.Sample, len(series))
		for i, l := range series {
			markers[i] = staleMarker(l, now)
		}
		if l := s.loops[id]; l != nil {
			l.open.adopt(markers)
		} else {
			s.env.Store.AddScraped(time.Now(), markers)
		}
	}
}
