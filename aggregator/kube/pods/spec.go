package pods

import (
	"cmp"
	"hash/maphash"
	"maps"
	"reflect"
	"slices"
	"weak"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
)

// A pool deduplicates values. It holds them weakly, so an entry lasts while a pod uses it.
type pool[T any] struct {
	seed    maphash.Seed
	byHash  map[uint64]weak.Pointer[T]
	pruneAt int
}

func newPool[T any]() pool[T] {
	return pool[T]{seed: maphash.MakeSeed(), byHash: map[uint64]weak.Pointer[T]{}}
}

// share returns a pooled value that equals v, or else adds and returns v. hash must be derived
// from v. On a collision, the newer value replaces the older.
func (p *pool[T]) share(hash uint64, v *T) *T {
	if known := p.byHash[hash].Value(); known != nil && reflect.DeepEqual(known, v) {
		return known
	}
	if len(p.byHash) >= p.pruneAt {
		p.prune()
	}
	p.byHash[hash] = weak.Make(v)
	return v
}

// prune removes the values that have been garbage collected.
func (p *pool[T]) prune() {
	maps.DeleteFunc(p.byHash, func(_ uint64, v weak.Pointer[T]) bool { return v.Value() == nil })
	p.pruneAt = 2*len(p.byHash) + 1000 // amortizes the cost of pruning
}

// specOf returns the shared part of a pod's spec, which is usually equal within a workload.
func (i *interner) specOf(p *corev1.Pod) *kubestate.Spec {
	s := &kubestate.Spec{
		HostNetwork: p.Spec.HostNetwork, PriorityClass: i.shared(p.Spec.PriorityClassName), QOS: i.shared(string(p.Status.QOSClass)),
	}
	if owner := metav1.GetControllerOfNoCopy(p); owner != nil {
		s.Owner = kubestate.Owner{Kind: i.shared(owner.Kind), Name: i.shared(owner.Name)}
	}
	key := s.Owner.Kind + "/" + s.Owner.Name
	for j := range p.Spec.Containers {
		s.Containers = append(s.Containers, i.container(&p.Spec.Containers[j]))
		key += "/" + p.Spec.Containers[j].Image
	}
	for j := range p.Spec.InitContainers {
		if c := &p.Spec.InitContainers[j]; isSidecar(c) {
			s.Sidecars = append(s.Sidecars, i.container(c))
		}
	}
	return i.specs.share(maphash.String(i.specs.seed, key), s)
}

// container converts a container's spec.
func (i *interner) container(c *corev1.Container) kubestate.Container {
	return kubestate.Container{
		Name: i.shared(c.Name), Image: i.shared(c.Image),
		Requests: kubestate.Amounts(c.Resources.Requests), Limits: kubestate.Amounts(c.Resources.Limits),
	}
}

// isSidecar reports whether an init container keeps running beside the main containers.
func isSidecar(c *corev1.Container) bool {
	return c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
}

// A state holds the phase of a pod and the states of its containers.
type state struct {
	phase      string
	containers []kubestate.ContainerState
}

// stateOf returns the state of a pod. It shares the common case, in which all containers are
// running and none has restarted.
func (i *interner) stateOf(p *corev1.Pod) *state {
	s, names := &state{i.shared(string(p.Status.Phase)), make([]kubestate.ContainerState, len(p.Status.ContainerStatuses))}, ""
	for j := range p.Status.ContainerStatuses {
		c := &p.Status.ContainerStatuses[j]
		kept := &s.containers[j]
		*kept = kubestate.ContainerState{Name: i.shared(c.Name), Ready: c.Ready, Running: c.State.Running != nil, Restarts: c.RestartCount}
		names += c.Name + ","
		if c.State.Waiting != nil {
			kept.Waiting = i.shared(cmp.Or(c.State.Waiting.Reason, "Unknown"))
		}
		if c.State.Terminated != nil {
			kept.Terminated = i.shared(cmp.Or(c.State.Terminated.Reason, "Unknown"))
		}
		if last := c.LastTerminationState.Terminated; last != nil {
			kept.LastTerminated, kept.LastExitCode = i.shared(cmp.Or(last.Reason, "Unknown")), last.ExitCode
			if c.RestartCount > 0 && !last.StartedAt.IsZero() {
				kept.Restarted, kept.Before = last.FinishedAt.Unix(), last.StartedAt.Unix()
			}
		}
	}
	if slices.ContainsFunc(s.containers, func(c kubestate.ContainerState) bool { return c.Restarts > 0 || !c.Running }) {
		return s // unlikely to equal another pod's state
	}
	return i.states.share(maphash.String(i.states.seed, names), s)
}
