package capacity

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Occupancy is the operation that describes a node and the requests of its pods at one time. On the log of the pods without a
// node, it returns the pods that the scheduler has failed to place.
type Occupancy struct {
	// At is in Unix seconds.
	At int64 `json:"at"`
}

// An OccupancyRecord is the result of [Occupancy] for one log.
type OccupancyRecord struct {
	// Unwatched is set if the states may be outdated.
	Unwatched bool `json:"unwatched,omitempty"`
	// Node is nil if the Node does not exist.
	Node *Node `json:"node,omitempty"`
	// Requested and Pods cover all unfinished pods.
	Requested Amounts `json:"requested"`
	Pods      int     `json:"pods,omitempty"`
	// Movable has the requests of each pod that would need another node if this one were lost.
	Movable []Amounts `json:"movable,omitempty"`
	// Unschedulable has the requests of each pod that the scheduler has failed to place.
	Unschedulable []Amounts `json:"unschedulable,omitempty"`
}

// A Node holds what decides whether a node accepts a pod.
type Node struct {
	Labels      state.Labels `json:"labels,omitempty"`
	Allocatable Amounts      `json:"allocatable"`
	// MaxPods is 0 if the node reports no limit.
	MaxPods  int  `json:"maxPods,omitempty"`
	Ready    bool `json:"ready,omitempty"`
	Cordoned bool `json:"cordoned,omitempty"`
	// Tainted is set if a taint keeps off the pods that do not tolerate it.
	Tainted bool `json:"tainted,omitempty"`
}

// Run yields an [OccupancyRecord], unless nothing in the log exists at that time.
func (o *Occupancy) Run(s *state.Source, yield func([]byte) error) error {
	r := OccupancyRecord{Unwatched: !s.Log.Watched.Contains(period.Set{{From: o.At, To: o.At + 1}})}
	for i := range s.Log.Histories {
		switch object := stateAt(&s.Log.Histories[i], o.At); {
		case object == nil:
		case object.Node != nil:
			r.Node = nodeOf(object)
		case object.Pod != nil && !object.Pod.Finished():
			r.addPod(object)
		}
	}
	if r.Node == nil && r.Pods+len(r.Unschedulable) == 0 {
		return nil
	}
	return yieldJSON(r, yield)
}

// stateAt returns the state of an object at a time, or nil.
func stateAt(h *state.History, at int64) *state.Object {
	for during, o := range h.States() {
		if during.From <= at && at < during.To {
			return o
		}
	}
	return nil
}

func nodeOf(o *state.Object) *Node {
	n := o.Node
	isReady := func(c state.Condition) bool { return c.Type == "Ready" && c.Status == "True" }
	repels := func(t state.Taint) bool { return t.Effect != "PreferNoSchedule" }
	return &Node{
		Labels: o.Labels, Allocatable: allocatableOf(n), MaxPods: int(n.Allocatable.Of("pods")),
		Ready: slices.ContainsFunc(n.Conditions, isReady), Cordoned: n.Unschedulable, Tainted: slices.ContainsFunc(n.Taints, repels),
	}
}

// addPod adds an unfinished pod. A pod that is being deleted keeps its room, but needs no other.
func (r *OccupancyRecord) addPod(o *state.Object) {
	requests := requestsOf(o.Pod)
	if o.Pod.Node == "" {
		if o.Deleting == 0 && slices.ContainsFunc(o.Pod.Conditions, isUnschedulable) {
			r.Unschedulable = append(r.Unschedulable, requests)
		}
		return
	}
	r.Pods++
	r.Requested = r.Requested.Plus(requests)
	kind := o.Workload("").Kind
	isTiedToNode := kind == state.KindDaemonSet || kind == state.KindStaticPod
	if o.Deleting == 0 && !isTiedToNode {
		r.Movable = append(r.Movable, requests)
	}
}

// isUnschedulable is false for a pod that waits for a scheduling gate, which the scheduler has not tried to place.
func isUnschedulable(c state.Condition) bool {
	hasNoNode := c.Type == "PodScheduled" && c.Status == "False"
	return hasNoNode && c.Reason != "SchedulingGated"
}
