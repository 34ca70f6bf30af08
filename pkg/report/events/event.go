// Package events lists what happened in a period: Kubernetes' Warning events, and the rollouts,
// restarts, evictions and node failures that the change logs show.
//
// A [Request] runs on each log and returns its newest events. A [List] merges them.
package events

import (
	"cmp"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Type classifies an event.
type Type string

const (
	// Rollout means that the pod template of a Deployment, StatefulSet or DaemonSet changed.
	Rollout Type = "rollout"
	// Restart means that a container ended and was started again.
	Restart Type = "restart"
	// OOMKill means that a container was killed for lack of memory, whether it was restarted or not.
	OOMKill Type = "oom_kill"
	// Failure means that a container ended with an error, and is not restarted.
	Failure Type = "failure"
	// Eviction means that a pod was evicted or preempted.
	Eviction Type = "eviction"
	// NodeAdded means that a Node was created.
	NodeAdded Type = "node_added"
	// NodeLost means that a node stopped being ready.
	NodeLost Type = "node_lost"
	// NodeReady means that a lost node became ready again.
	NodeReady Type = "node_ready"
	// NodeDeleted means that a Node was deleted.
	NodeDeleted Type = "node_deleted"
	// Warning is a Kubernetes event of that type.
	Warning Type = "warning"
)

// Types lists all types.
var Types = []Type{Rollout, Restart, OOMKill, Failure, Eviction, NodeAdded, NodeLost, NodeReady, NodeDeleted, Warning}

// An Event is something that happened to an object.
type Event struct {
	// Time is the last occurrence in the period, in Unix seconds.
	Time int64 `json:"time"`
	Type Type  `json:"type"`
	// Kind, Namespace and Name identify the object.
	Kind      state.Kind  `json:"kind"`
	Namespace string      `json:"namespace,omitempty"`
	Name      string      `json:"name"`
	Container string      `json:"container,omitempty"`
	Node      string      `json:"node,omitempty"`
	Workload  state.Owner `json:"workload,omitzero"`
	// Reason is Kubernetes' word for the cause, such as OOMKilled or FailedScheduling.
	Reason string `json:"reason,omitempty"`
	// Detail has facts from the change log, such as an exit code. Message is that of a Warning.
	Detail  string `json:"detail,omitempty"`
	Message string `json:"message,omitempty"`
	// Count is set for a Warning that has occurred more than once. It counts from the first occurrence
	// until Time.
	Count int32 `json:"count,omitempty"`
	// Omitted counts events about the object shortly before this one that exceeded the rate limit.
	Omitted int32 `json:"omitted,omitempty"`
}

// compare orders the newest event first.
func compare(a, b Event) int {
	return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Container, b.Container), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Message, b.Message))
}
