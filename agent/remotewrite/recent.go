package remotewrite

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// recent is the newest slot as it was sampled, beside the one before. Sending each slot
// when it is the newest costs a third of what reading the history does.
type recent struct {
	slot        int64          // 0: the slots to send are others
	groups      []model.PodRef // see maker.groups
	now, before map[model.PodRef]*model.PodSamples
	volumes     []model.PodSamples
	fresh       []*model.Sample
}

// newRecent returns the slot at to, if it is the only one from from on, and the one before
// is known and was sent.
func newRecent(h History, from, to int64) recent {
	slot, now, ok := h.Scrape(to)
	last, before, known := h.Scrape(to - 1)
	if !ok || !known || slot != to || last != from-1 {
		return recent{}
	}
	pods := make([]model.PodRef, len(now.Groups))
	for i := range pods {
		pods[i] = now.Groups[i].Pod
	}
	return recent{slot: slot, groups: groupsOf(pods), now: byName(now), before: byName(before), volumes: now.Volumes}
}

// byName returns the groups of a scrape by their names. Of pods that have the same name,
// there is none.
func byName(s model.Scrape) map[model.PodRef]*model.PodSamples {
	all := make(map[model.PodRef]*model.PodSamples, len(s.Groups))
	for i := range s.Groups {
		g := &s.Groups[i]
		name := model.PodRef{Namespace: g.Pod.Namespace, Name: g.Pod.Name}
		if _, twice := all[name]; twice {
			g = nil
		}
		all[name] = g
	}
	return all
}

// read takes the measurements of a pod that are new. It returns false, and takes none, if
// only the history can say which are.
func (r *recent) read(m *maker, pod model.PodRef) bool {
	now, before := r.now[pod], r.before[pod]
	if now == nil || before == nil || now.Pod != before.Pod {
		return false
	}
	r.fresh = r.fresh[:0]
	for i := range now.Samples {
		s := &now.Samples[i]
		j := slices.IndexFunc(before.Samples, func(b model.Sample) bool {
			return b.Name == s.Name && (s.Name == "" || b.Start == s.Start)
		})
		if j < 0 {
			return false
		}
		at, ok := s.Get(model.Measured)
		last, known := before.Samples[j].Get(model.Measured)
		switch {
		case !ok || !known || at < last:
			return false
		case at > last:
			r.fresh = append(r.fresh, s)
		case s.Present()&^before.Samples[j].Present() != 0:
			return false // an earlier slot may have had that of the same measurement
		}
	}
	for _, s := range r.fresh {
		m.take(r.slot, s)
	}
	return true
}
