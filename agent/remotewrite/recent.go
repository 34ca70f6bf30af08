package remotewrite

import "github.com/rollcall-metrics/rollcall/pkg/model"

// recent is the newest slot as it was sampled, beside the one before. Sending each slot
// when it is the newest costs far less than reading the history.
type recent struct {
	slot        int64          // 0: the slots to send are others
	groups      []model.PodRef // see maker.groups
	now, before pending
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
	return recent{slot: slot, groups: groupsOf(pods), now: now.Groups, before: before.Groups, volumes: now.Volumes}
}

// pending are the groups of a scrape that have not been passed yet, in order.
type pending []model.PodSamples

// next passes the groups up to a name, and returns the one of that name; nil if there is none, or
// several.
func (p *pending) next(name model.PodRef) *model.PodSamples {
	named := func(i int) bool {
		return i < len(*p) && (*p)[i].Pod.Name == name.Name && (*p)[i].Pod.Namespace == name.Namespace
	}
	for len(*p) > 0 && !named(0) && (*p)[0].Pod.Compare(name) < 0 {
		*p = (*p)[1:]
	}
	if !named(0) || named(1) {
		return nil
	}
	return &(*p)[0]
}

// read returns the measurements of a pod that are new, or false if only the history can say which
// are. Pods are to be read in order.
func (r *recent) read(pod model.PodRef) ([]*model.Sample, bool) {
	now, before := r.now.next(pod), r.before.next(pod)
	if now == nil || before == nil || now.Pod != before.Pod {
		return nil, false
	}
	r.fresh = r.fresh[:0]
	for i := range now.Samples {
		s := &now.Samples[i]
		j := indexOf(before.Samples, s)
		if j < 0 || i > 0 && now.Samples[i-1].Name == s.Name { // new, or beside the one that it replaces
			return nil, false
		}
		at, ok := s.Get(model.Measured)
		last, known := before.Samples[j].Get(model.Measured)
		switch {
		case !ok || !known || at < last:
			return nil, false
		case at > last:
			r.fresh = append(r.fresh, s)
		case s.Present()&^before.Samples[j].Present() != 0:
			return nil, false // an earlier slot may have had that of the same measurement
		}
	}
	return r.fresh, true
}

// indexOf returns the index of the sample that is of the same entity as s, or -1.
func indexOf(samples []model.Sample, s *model.Sample) int {
	for i := range samples {
		if o := &samples[i]; o.Name == s.Name && (s.Name == "" || o.Start == s.Start) {
			return i
		}
	}
	return -1
}
