package memory

import (
	"fmt"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// update returns the change log of an aggregator that has watched a period.
func (h *history) update(watched period.Period) state.Update {
	log := state.Union(state.Log{Watched: period.Of(watched), Histories: h.objects()})
	return state.Update{Log: log.Select(&state.Filter{Period: watched, Kinds: []state.Kind{state.KindNode, state.KindPod}})}
}

// objects returns the histories of the node and its pods.
func (h *history) objects() []state.History {
	node := &state.Object{Created: h.started(), Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Status: "True"}}}}
	all := []state.History{{
		Ref:      state.Ref{Kind: state.KindNode, Name: h.node, UID: h.node},
		Versions: []state.Version{{Serial: 1, At: h.From, Object: node}},
	}}
	for _, p := range h.pods {
		versions := []state.Version{{Serial: 1, At: max(h.From, p.life.From), Object: p.object(h.node)}}
		if at, ok := h.killOf(p); ok {
			killed := p.object(h.node)
			status := &killed.Pod.Containers[0]
			status.Restarts = 1
			status.Last = &state.Termination{Reason: state.OOMKilled, ExitCode: 137, Started: p.life.From, Finished: at}
			versions = append(versions, state.Version{Serial: 2, At: at, Object: killed})
		}
		if p.life.To != math.MaxInt64 {
			versions = append(versions, state.Version{Serial: 3, At: p.life.To})
		}
		all = append(all, state.History{Ref: state.Ref{Kind: state.KindPod, Namespace: p.Namespace, Name: p.Name, UID: p.UID}, Versions: versions})
	}
	return all
}

// killOf returns the time of a pod's OOM kill. Each pod of one workload has one.
func (h *history) killOf(p *pod) (at int64, ok bool) {
	return max(h.From, p.life.From) + hour/2, p.workload == "service-07"
}

// object returns the first state of a pod, which belongs to a Deployment.
func (p *pod) object(node string) *state.Object {
	object := &state.Object{
		Created: p.life.From,
		Labels:  state.Labels{{"app", p.workload}, {"pod-template-hash", p.templateHash()}},
		Owners:  []state.Owner{{Kind: state.KindReplicaSet, Name: p.replicaSet()}, {Kind: state.KindDeployment, Name: p.workload}},
		Pod:     &state.Pod{Node: node, Spec: &state.PodSpec{}, Phase: "Running", Started: p.life.From},
	}
	resources := state.Resources{Limits: state.Amounts{{Resource: "cpu", Value: 1}}}
	for _, name := range p.containers {
		image := "registry.example.com/" + name + ":1"
		object.Pod.Spec.Containers = append(object.Pod.Spec.Containers, state.Container{Name: name, Image: image, Resources: resources})
		object.Pod.Containers = append(object.Pod.Containers, state.ContainerStatus{Name: name, Image: image, Ready: true, Running: p.life.From})
	}
	return object
}

// deployments returns the histories of the workloads, which are the same on all nodes.
func (h *history) deployments() (all []state.History) {
	for _, p := range h.pods {
		ref := state.Ref{Kind: state.KindDeployment, Namespace: p.Namespace, Name: p.workload, UID: p.workload}
		if !slices.ContainsFunc(all, func(d state.History) bool { return d.Ref == ref }) {
			all = append(all, state.History{Ref: ref})
		}
		d := &all[len(all)-1]
		if p.revision > len(d.Versions) {
			object := &state.Object{Created: h.started(), Resource: &state.Resource{Revision: fmt.Sprint(p.revision)}}
			d.Versions = append(d.Versions, state.Version{Serial: uint64(p.revision), At: max(h.From, p.life.From), Object: object})
		}
	}
	return all
}
