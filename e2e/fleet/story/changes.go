package story

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Change is the state of an object from a slot on. Object is nil if the object is deleted.
type Change struct {
	state.Ref
	Object *state.Object
}

// A moment is a slot in which objects of a workload may change.
type moment struct {
	at       int64
	workload *workload
}

// index lists the moments, and sorts the events.
func (s *Story) index() {
	for _, w := range s.workloads {
		times := []int64{w.created}
		for _, p := range w.pods {
			times = append(times, p.times()...)
		}
		if w.autoscaler != nil && w.autoscaler.failed != never {
			times = append(times, w.autoscaler.failed)
		}
		for i := range times {
			times[i] = max(times[i], s.Begin)
		}
		slices.Sort(times)
		for _, at := range slices.Compact(times) {
			s.moments = append(s.moments, moment{at, w})
		}
	}
	slices.SortStableFunc(s.moments, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	slices.SortStableFunc(s.events, func(a, b state.Event) int { return cmp.Compare(a.Last, b.Last) })
}

// Changes returns the changes in a slot, of all objects but Nodes. In the slot [Story.Begin], these are
// all objects that exist. A change may repeat the previous state.
func (s *Story) Changes(t int64) (all []Change) {
	if t == s.Begin {
		all = s.constants()
	}
	add := func(ref state.Ref, l life, object func() *state.Object) {
		if l.covers(t) {
			all = append(all, Change{ref, object()})
		} else if t == l.deleted {
			all = append(all, Change{Ref: ref})
		}
	}
	for _, m := range within(s.moments, t, func(m moment) int64 { return m.at }) {
		w := m.workload
		add(w.Ref, life{w.created, never}, func() *state.Object { return w.object(t) })
		if w.autoscaler != nil {
			add(w.autoscalerRef(), life{w.created, never}, func() *state.Object { return w.autoscalerObject(t) })
		}
		for _, r := range w.revisions {
			if r.owner != w.Ref {
				add(r.owner, r.life, func() *state.Object { return w.controller(t, r) })
			}
		}
		for _, p := range w.pods {
			add(p.Ref, p.life, func() *state.Object { return p.object(t) })
		}
	}
	return all
}

// Events returns the Warning events that occur in a slot. The caller must not modify them.
func (s *Story) Events(t int64) []state.Event {
	return within(s.events, t, func(e state.Event) int64 { return e.Last })
}

// within returns the elements of a sorted list whose time is t.
func within[T any](sorted []T, t int64, timeOf func(T) int64) []T {
	compare := func(e T, t int64) int { return cmp.Compare(timeOf(e), t) }
	from, _ := slices.BinarySearchFunc(sorted, t, compare)
	to, _ := slices.BinarySearchFunc(sorted, t+1, compare)
	return sorted[from:to]
}

// constants returns the namespaces and the claims, which never change.
func (s *Story) constants() (all []Change) {
	add := func(kind state.Kind, namespace, name string, series ...state.Sample) {
		ref := state.Ref{Kind: kind, Namespace: namespace, Name: name, UID: uid(namespace, name)}
		all = append(all, Change{ref, &state.Object{Created: s.Nodes[0].Created, Resource: &state.Resource{Samples: series}}})
	}
	phase := func(metric, name string) state.Sample {
		return state.Sample{Metric: metric, Labels: state.Labels{{"phase", name}}, Value: 1}
	}
	for _, w := range s.workloads {
		add(state.KindNamespace, "", w.Namespace, phase("kube_namespace_status_phase", "Active"))
		all[len(all)-1].Object.Labels = state.Labels{{"team", teamOf(w.Namespace)}}
		for _, p := range w.pods {
			if v := p.volume; v != nil {
				add(state.KindClaim, p.Namespace, v.claim, phase("kube_persistentvolumeclaim_status_phase", "Bound"),
					state.Sample{Metric: "kube_persistentvolumeclaim_resource_requests_storage_bytes", Value: v.capacity})
			}
		}
	}
	return all
}

// teamOf returns the team that owns a namespace.
func teamOf(namespace string) string {
	switch namespace {
	case "kube-system", "logging", "ingress":
		return "platform"
	case "shop":
		return "storefront"
	}
	return "insights"
}
