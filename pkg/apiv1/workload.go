package apiv1

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A WorkloadSource reports workloads with the requests and usage of their containers.
// It returns the same errors as a [query.Source].
type WorkloadSource interface {
	Select(ctx context.Context, q WorkloadRequest) (*WorkloadResult, error)
}

// A WorkloadRequest selects the workloads of a namespace, or of all namespaces
// if Namespace is empty. From and To bound the slots, in Unix seconds.
type WorkloadRequest struct {
	Namespace string
	// Workload, unless it is zero, selects one workload with its revisions. The case of its kind is ignored.
	Workload state.Owner
	From, To int64
	Timeout  time.Duration
	// LowerLimits allows recommendations that lower or add a memory limit.
	LowerLimits bool
	// NoTraffic saves the queries for [Traffic].
	NoTraffic bool
}

// A WorkloadResult holds the sorted workloads and their coverage.
type WorkloadResult struct {
	Workloads []Workload
	// Sum covers all workloads, and Namespaces those of each namespace, sorted by name.
	Sum        Sum
	Namespaces []NamespaceSum
	// Guessed and Unassigned count the pods that have samples but no recorded state: those that were
	// assigned to a workload by their names, and those that could not be.
	Guessed, Unassigned int
	// Rule states how the recommendations are computed.
	Rule string
	// ThrottlingUnknown explains why the recommendations may not reflect throttling. It is empty if they do.
	ThrottlingUnknown string
	// TrafficWarnings describe what the traffic of the workloads lacks. Coverage does not.
	TrafficWarnings []string
	// TrafficFailed is set if one of them is an error, so that another request may succeed.
	TrafficFailed bool
	Coverage      coverage.Coverage
}

// Requested holds what the pods that have a node request together, and the part of that above their 95th percentile.
type Requested struct {
	Requests Amounts `json:"requests"`
	Unused   Amounts `json:"unused"`
}

// A Sum covers all workloads of a result.
type Sum struct {
	Requested
	// Allocatable covers the nodes at the end of the period. It is set only for the whole cluster, if the caller may see nodes and all are known.
	Allocatable Amounts `json:"allocatable,omitzero"`
}

// A NamespaceSum covers the workloads of a namespace.
type NamespaceSum struct {
	Name string `json:"name"`
	Requested
}

// A Workload is the top-level owner of a set of pods, such as a Deployment.
type Workload struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
	// Missing is the number of Pods on nodes that did not respond.
	Missing int `json:"podsMissing,omitempty"`
	WorkloadPods
	// Readiness and Autoscalers are set if they are known, and the period ends now.
	Readiness   *health.Readiness   `json:"readiness,omitempty"`
	Autoscalers []health.Autoscaler `json:"autoscalers,omitempty"`
	// Revisions lists the newest revisions, oldest first. NotListed counts the others.
	Revisions []Revision `json:"revisions,omitempty"`
	NotListed int        `json:"revisionsNotListed,omitempty"`
	// Verdict compares the current revision with the previous one, if there is one.
	Verdict string `json:"verdict,omitempty"`
	// Regressed is set if the current revision has clearly raised errors or latency.
	Regressed bool `json:"regressed,omitempty"`
	// TrafficCharts and TrafficNotes are set for a single workload. The notes are sentences on what its metrics do not show.
	TrafficCharts []TrafficChart `json:"trafficCharts,omitempty"`
	TrafficNotes  []string       `json:"trafficNotes,omitempty"`
	// FitsNoNode is set if the requests of a pod, or those that it needs, exceed each current node.
	FitsNoNode bool `json:"fitsNoNode,omitempty"`
	// Notes are sentences about that and about the recommendation.
	Notes []string `json:"notes,omitempty"`
	// Patch is the recommendation of a single workload as a strategic merge patch in YAML. A kind that accepts no such
	// patch has PodSpec instead, which is a part of the pod's specification.
	Patch   string `json:"patch,omitempty"`
	PodSpec string `json:"podSpec,omitempty"`
}

// WorkloadPods summarizes the pods of a workload or a revision. Images, requests and limits are those
// of the newest pod.
type WorkloadPods struct {
	// Pods is the number of pods that were running or pending at the end of the period, and Ended of
	// those that ended in it. Guessed counts further pods, which were assigned by their names.
	Pods    int `json:"pods"`
	Ended   int `json:"podsEnded,omitempty"`
	Guessed int `json:"podsGuessed,omitempty"`
	// Requests and Limits are those of a pod as a whole, not the sums of its containers'.
	Requests   Amounts             `json:"requests,omitzero"`
	Limits     Amounts             `json:"limits,omitzero"`
	Containers []WorkloadContainer `json:"containers"`
	// Traffic is nil without known metrics of requests, and in the list of all namespaces.
	Traffic *Traffic `json:"traffic,omitempty"`
}

// A Revision summarizes the pods that were created from one template.
type Revision struct {
	// Name is the hash of the template. It is empty for the pods that were assigned by their names.
	Name string `json:"name"`
	// Current is set for the revision of the workload's newest pod.
	Current bool `json:"current,omitempty"`
	// Previous names the revision with which its containers are compared.
	Previous string `json:"previous,omitempty"`
	// First and Last bound the time in which it had pods in the period, in Unix seconds.
	First int64 `json:"first,omitempty"`
	Last  int64 `json:"last,omitempty"`
	WorkloadPods
}

// A WorkloadContainer summarizes the containers of one name in a workload's
// pods.
type WorkloadContainer struct {
	Name     string     `json:"name"`
	Role     state.Role `json:"role,omitempty"`
	Image    string     `json:"image,omitempty"`
	Requests Amounts    `json:"requests,omitzero"`
	Limits   Amounts    `json:"limits,omitzero"`
	// Mean is the mean of the samples, P95 their 95th percentile, and Max their maximum.
	Mean Used `json:"mean,omitzero"`
	P95  Used `json:"p95,omitzero"`
	Max  Used `json:"max,omitzero"`
	// Covered is the share of the time range that has samples.
	Covered float64 `json:"covered"`
	// Restarts and OOMKills count those in the period.
	Restarts int `json:"restarts,omitempty"`
	OOMKills int `json:"oomKills,omitempty"`
	// Recommended is zero in a revision, and if there is too little data.
	Recommended Recommendation `json:"recommended,omitzero"`

	// The next four fields are zero in a revision. Unused is the request above P95, in all pods that have a node.
	Unused Amounts `json:"unused,omitzero"`
	// OverProvisioned is set if a request is far above the recommendation.
	OverProvisioned bool `json:"overProvisioned,omitempty"`
	// ShortOfCPU and ShortOfMemory are set if P95 exceeds the request. The latter is also set if Max is near the limit.
	ShortOfCPU    bool `json:"shortOfCpu,omitempty"`
	ShortOfMemory bool `json:"shortOfMemory,omitempty"`
	// Change is set only in a revision.
	Change Changes `json:"change,omitzero"`
}

// Changes holds the differences between the statistics of a container and those in [Revision.Previous].
type Changes struct {
	Mean Difference `json:"mean,omitzero"`
	P95  Difference `json:"p95,omitzero"`
	Max  Difference `json:"max,omitzero"`
}

// A Difference is in millicores and bytes. One that is too small to matter is 0.
type Difference struct {
	CPU    int64 `json:"cpu,omitempty"`
	Memory int64 `json:"memory,omitempty"`
}

// A Recommendation holds the requests and limits that suit a container's usage.
type Recommendation struct {
	Requests Amounts `json:"requests,omitzero"`
	Limits   Amounts `json:"limits,omitzero"`
	// Samples is the number of samples that it is based on. Seconds is the time that they span.
	Samples uint64 `json:"samples"`
	Seconds int64  `json:"seconds"`
	// KilledAt is the highest memory limit at which the container was OOM-killed, in bytes.
	KilledAt uint64 `json:"oomKilledAt,omitempty"`
	// Throttled is the highest share of throttled periods in a pod, if that share kept the CPU
	// request from being lowered.
	Throttled float64 `json:"throttled,omitempty"`
	// Position is the container's index in its pod. A strategic merge patch must list containers in that
	// order, or it reorders them.
	Position int `json:"position,omitempty"`
}

// Used holds CPU in millicores and memory in bytes. A field is nil if there are
// no samples of it.
type Used struct {
	CPU    *uint64 `json:"cpu,omitempty"`
	Memory *uint64 `json:"memory,omitempty"`
}

// Compare orders by namespace, name and kind.
func (w Workload) Compare(o Workload) int {
	return cmp.Or(strings.Compare(w.Namespace, o.Namespace), strings.Compare(w.Name, o.Name), strings.Compare(w.Kind, o.Kind))
}
