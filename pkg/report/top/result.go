package top

import (
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Result is a ranking, as /api/v1/top returns it. CPU is in millicores, memory in bytes, and times are
// in Unix seconds.
type Result struct {
	Items []Item `json:"items"`
	// Also has the items that the further orders select, unless Items has them.
	Also []Item `json:"also,omitempty"`
	// Total is the number of items before the limit was applied.
	Total int `json:"total"`
	// Start is the time of the first point, and Step the distance between points. Without points, they and
	// Sum are zero.
	Start int64 `json:"start,omitempty"`
	Step  int64 `json:"step,omitempty"`
	Sum   Sum   `json:"sum,omitzero"`
	// PeakStep is set for namespaces and workloads. If it exceeds the sampling interval, peak, p95 and change
	// may be those of means over that many seconds, not of slots.
	PeakStep int64 `json:"peakStep,omitempty"`
	// P95Step replaces PeakStep for p95, unless it is 0.
	P95Step int64 `json:"p95Step,omitempty"`
	// StatesError explains why workloads, restarts and pods without samples may be absent.
	StatesError string `json:"statesError,omitempty"`
}

// A Sum is the usage of all items that match the filters.
type Sum struct {
	CPU    Curve `json:"cpu"`
	Memory Curve `json:"memory"`
}

// A Curve has a value for each step, which is nil if the step has no sample.
type Curve struct {
	Points []*float64 `json:"points"`
}

// An Item is a node, namespace, workload, pod or container.
type Item struct {
	// Namespace is empty for a node and for a namespace. Name is that of the pod for a container.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Container string `json:"container,omitempty"`
	// Kind is that of a workload.
	Kind state.Kind `json:"kind,omitempty"`
	// Node and Workload describe a pod. Node is the last one that it ran on.
	Node     string      `json:"node,omitempty"`
	Workload state.Owner `json:"workload,omitzero"`
	// Pods is the number of pods of a namespace or workload at the end of the period.
	Pods     int `json:"pods,omitempty"`
	Restarts int `json:"restarts,omitempty"`
	OOMKills int `json:"oomKills,omitempty"`
	// Readiness is set for a pod or workload if it is known, and the period ends now.
	Readiness *health.Readiness `json:"readiness,omitempty"`
	// First and Last are the first and the last slot with a sample, or 0.
	First int64 `json:"first,omitempty"`
	Last  int64 `json:"last,omitempty"`
	// Gone is set if the item has no sample at the end of the period, unless the log has a pod of it that
	// had not ended, such as one that waits for a restart.
	Gone        bool        `json:"gone,omitempty"`
	Allocatable Allocatable `json:"allocatable,omitzero"`
	// CPU and Memory are nil without samples.
	CPU    *Stats `json:"cpu,omitempty"`
	Memory *Stats `json:"memory,omitempty"`
}

// Allocatable holds the resources that a node offers to pods. 0 means unknown.
type Allocatable struct {
	CPU    uint64 `json:"cpu,omitempty"`
	Memory uint64 `json:"memory,omitempty"`
}

// Stats describes one metric of an item over the period.
type Stats struct {
	// Last is nil if the item has no sample at the end of the period.
	Last *float64 `json:"last,omitempty"`
	// Mean and P95 cover the time in which the item had samples.
	Mean   float64 `json:"mean"`
	P95    float64 `json:"p95"`
	Peak   float64 `json:"peak"`
	PeakAt int64   `json:"peakAt"`
	// PeakAtMost is set if a slot may exceed Peak. None exceeds PeakAtMost.
	PeakAtMost float64 `json:"peakAtMost,omitempty"`
	// Change is the peak minus the lowest value. Time in which the item did not exist counts as 0.
	Change float64    `json:"change"`
	Points []*float64 `json:"points,omitempty"`
}
