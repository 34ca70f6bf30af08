package apiv1

import "github.com/rollcall-metrics/rollcall/pkg/report/growth"

// The names of the groups without a value of the label. No value of a label has parentheses.
const (
	GroupNoLabel    = "(no label)"
	GroupEmptyLabel = "(empty)"
	GroupUnknown    = "(unknown)"
)

// A Capacity is the response of /api/v1/capacity. CPU is in millicores, memory in bytes, and times are in Unix seconds.
type Capacity struct {
	// From and To bound the period. To is excluded.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Nodes is nil for a namespace, and if NodesError explains why the caller may not have it.
	Nodes      *NodeCapacity `json:"nodes,omitempty"`
	NodesError string        `json:"nodesError,omitempty"`
	Hours      CapacityHours `json:"hours"`
}

// A NodeCapacity describes all selected nodes, and their groups by a label.
type NodeCapacity struct {
	// Start is the time of the first point, and Step the distance between points.
	Start int64 `json:"start"`
	Step  int64 `json:"step"`
	// Label is the label that forms the groups, and Labels lists the labels that could.
	Label  string      `json:"label,omitempty"`
	Labels []string    `json:"labels"`
	All    NodeGroup   `json:"all"`
	Groups []NodeGroup `json:"groups"`
	Notes  []string    `json:"notes"`
}

// A NodeGroup describes some nodes.
type NodeGroup struct {
	// Name is empty for all nodes.
	Name string `json:"name"`
	// Nodes and Pods count those at the end of the period. Schedulable counts the nodes that are ready and not cordoned.
	Nodes       int `json:"nodes"`
	Schedulable int `json:"schedulable"`
	Pods        int `json:"pods"`

	CPU    ResourceCapacity `json:"cpu"`
	Memory ResourceCapacity `json:"memory"`
	// Fit is nil for a request that names a node.
	Fit *Fit `json:"fit,omitempty"`
	// Trend describes the growth of the requests, or why the history shows none.
	Trend string `json:"trend"`
}

// A ResourceCapacity describes the CPU or the memory of some nodes.
type ResourceCapacity struct {
	// Allocatable and Requested are the values at the end of the period. They are nil if no node is known then.
	Allocatable *float64 `json:"allocatable,omitempty"`
	Requested   *float64 `json:"requested,omitempty"`
	// MeanUsed covers the time in which the nodes had samples. It is nil without samples.
	MeanUsed *float64 `json:"meanUsed,omitempty"`
	// These have the mean of each step, or nil if the step has no data.
	AllocatablePoints []*float64 `json:"allocatablePoints"`
	RequestedPoints   []*float64 `json:"requestedPoints"`
	UsedPoints        []*float64 `json:"usedPoints"`
	// Growth is nil unless the requests have grown steadily.
	Growth *growth.Growth `json:"growth,omitempty"`
}

// A FitVerdict summarizes a [Fit].
type FitVerdict string

// The verdicts.
const (
	// Fits means that the pods of any one node would find room on the others.
	Fits FitVerdict = "fits"
	// FitsTightly means that the pods fit only while no node is lost.
	FitsTightly FitVerdict = "tight"
	// PodsWait means that pods lack a node now.
	PodsWait FitVerdict = "pending"
	// FitUnknown means that the states of nodes or pods are missing.
	FitUnknown FitVerdict = "unknown"
	// NoNodes means that a group has no nodes at the end of the period.
	NoNodes FitVerdict = "empty"
)

// A Fit reports whether the requests fit some nodes at the end of the period.
type Fit struct {
	Verdict FitVerdict `json:"verdict"`
	// Text has the verdict and its reasons, in sentences.
	Text string `json:"text"`
	// MostCPU and MostMemory are the largest pods that still fit. They are nil if no node has room, or if that is unknown.
	MostCPU    *LargestPod `json:"mostCpu,omitempty"`
	MostMemory *LargestPod `json:"mostMemory,omitempty"`
	// Pending counts the cluster's pods that the scheduler has failed to place, and PendingWithoutRoom those of them
	// for which none of these nodes has room.
	Pending            int `json:"pending"`
	PendingWithoutRoom int `json:"pendingWithoutRoom"`
	// Stranded counts the pods of unready nodes for which the other nodes have no room.
	Stranded int `json:"stranded"`
	// Loss is nil if no node is ready, or if that is unknown.
	Loss *NodeLoss `json:"loss,omitempty"`
}

// A LargestPod is the room that one node has left.
type LargestPod struct {
	Node   string  `json:"node"`
	CPU    float64 `json:"cpu"`
	Memory float64 `json:"memory"`
}

// A NodeLoss describes the loss of the largest node whose pods would not all find room, or else of the largest node.
type NodeLoss struct {
	Node string `json:"node"`
	// Pods counts the node's pods that would move, and Unplaced those of them without room.
	Pods     int `json:"pods"`
	Unplaced int `json:"unplaced"`
}

// CapacityHours holds the requests and the usage of namespaces over the period.
type CapacityHours struct {
	// Label is the label of namespaces that forms the items, and Labels lists the labels that could.
	Label  string   `json:"label,omitempty"`
	Labels []string `json:"labels"`
	// Items is sorted by name.
	Items []ResourceHours `json:"items"`
	Sum   ResourceHours   `json:"sum"`
	Notes []string        `json:"notes"`
}

// ResourceHours holds the requests and the usage of a namespace, or of the namespaces with one value of a label.
type ResourceHours struct {
	Name       string `json:"name"`
	Namespaces int    `json:"namespaces"`

	RequestedCoreHours float64 `json:"requestedCoreHours"`
	UsedCoreHours      float64 `json:"usedCoreHours"`
	RequestedGiBHours  float64 `json:"requestedGibHours"`
	UsedGiBHours       float64 `json:"usedGibHours"`
}
