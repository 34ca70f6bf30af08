package scraper

import (
	"encoding/json"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// Handover returns the state with which the node's next agent continues. Its list is nil unless it is current.
func (s *Scraper) Handover() targets.Handover {
	var h targets.Handover
	if u, fromDisk := s.current(); !fromDisk {
		h.Update = u
	}
	room := targets.MaxOpenSeries
	for _, open := range s.openSeries() {
		// Escapes can make labels six times as long.
		if encoded, err := json.Marshal(open); err == nil && len(encoded) < room {
			room -= len(encoded) + len(",")
			h.Open = append(h.Open, open)
		}
	}
	return h
}

func (s *Scraper) openSeries() (all []targets.OpenSeries) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, l := range s.loops {
		t := l.settings.Load().target
		all = append(all, targets.OpenSeries{ID: id, URL: t.URL, Labels: t.Labels, Series: l.open.all()})
	}
	return all
}

// Inherit continues the work of the node's previous agent.
func (s *Scraper) Inherit(h targets.Handover) {
	s.Apply(h.Update)
	if len(h.Open) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inherited = h.Open
	s.changed.Notify()
}

// adoptInherited passes the open series of the previous agent to the loops of their targets, and ends the others.
func (s *Scraper) adoptInherited(started []*loop) {
	s.mu.Lock()
	inherited := s.inherited
	s.inherited = nil
	s.mu.Unlock()
	now := time.Now().UnixMilli()
	for _, open := range inherited {
		markers := make([]labelled.Sample, len(open.Series))
		for i, l := range open.Series {
			markers[i] = staleMarker(l, now)
		}
		if l := s.loops[open.ID]; l != nil {
			l.open.adopt(markers)
		} else {
			s.endSeries(&targets.Target{URL: open.URL, Labels: open.Labels}, markers, started)
		}
	}
}
