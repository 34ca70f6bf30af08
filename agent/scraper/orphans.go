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
	// orphans has a stale marker for each orphan, with the time at which it became one.
	orphans []labelled.Sample
	// marker is the target's series of [targets.MarkerMetric], or empty.
	marker labels.Labels
}

func (o *openSeries) all() []labels.Labels {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := slices.Clone(o.own)
	for _, marker := range o.orphans {
		all = append(all, marker.Labels)
	}
	if !o.marker.IsEmpty() {
		all = append(all, o.marker)
	}
	return all
}

func (o *openSeries) swapMarker(marker labels.Labels) (previous labels.Labels) {
	o.mu.Lock()
	defer o.mu.Unlock()
	previous, o.marker = o.marker, marker
	return previous
}

func (o *openSeries) adopt(markers []labelled.Sample) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.orphans = append(o.orphans, markers...)
}

// expire removes the orphans that are older than [labelled.ScrapedLifetime]. No budget includes orphans.
func (o *openSeries) expire(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	oldest := now.Add(-labelled.ScrapedLifetime).UnixMilli()
	o.orphans = slices.DeleteFunc(o.orphans, func(marker labelled.Sample) bool { return marker.T < oldest })
	if len(o.orphans) == 0 {
		o.orphans = nil
	}
}

// replace records the series that are open after a scrape, and returns the markers of the orphans that are not among them.
func (o *openSeries) replace(own []labels.Labels) []labelled.Sample {
	o.mu.Lock()
	orphans := o.orphans
	o.own, o.orphans = own, nil
	o.mu.Unlock()
	return withoutSeries(orphans, own)
}

// withoutSeries removes the samples of some series.
func withoutSeries(samples []labelled.Sample, series []labels.Labels) []labelled.Sample {
	if len(samples) == 0 {
		return nil
	}
	remove := make(map[labels.Labels]bool, len(series))
	for _, l := range series {
		remove[l] = true
	}
	return slices.DeleteFunc(samples, func(s labelled.Sample) bool { return remove[s.Labels] })
}

// siblings returns the loops whose targets have the given labels. Two paths of one port have the same labels, and so may have
// the same series.
func (s *Scraper) siblings(of labels.Labels) (all []*loop) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.loops {
		if l.settings.Load().target.Labels == of {
			all = append(all, l)
		}
	}
	return all
}

// abandoned returns the markers of the series that no target with the given labels has.
func (s *Scraper) abandoned(of labels.Labels, markers []labelled.Sample) []labelled.Sample {
	if len(markers) == 0 {
		return nil
	}
	for _, l := range s.siblings(of) {
		markers = withoutSeries(markers, l.open.all())
	}
	return markers
}

// storeMarkers stores stale markers at the time t, or at their own if that is later.
func (s *Scraper) storeMarkers(markers []labelled.Sample, t time.Time) {
	for i := range markers {
		markers[i].T = max(markers[i].T, t.UnixMilli())
	}
	if len(markers) > 0 {
		s.env.Store.AddScraped(time.Now(), markers)
	}
}

// endSeries stores the stale markers of a removed target, except for the series that another target has or may take over.
// next is zero unless the target's pod gets a successor.
func (s *Scraper) endSeries(removed *targets.Target, markers []labelled.Sample, started []*loop, next targets.Succession) {
	markers = s.abandoned(removed.Labels, markers)
	heir := s.heirOf(removed, started)
	if heir != nil && heir.settings.Load().target.Interval <= labelled.ScrapedLifetime {
		heir.open.adopt(markers)
		return
	}
	if removed.Remote { // Its markers have the end of its retirement.
		s.storeMarkers(markers, storableTime(time.Time{}, time.Now()))
		return
	}
	s.endWithSuccession(removed, markers, next)
}

// heirOf returns the loop whose next scrape ends or continues the series of a removed target, or nil. Editing a monitor
// replaces its targets, with the same labels or with others. A sum then has the old series until it has the new ones.
func (s *Scraper) heirOf(removed *targets.Target, started []*loop) (heir *loop) {
	consider := func(l *loop, isNew bool) {
		if l.settings.Load().target.URL == removed.URL || (heir == nil && isNew) {
			heir = l
		}
	}
	for _, l := range s.siblings(removed.Labels) {
		consider(l, slices.Contains(started, l))
	}
	if heir != nil {
		return heir
	}
	for _, l := range s.loops {
		of := l.settings.Load()
		awaitsScrape := of.skipped == nil && l.status.Load().Scraped.IsZero()
		if awaitsScrape && hasSameHost(of.target, removed) {
			consider(l, true)
		}
	}
	return heir
}

// hasSameHost reports whether two targets belong to the same pod or, without a pod, have the same URL.
func hasSameHost(a, b *targets.Target) bool {
	if a.HasPod() {
		return a.Pod == b.Pod
	}
	return a.URL == b.URL
}
