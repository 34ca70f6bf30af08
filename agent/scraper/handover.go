package scraper

import (
	"encoding/json"
	"slices"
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
	open := s.openSeries()
	h.Open = smallestWithin(open, targets.MaxOpenSeries)
	if leftOut := len(open) - len(h.Open); leftOut > 0 {
		s.log.Warn("the open series of some targets are too large for the hand-over", "targets", leftOut)
	}
	return h
}

// smallestWithin returns as many elements as fit in a number of bytes as JSON, whose escapes can make labels six times as long.
func smallestWithin(all []targets.OpenSeries, limit int) []targets.OpenSeries {
	sizes := make(map[string]int, len(all))
	for _, open := range all {
		encoded, _ := json.Marshal(open) // cannot fail for strings
		sizes[open.ID] = len(encoded) + len(",")
	}
	slices.SortFunc(all, func(a, b targets.OpenSeries) int { return sizes[a.ID] - sizes[b.ID] })
	for i, open := range all {
		limit -= sizes[open.ID]
		if limit < 0 {
			return all[:i]
		}
	}
	return all
}

func (s *Scraper) openSeries() (all []targets.OpenSeries) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, l := range s.loops {
		t := l.settings.Load().target
		open := targets.OpenSeries{ID: id, URL: t.URL, Labels: t.Labels, Series: l.open.all()}
		if until := l.scrapesUntil.Load(); until != nil {
			open.End = l.endAfter(*until).Add(t.Timeout)
		}
		all = append(all, open)
	}
	return all
}

// Inherit continues the work of the node's previous agent.
func (s *Scraper) Inherit(h targets.Handover) {
	s.mu.Lock()
	s.handedOver = h.List != nil
	s.mu.Unlock()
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
	ended := map[*targets.Target][]labelled.Sample{}
	for _, open := range inherited {
		end := min(max(now, open.End.UnixMilli()), now+(labelled.MaxSkew-1)*1000)
		markers := make([]labelled.Sample, len(open.Series))
		for i, l := range open.Series {
			markers[i] = staleMarker(l, end)
		}
		if l := s.loops[open.ID]; l != nil {
			l.open.adopt(markers)
		} else {
			ended[&targets.Target{URL: open.URL, Labels: open.Labels}] = markers
		}
	}
	for t, markers := range ended {
		s.endSeries(t, markers, started, targets.Succession{})
	}
}
