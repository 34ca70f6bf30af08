package notify

import (
	"cmp"
	"fmt"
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
	// inForce has this author's silences, sorted by ID. kept counts them by namespace, including the expired ones.
	inForce map[labels.Labels][]storedSilence
	kept    map[string]int
	// covering has the silence of each alert, or nil if it has none.
	covering map[labels.Labels]*silence.Silence
	// byName has the keys of covering, and others the alerts that Alertmanager has from any sender.
	byName, others map[string][]labels.Labels
}

func newMirrorPlan(m *mirror, stored []storedSilence, alerts []alert.Alert) *mirrorPlan {
	p := &mirrorPlan{
		mirror: m, now: time.Now(), inForce: map[labels.Labels][]storedSilence{}, kept: map[string]int{},
		covering: map[labels.Labels]*silence.Silence{}, byName: map[string][]labels.Labels{},
	}
	slices.SortFunc(stored, func(a, b storedSilence) int { return cmp.Compare(a.ID, b.ID) })
	for _, s := range stored {
		l := s.alert()
		p.kept[l.Get("namespace")]++
		if !s.isExpired() {
			p.inForce[l] = append(p.inForce[l], s)
		}
	}
	for i := range alerts {
		a := &alerts[i]
		found := p.find(a.Labels, a.Annotations)
		other, isRepeat := p.covering[a.Labels]
		if !isRepeat {
			p.byName[a.Name()] = append(p.byName[a.Name()], a.Labels)
		}
		// A team's rule may imitate the labels of a rule that only administrators may silence.
		if !isRepeat || other != nil {
			p.covering[a.Labels] = found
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

// silencedNames returns the sorted names of the silenced alerts.
func (p *mirrorPlan) silencedNames() []string {
	names := map[string]bool{}
	for l, s := range p.covering {
		if s != nil {
			names[l.Get(labels.AlertName)] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// furtherLabels returns the sorted names of the further labels of all alerts that have the labels l. A silence for l must
// exclude them, because Alertmanager ignores the labels that it does not mention.
func (p *mirrorPlan) furtherLabels(l labels.Labels) []string {
	name, size := l.Get(labels.AlertName), l.Len()
	further := map[string]bool{}
	for _, all := range [][]labels.Labels{p.byName[name], p.others[name]} {
		for _, other := range all {
			if other.Len() > size && includes(other, l) {
				other.Range(func(label labels.Label) { further[label.Name] = true })
			}
		}
	}
	maps.DeleteFunc(further, func(name string, _ bool) bool { return l.Has(name) })
	return slices.Sorted(maps.Keys(further))
}

func includes(all, some labels.Labels) bool {
	ok := true
	some.Range(func(label labels.Label) { ok = ok && all.Get(label.Name) == label.Value })
	return ok
}

// exact returns the first silence in force that covers only the alert l, or nil.
func (p *mirrorPlan) exact(l labels.Labels) *storedSilence {
	further := p.furtherLabels(l)
	i := slices.IndexFunc(p.inForce[l], func(s storedSilence) bool { return s.excludes(further) })
	if i < 0 {
		return nil
	}
	return &p.inForce[l][i]
}

// writes returns the silences to create or to renew. The error reports those that exceed a limit.
func (p *mirrorPlan) writes() (all []storedSilence, _ error) {
	silenced := p.silencedInTurns()
	omitted := max(len(silenced)-maxMirrored, 0)
	var kept int
	for _, n := range p.kept {
		kept += n
	}
	for _, l := range silenced[:len(silenced)-omitted] {
		origin := p.covering[l]
		end := p.now.Add(mirrorFor)
		isFinal := !origin.Until.IsZero() && origin.Until.Before(end)
		if isFinal {
			end = origin.Until
		}
		namespace := l.Get("namespace")
		switch s := p.exact(l); {
		case s == nil && (kept >= maxKept || p.kept[namespace] >= maxKeptPerNamespace):
			omitted++
		case s == nil:
			kept++
			p.kept[namespace]++
			// Alertmanager moves a start in the past to its own present, so its clock may be behind.
			all = append(all, storedSilence{
				Matchers: matchersOf(l, p.furtherLabels(l)), StartsAt: p.now.Add(-mirrorFor), EndsAt: end, CreatedBy: p.author, Comment: commentOf(origin),
			})
		case end.Sub(s.EndsAt) >= renewAfter, isFinal && end.Unix() != s.EndsAt.Unix():
			renewed := *s
			renewed.EndsAt = end
			renewed.Comment = commentOf(origin)
			all = append(all, renewed)
		}
	}
	if omitted > 0 {
		const text = "%d silenced alerts are not silenced in Alertmanager: it gets at most %d silences at a time, and %d for a namespace until it forgets them"
		return all, fmt.Errorf(text, omitted, maxMirrored, maxKeptPerNamespace)
	}
	return all, nil
}

// silencedInTurns returns the silenced alerts: the first of each namespace, then the second, and so on. One namespace then
// cannot use up the limit.
func (p *mirrorPlan) silencedInTurns() []labels.Labels {
	all := slices.SortedFunc(maps.Keys(p.covering), labels.Compare)
	all = slices.DeleteFunc(all, func(l labels.Labels) bool { return p.covering[l] == nil })
	turns, counts := map[labels.Labels]int{}, map[string]int{}
	for _, l := range all {
		namespace := l.Get("namespace")
		turns[l] = counts[namespace]
		counts[namespace]++
	}
	slices.SortStableFunc(all, func(a, b labels.Labels) int { return cmp.Compare(turns[a], turns[b]) })
	return all
}

// obsolete returns the silences to expire: those that cover too much, duplicates, and those whose origin is gone. A silence
// whose alert is unknown stays otherwise, because another aggregator may have evaluated that alert first.
func (p *mirrorPlan) obsolete() (all []storedSilence) {
	isLoading := p.index.Loading()
	for _, l := range slices.SortedFunc(maps.Keys(p.inForce), labels.Compare) {
		origin, isKnown := p.covering[l]
		if !isKnown {
			origin = p.find(l, labels.EmptyLabels())
		}
		var keep *storedSilence
		if origin != nil || isLoading {
			keep = p.exact(l)
		}
		for _, s := range p.inForce[l] {
			if keep == nil || s.ID != keep.ID {
				all = append(all, s)
			}
		}
	}
	return all
}
