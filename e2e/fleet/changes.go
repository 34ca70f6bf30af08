package main

import (
	"context"
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A feed stands in for an aggregator's watches. It records the nodes and the pods of their stand-in
// kubelets, with owners by the names of pods, and made-up requests and limits. With a story, it
// records the story's objects instead of those pods.
type feed struct {
	fleet    *Fleet
	recorder *changelog.Recorder
	next     int64 // the first slot that is not recorded, in Unix seconds
	current  map[state.Ref]*state.Object
	// placed has the node of each pod of the story, and gone counts the nodes that were removed.
	placed map[state.Ref]string
	gone   int
}

// newFeed returns a feed. If withPast is set, it has recorded the fleet's past, including the backfilled time.
// Otherwise it has listed the current objects, as a watch does.
func newFeed(f *Fleet, recorder *changelog.Recorder, withPast bool) *feed {
	d := &feed{fleet: f, recorder: recorder, next: model.SlotOf(f.began.Add(-f.cfg.Backfill), f.cfg.Resolution)}
	kinds := []state.Kind{state.KindNode, state.KindPod, state.KindEvent}
	if f.story != nil {
		d.next, d.placed, kinds = f.story.Begin, map[state.Ref]string{}, append(kinds, storyKinds...)
	} else { // Events are incomplete unless the kinds that have rollouts are watched, and problems also need autoscalers.
		kinds = append(kinds, state.KindDeployment, state.KindStatefulSet, state.KindDaemonSet, state.KindAutoscaler)
	}
	if !withPast {
		d.recorder = changelog.New(changelog.Config{})
	}
	for _, kind := range kinds {
		d.recorder.ReplaceAt(kind, d.next, nil)
	}
	if f.story != nil { // The backfill of alerts records their past.
		d.recorder.ReplaceAt(state.KindAlert, d.next, nil)
	}
	d.catchUp()
	if !withPast {
		list(d.recorder, recorder, kinds)
		d.recorder = recorder
	}
	return d
}

// list passes the current objects of one recorder to another.
func list(from, to *changelog.Recorder, kinds []state.Kind) {
	var logs []state.Log
	for _, kind := range kinds {
		l, _ := from.KindLog(kind, nil)
		logs = append(logs, l)
	}
	for _, node := range from.Nodes() {
		logs = append(logs, from.NodeLog(node, nil))
	}
	current := map[state.Kind][]changelog.Change{}
	for _, l := range logs {
		for _, h := range l.Histories {
			if last := h.Versions[len(h.Versions)-1]; last.Object != nil {
				current[h.Kind] = append(current[h.Kind], changelog.Change{Ref: h.Ref, Version: state.Version{Serial: last.Serial, Object: last.Object}})
			}
		}
	}
	for _, kind := range kinds {
		to.Replace(kind, current[kind])
	}
}

// run records each slot as it begins, until ctx ends.
func (d *feed) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(time.Unix(d.next, 0))):
			d.catchUp()
		}
	}
}

func (d *feed) catchUp() {
	for ; d.next <= time.Now().Unix(); d.next += int64(d.fleet.cfg.Resolution / time.Second) {
		objects := d.objectsAt(d.next)
		for ref := range d.current {
			if objects[ref] == nil {
				d.recorder.Record(changelog.Change{Ref: ref, Version: state.Version{At: d.next}})
			}
		}
		for ref, o := range objects {
			if o != d.current[ref] {
				d.recorder.Record(changelog.Change{Ref: ref, Version: state.Version{At: d.next, Object: o}})
			}
		}
		d.current = objects
		if d.fleet.story != nil {
			d.recordStory(d.next)
		}
	}
}

// objectsAt returns the objects in a slot. It reuses the current ones that have not changed.
func (d *feed) objectsAt(slot int64) map[state.Ref]*state.Object {
	objects := make(map[state.Ref]*state.Object, len(d.current))
	for _, n := range d.fleet.all() {
		if removed := n.removed.Load(); slot < n.joined || removed != 0 && slot >= removed {
			continue
		}
		ref := state.Ref{Kind: state.KindNode, Name: n.name, UID: n.name}
		if objects[ref] = d.current[ref]; objects[ref] == nil || n.role != nil && n.role.ChangesAt(slot) {
			objects[ref] = nodeObject(n, slot)
		}
		if n.role != nil {
			continue
		}
		pods := n.kubelet.Pods(slot)
		for _, p := range pods {
			ref := state.Ref{Kind: state.KindPod, Namespace: p.Namespace, Name: p.Name, UID: p.UID}
			if before := d.current[ref]; before != nil {
				objects[ref] = withRestarts(before, p)
			} else {
				objects[ref] = podObject(n, p, requestsFor(pods))
			}
		}
	}
	return objects
}

// nodeObject returns the state of a node at a time.
func nodeObject(n *node, at int64) *state.Object {
	if n.role != nil {
		o := n.role.Object(at)
		o.Node.Address = n.addr.String()
		return o
	}
	has := func(cores, memory float64) state.Amounts {
		return state.Amounts{{Resource: "cpu", Value: cores}, {Resource: "memory", Value: memory}, {Resource: "pods", Value: 110}}
	}
	return &state.Object{
		Created: n.facts.Created.Unix(),
		Labels:  state.Labels{{"kubernetes.io/hostname", n.name}, {"topology.kubernetes.io/zone", n.facts.Zone}},
		Node: &state.Node{
			System: "linux", Kernel: "6.12.0", OS: "Stand-in", Arch: "amd64", Runtime: "containerd://2.1.0", Kubelet: "v1.36.0",
			Address: n.addr.String(), Capacity: has(2, 8<<30), Allocatable: has(nodeCores, nodeMemory),
			Conditions: []state.Condition{
				{Type: "MemoryPressure", Status: "False"}, {Type: "DiskPressure", Status: "False"},
				{Type: "PIDPressure", Status: "False"}, {Type: "Ready", Status: "True"},
			},
		},
	}
}

// The names of the pods of a Deployment and of a StatefulSet.
var (
	ofDeployment  = regexp.MustCompile(`^(.+)-([0-9a-f]{8,10})-[0-9a-z]{5}$`)
	ofStatefulSet = regexp.MustCompile(`^(.+)-[0-9]+$`)
)

// requestsFor returns the requests of each container on a node: 100m and 64Mi, or less if those would not fit.
func requestsFor(pods []standin.Pod) state.Amounts {
	var containers float64
	for _, p := range pods {
		containers += float64(len(p.Containers))
	}
	millicores, mebibytes := math.Floor(nodeCores*1000/containers), math.Floor(nodeMemory>>20/containers)
	return state.Amounts{{Resource: "cpu", Value: min(100, millicores) / 1000}, {Resource: "memory", Value: min(64, mebibytes) * (1 << 20)}}
}

func podObject(n *node, p standin.Pod, requests state.Amounts) *state.Object {
	o := &state.Object{Created: p.Start, Pod: &state.Pod{
		Node: n.name, HostIP: n.addr.String(), Phase: "Running", Started: p.Start, Spec: &state.PodSpec{QOS: "Burstable"},
		Conditions: []state.Condition{{Type: "Ready", Status: "True", Since: p.Start}},
	}}
	if m := ofDeployment.FindStringSubmatch(p.Name); m != nil {
		o.Labels = state.Labels{{"app", m[1]}, {"pod-template-hash", m[2]}}
		o.Owners = []state.Owner{{Kind: state.KindReplicaSet, Name: m[1] + "-" + m[2]}, {Kind: state.KindDeployment, Name: m[1]}}
	} else if m := ofStatefulSet.FindStringSubmatch(p.Name); m != nil {
		o.Labels, o.Owners = state.Labels{{"app", m[1]}}, []state.Owner{{Kind: state.KindStatefulSet, Name: m[1]}}
	}
	for _, c := range p.Containers {
		image := "registry.example.com/" + c.Name + ":v1"
		o.Pod.Spec.Containers = append(o.Pod.Spec.Containers, state.Container{Name: c.Name, Image: image, Resources: state.Resources{
			Requests: requests,
			Limits:   state.Amounts{{Resource: "cpu", Value: 1}, {Resource: "memory", Value: 512 << 20}},
		}})
		o.Pod.Containers = append(o.Pod.Containers, state.ContainerStatus{Name: c.Name, ID: "containerd://" + p.UID + "-" + c.Name, Image: image, Ready: true, Running: c.Start})
	}
	return o
}

// withRestarts returns the next version of a pod if one of its containers has restarted, and otherwise o.
func withRestarts(o *state.Object, p standin.Pod) *state.Object {
	for i, c := range p.Containers {
		if before := o.Pod.Containers[i]; before.Running != c.Start {
			o = new(*o)
			o.Pod = new(*o.Pod)
			o.Pod.Containers = slices.Clone(o.Pod.Containers)
			status := &o.Pod.Containers[i]
			status.Running, status.Restarts = c.Start, before.Restarts+1
			status.Last = &state.Termination{Reason: "Error", ExitCode: 1, Started: before.Running, Finished: c.Start}
		}
	}
	return o
}
