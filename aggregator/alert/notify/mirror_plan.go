package notify

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
)

// A mirrorPlan decides the changes of one update. Label sets identify alerts, and the silences that were made for them.
type mirrorPlan struct {
	*mirror
	now time.Time
	// inForce has this author's silences, sorted by ID. keptBytes has their size by namespace, including the expired ones.
	inForce   map[labels.Labels][]storedSilence
	keptBytes map[string]int
	// alerts has the aggregator's alerts, and covering the silence of each that has one.
	alerts   map[labels.Labels]*alert.Alert
	covering map[labels.Labels]*silence.Silence
	// known has those alerts, and the alerts that Alertmanager has from any sender.
	known alertIndex
	// omitted counts, by namespace, the silenced alerts that get no silence because of a limit.
	omitted map[string]int
}

func newMirrorPlan(m *mirror, stored []storedSilence, alerts []alert.Alert) *mirrorPlan {
	p := &mirrorPlan{
		mirror: m, now: time.Now(), inForce: map[labels.Labels][]storedSilence{}, keptBytes: map[string]int{},
		alerts: map[labels.Labels]*alert.Alert{}, covering: map[labels.Labels]*silence.Silence{}, omitted: map[string]int{},
	}
	slices.SortFunc(stored, func(a, b storedSilence) int { return cmp.Compare(a.ID, b.ID) })
	for _, s := range stored {
		l := s.alert()
		p.keptBytes[l.Get("namespace")] += sizeOf(s.Matchers)
		if !s.isExpired() {
			p.inForce[l] = append(p.inForce[l], s)
		}
	}
	for i := range alerts {
		a := &alerts[i]
		p.alerts[a.Labels] = a
		if found := p.find(a.Labels, a.Annotations); found != nil {
			p.covering[a.Labels] = found
		}
	}
	names := p.names()
	for l := range p.alerts {
		if _, isNeeded := slices.BinarySearch(names, l.Get(labels.AlertName)); isNeeded {
			p.known.add(l.Map())
		}
	}
	return p
}

// find is like [silence.Index.Find], but also returns the silence of an object that was deleted before this aggregator's start.
func (p *mirrorPlan) find(l, annotations labels.Labels) *silence.Silence {
	if found := p.index.Find(l, annotations); found != nil {
		return found
	}
	for _, s := range p.inForce[l] {
		if origin, ok := originOf(s.Comment); ok && p.index.StillCovers(origin, l, annotations) {
			return &origin
		}
	}
	return nil
}

// names returns the sorted names of the alerts that have a silence on either side.
func (p *mirrorPlan) names() []string {
	names := map[string]bool{}
	for l := range p.covering {
		names[l.Get(labels.AlertName)] = true
	}
	for l := range p.inForce {
		names[l.Get(labels.AlertName)] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// exact returns the first silence in force that covers only the alert l, or nil.
func (p *mirrorPlan) exact(l labels.Labels) *storedSilence {
	further := p.known.furtherLabels(l)
	i := slices.IndexFunc(p.inForce[l], func(s storedSilence) bool { return s.excludes(further) })
	if i < 0 {
		return nil
	}
	return &p.inForce[l][i]
}

// writes returns the silences to renew, and those to create if mayCreate is set. It omits the rest once ctx has ended.
func (p *mirrorPlan) writes(ctx context.Context, mayCreate bool) (all []storedSilence) {
	var keptBytes int
	for _, n := range p.keptBytes {
		keptBytes += n
	}
	for i, l := range p.silencedInTurns() {
		namespace := l.Get("namespace")
		if i >= maxMirrored || ctx.Err() != nil || sizeOf(matchersOf(l, nil)) > maxSilenceBytes {
			p.omitted[namespace]++
			continue
		}
		if s := p.exact(l); s != nil {
			all = append(all, p.renewal(l, *s)...)
			continue
		}
		matchers := matchersOf(l, p.known.furtherLabels(l))
		size := sizeOf(matchers)
		hasRoom := keptBytes+size <= maxKeptBytes && p.keptBytes[namespace]+size <= maxNamespaceBytes
		switch {
		case size > maxSilenceBytes || !hasRoom:
			p.omitted[namespace]++
		case mayCreate:
			keptBytes += size
			p.keptBytes[namespace] += size
			end, _ := p.endOf(l)
			// Alertmanager moves a start in the past to its own present, so its clock may be behind.
			start := p.now.Add(-mirrorFor)
			all = append(all, storedSilence{Matchers: matchers, StartsAt: start, EndsAt: end, CreatedBy: p.author, Comment: commentOf(p.covering[l])})
		}
	}
	return all
}

// endOf returns when the silence of an alert should end. Unless Rollcall's silence ends earlier, that is after Alertmanager
// would resolve the alert if all aggregators died.
func (p *mirrorPlan) endOf(l labels.Labels) (end time.Time, isFinal bool) {
	end = p.now.Add(max(mirrorFor, lifetimes*p.alerts[l].Interval+renewAfter+time.Minute))
	if until := p.covering[l].Until; !until.IsZero() && until.Before(end) {
		return until, true
	}
	return end, false
}

// renewal returns the silence of an alert with a new end, or nothing if that is not due.
func (p *mirrorPlan) renewal(l labels.Labels, s storedSilence) []storedSilence {
	end, isFinal := p.endOf(l)
	hasOtherEnd := isFinal && end.Unix() != s.EndsAt.Unix()
	if end.Sub(s.EndsAt) < renewAfter && !hasOtherEnd {
		return nil
	}
	s.EndsAt = end
	s.Comment = commentOf(p.covering[l])
	return []storedSilence{s}
}

// silencedInTurns returns the silenced alerts that fire: the first of each namespace, then the second, and so on. One namespace
// then cannot use up a limit. The silence of a resolved alert lapses.
func (p *mirrorPlan) silencedInTurns() []labels.Labels {
	all := slices.SortedFunc(maps.Keys(p.covering), labels.Compare)
	all = slices.DeleteFunc(all, func(l labels.Labels) bool { return p.alerts[l].State != alert.Firing })
	turns, counts := map[labels.Labels]int{}, map[string]int{}
	for _, l := range all {
		namespace := l.Get("namespace")
		turns[l] = counts[namespace]
		counts[namespace]++
	}
	slices.SortStableFunc(all, func(a, b labels.Labels) int { return cmp.Compare(turns[a], turns[b]) })
	return all
}

// obsolete returns the silences to expire. The origins of ended are gone. replaced has, until ctx ends, the duplicates and the silences that
// cover too much. A silence whose alert is unknown stays otherwise, because another aggregator may have evaluated that alert first.
func (p *mirrorPlan) obsolete(ctx context.Context) (ended, replaced []storedSilence) {
	isLoading := p.index.Loading()
	for _, l := range slices.SortedFunc(maps.Keys(p.inForce), labels.Compare) {
		origin := p.covering[l]
		if p.alerts[l] == nil {
			origin = p.find(l, labels.EmptyLabels())
		}
		if origin == nil && !isLoading {
			ended = append(ended, p.inForce[l]...)
			continue
		}
		if ctx.Err() != nil {
			continue
		}
		keep := p.exact(l)
		for _, s := range p.inForce[l] {
			if keep == nil || s.ID != keep.ID {
				replaced = append(replaced, s)
			}
		}
	}
	return ended, replaced
}
