package serving

import (
	"reflect"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Pod is a version of a pod. The index keeps Object and Template, which must be set and must not change.
type Pod struct {
	Namespace, Name string
	Object          *state.Object
	Template        *Template
}

// A Template holds the fields that [state.Object] lacks. Pods should share equal ones.
type Template struct {
	// Ports are the TCP ports that the containers declare.
	Ports []Port
	// Probes are the kubelet's. A path may be repeated.
	Probes []Probe
	// MergedPath is the path that Istio's agent scrapes whenever it is scraped itself, or empty.
	MergedPath string
	Threshold  Threshold
}

// A Port is a port of a container.
type Port struct {
	Name   string
	Number int32
}

type pod struct {
	name     string
	object   *state.Object
	template *Template
	workload *workload
	// position is the pod's index in the pods of its workload.
	position int32
	// list is the value of [Index.podLists] when the pod was last set.
	list uint32
}

func phaseOf(o *state.Object) string {
	if o.Pod == nil {
		return ""
	}
	return o.Pod.Phase
}

func hasFinished(o *state.Object) bool { return phaseOf(o) == "Succeeded" || phaseOf(o) == "Failed" }

// SetPod adds or replaces a pod.
func (x *Index) SetPod(p Pod) {
	x.update(p.Namespace, func(ns *namespace) { x.setPod(ns, p) })
	x.sweep()
}

// CorrectPod replaces the object of a known pod, whose owners have changed.
func (x *Index) CorrectPod(namespaceName, podName string, o *state.Object) {
	x.update(namespaceName, func(ns *namespace) {
		if old := ns.pods[podName]; old != nil {
			x.setPod(ns, Pod{Name: podName, Object: o, Template: old.template})
		}
	})
}

// DeletePod removes a pod, if it exists.
func (x *Index) DeletePod(namespaceName, podName string) {
	x.update(namespaceName, func(ns *namespace) {
		if p := ns.pods[podName]; p != nil {
			x.deletePod(ns, p)
		}
	})
}

// ReplacePods replaces all pods.
func (x *Index) ReplacePods(all []Pod) {
	if x == nil {
		return
	}
	x.mu.Lock()
	x.podLists++
	x.mu.Unlock()
	for _, p := range all {
		x.update(p.Namespace, func(ns *namespace) { x.setPod(ns, p) })
	}
	x.updateAll(func(ns *namespace) {
		for _, p := range ns.pods {
			if p.list != x.podLists {
				x.deletePod(ns, p)
			}
		}
	})
	x.SetStatus(Pods, Current)
}

func (x *Index) setPod(ns *namespace, p Pod) {
	old := ns.pods[p.Name]
	if old != nil && old.servesLike(p) {
		old.object = p.Object
		old.list = x.podLists
		return
	}
	added := &pod{name: p.Name, object: p.Object, template: p.Template, list: x.podLists}
	ns.pods[p.Name] = added
	ns.addPod(added)
	x.countThreshold(added.template.Threshold, 1)
	if old != nil {
		// A workload that loses its pod to another owner was a wrong guess, or has been adopted.
		ns.removePod(old, old.workload == added.workload)
		x.countThreshold(old.template.Threshold, -1)
	}
}

func (x *Index) deletePod(ns *namespace, p *pod) {
	delete(ns.pods, p.name)
	ns.removePod(p, true)
	x.countThreshold(p.template.Threshold, -1)
}

// servesLike reports whether a new version of the pod leaves all relations as they are.
func (p *pod) servesLike(next Pod) bool {
	hasSameRole := p.workload.owner == next.Object.Workload(next.Name) && hasFinished(p.object) == hasFinished(next.Object)
	hasSameSpec := slices.Equal(p.object.Labels, next.Object.Labels) && reflect.DeepEqual(p.template, next.Template)
	return hasSameRole && hasSameSpec
}

// serves reports whether the pod would get the requests to a target port, if it were ready.
func (p *pod) serves(target Port) bool {
	if target.Name != "" {
		return slices.ContainsFunc(p.template.Ports, func(port Port) bool { return port.Name == target.Name })
	}
	// A server need not declare its port. But a Job often has the labels of its application, and serves nothing.
	if p.workload.isJob() {
		return slices.ContainsFunc(p.template.Ports, func(port Port) bool { return port.Number == target.Number })
	}
	return true
}
