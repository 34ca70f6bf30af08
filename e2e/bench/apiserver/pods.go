package apiserver

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A roll is the pods, as they come and go. Only who they are is kept.
type roll struct {
	*resource
	census     *virtual.Census
	resolution time.Duration
	looks      *looks

	// The rest belongs to whoever holds the server's lock.
	slot int64               // for which it holds
	all  []*virtual.Resident // by namespace and name
}

func newRoll(q Config, now time.Time) *roll {
	r := &roll{
		resource: newResource(func() runtime.Object { return &corev1.PodList{} }, func() object { return &corev1.Pod{} }),
		census:   q.Census, resolution: q.Resolution, looks: newLooks(q.Deployments), slot: model.SlotOf(now, q.Resolution),
	}
	for node := range q.Nodes {
		r.all = append(r.all, q.Census.On(node, r.slot)...)
	}
	slices.SortFunc(r.all, byName)
	r.set(len(r.all), r.objects())
	return r
}

func byName(a, b *virtual.Resident) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// objects makes pods of who is there now.
func (r *roll) objects() func(i int) object {
	all := r.all
	return func(i int) object { return r.looks.pod(all[i]) }
}

// move replaces pods as the fleet does at the beginning of a slot.
func (r *roll) move(now time.Time) {
	slot := model.SlotOf(now, r.resolution)
	if slot <= r.slot {
		return
	}
	var gone, came []*virtual.Resident
	for old, replacement := range r.census.Replaced(r.slot, slot) {
		if _, present := slices.BinarySearchFunc(r.all, &old, byName); present {
			gone = append(gone, &old)
			came = append(came, &replacement)
		}
	}
	r.slot = slot
	r.replace(gone, came)
}

func (r *roll) addNode(i int)    { r.replace(nil, r.census.On(i, r.slot)) }
func (r *roll) removeNode(i int) { r.replace(r.census.On(i, r.slot), nil) }

// replace deletes some pods, and creates others.
func (r *roll) replace(gone, came []*virtual.Resident) {
	var events []event
	deleted := map[model.PodRef]bool{}
	for _, p := range gone {
		deleted[p.PodRef] = true
		events = append(events, event{kind: watch.Deleted, object: func() object { return r.looks.pod(p) }})
	}
	for _, p := range came {
		events = append(events, event{kind: watch.Added, object: func() object { return r.looks.pod(p) }})
	}
	if len(events) == 0 {
		return
	}
	r.all = slices.DeleteFunc(slices.Concat(r.all, came), func(p *virtual.Resident) bool { return deleted[p.PodRef] })
	slices.SortFunc(r.all, byName)
	r.tell(&state{n: len(r.all), object: r.objects()}, events)
}
