package client

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

// A Response has the fields of all routes, as docs/reference/openapi.yaml describes them.
type Response struct {
	Nodes []Node
	Pods  []Pod
	// StateError explains why the state of a single pod is missing or may be outdated.
	StateError string

	Workloads []Workload
	// RecommendationRule states how the recommendations of the workloads are computed.
	RecommendationRule string
	// ThrottlingUnknown explains why they may not reflect throttling.
	ThrottlingUnknown string
	// TrafficWarnings describe what their traffic lacks.
	TrafficWarnings []string
	// Sum covers all workloads. It is nil if the aggregator is too old to compute it.
	Sum *apiv1.Sum
	// Seconds, WorkloadSeconds and Oldest are the fields of [apiv1.Retention].
	Seconds, WorkloadSeconds, Oldest int64

	Volumes []apiv1.Volume
	// Containers lists the containers whose memory grows.
	Containers []growth.Container

	// Items, PeakStep, P95Step and StatesError are the fields of [top.Result].
	Items       []top.Item
	PeakStep    int64
	P95Step     int64
	StatesError string

	// Events is sorted by time, newest first.
	Events []events.Event

	// Problems, Counts, Unchecked, NoPods and Alerting are the fields of [problems.List].
	Problems  []problems.Problem
	Counts    map[problems.Type]int
	Unchecked []problems.Unchecked
	NoPods    bool
	Alerting  *problems.Alerting

	// Health, Critical, Warning, Unready, Impending, ControlPlane and RolloutsSince are the fields of [apiv1.HealthList].
	Health                     []apiv1.WorkloadHealth
	Critical, Warning, Unready int
	Impending                  int
	ControlPlane               []problems.Problem
	RolloutsSince              int64

	// Total counts the items, events, volumes or problems before the limit was applied.
	Total int
	// Continue is the parameter continue of the next page, or empty on the last one.
	Continue string
	Coverage Coverage
}

// A Node is one node's series.
type Node struct {
	Name    string
	Metrics []Point
}

// A Pod has a series for each container. A single pod also has its state.
type Pod struct {
	Namespace, Name, Node string
	apiv1.PodState
	Containers []Container
}

// A Container is one container's series, and its state if its pod has one.
type Container struct {
	apiv1.Container
	Metrics []Point
}

// A Point holds the values of a step. A nil value was not reported.
type Point struct {
	// Timestamp is the start of the step, in Unix seconds.
	Timestamp int64
	// CPU is in millicores.
	CPU *int64
	// Memory is in bytes.
	Memory *int64
}

// A Workload is the top-level owner of a set of pods, such as a Deployment.
type Workload struct {
	Namespace  string              `json:"namespace"`
	Kind       string              `json:"kind"`
	Name       string              `json:"name"`
	Pods       int                 `json:"pods"`
	Containers []WorkloadContainer `json:"containers"`
	// Revisions lists the newest revisions of a single workload, oldest first. RevisionsNotListed counts the others.
	Revisions          []Revision `json:"revisions,omitempty"`
	RevisionsNotListed int        `json:"revisionsNotListed,omitempty"`
	// [apiv1.Workload] describes the other fields.
	Verdict    string   `json:"verdict,omitempty"`
	FitsNoNode bool     `json:"fitsNoNode,omitempty"`
	Notes      []string `json:"notes,omitempty"`
	Patch      string   `json:"patch,omitempty"`
	PodSpec    string   `json:"podSpec,omitempty"`

	Readiness   *health.Readiness   `json:"readiness,omitempty"`
	Autoscalers []health.Autoscaler `json:"autoscalers,omitempty"`

	Regressed     bool                 `json:"regressed,omitempty"`
	Traffic       *apiv1.Traffic       `json:"traffic,omitempty"`
	TrafficCharts []apiv1.TrafficChart `json:"trafficCharts,omitempty"`
	TrafficNotes  []string             `json:"trafficNotes,omitempty"`
}

// A Revision summarizes the pods that were created from one template. [apiv1.Revision] describes its fields.
type Revision struct {
	Name       string              `json:"name"`
	Current    bool                `json:"current,omitempty"`
	First      int64               `json:"first,omitempty"`
	Last       int64               `json:"last,omitempty"`
	Pods       int                 `json:"pods"`
	Containers []WorkloadContainer `json:"containers"`
	Traffic    *apiv1.Traffic      `json:"traffic,omitempty"`
}

// A WorkloadContainer holds the requests, limits and usage of a workload's
// containers of one name. P95 is the 95th percentile of usage, and Max the
// maximum. Covered is the share of the time range that has samples.
type WorkloadContainer struct {
	Name     string    `json:"name"`
	Image    string    `json:"image,omitempty"`
	Requests Resources `json:"requests,omitzero"`
	Limits   Resources `json:"limits,omitzero"`
	Mean     Resources `json:"mean,omitzero"`
	P95      Resources `json:"p95,omitzero"`
	Max      Resources `json:"max,omitzero"`
	Covered  float64   `json:"covered"`
	// Role is init or sidecar, or empty for a main container.
	Role string `json:"role,omitempty"`
	// Restarts and OOMKills count those in the time range.
	Restarts int `json:"restarts,omitempty"`
	OOMKills int `json:"oomKills,omitempty"`
	// Recommended is zero if there is too little data.
	Recommended Recommendation `json:"recommended,omitzero"`
	// Unused is the request above P95, in all pods that have a node.
	Unused apiv1.Amounts `json:"unused,omitzero"`
}

// A Recommendation holds the requests and limits that suit a container's usage.
type Recommendation struct {
	Requests Resources `json:"requests,omitzero"`
	Limits   Resources `json:"limits,omitzero"`
	// Throttled is the share of throttled periods, if it kept the CPU request from being lowered.
	Throttled float64 `json:"throttled,omitempty"`
	// Seconds is the time from the first sample that counted to the last, including the second of the last.
	Seconds int64 `json:"seconds,omitempty"`
}

// Resources holds CPU in millicores and memory in bytes. A nil value is
// unknown.
type Resources struct {
	CPU    *int64 `json:"cpu,omitempty"`
	Memory *int64 `json:"memory,omitempty"`
}

// Coverage reports which nodes a response lacks.
type Coverage struct {
	Expected, Answered int
	Complete           bool
	// Missing lists up to 100 nodes that did not respond. NotListed counts the
	// others by outcome.
	Missing   []Missing
	NotListed map[string]int
	// Behind lists the nodes that responded but have no recent samples.
	// BehindNotListed counts the others.
	Behind          []Missing
	BehindNotListed int
	// Gaps lists the nodes that responded but lack samples within the queried
	// range. GapsNotListed counts the others.
	Gaps          []Missing
	GapsNotListed int
	// Unsupported lists up to 100 nodes that cannot run the agent. They are not
	// expected. UnsupportedNotListed counts the others.
	Unsupported          []Unsupported
	UnsupportedNotListed int
	// LeftOut describes the data that the caller is not authorized to see.
	LeftOut []string
	// FromCopies counts the nodes whose samples came from copies on other nodes.
	FromCopies int
	// Lost lists up to 100 periods that were sampled but are no longer stored.
	// LostNotListed counts the others, and LostNodes the nodes of all of them.
	Lost                     []coverage.Absence
	LostNotListed, LostNodes int
	// KnownSince is set if the queried range starts before the aggregator's
	// record of nodes does. It is the start of that record, in Unix seconds. The
	// record reaches back for the retention at most.
	KnownSince int64
	// Unwatched lists up to 100 periods for which the states of objects are unknown.
	// UnwatchedNotListed counts the others.
	Unwatched          []coverage.Absence
	UnwatchedNotListed int
	// Uncollected lists up to 100 periods in which nodes lack a source of labelled series.
	// UncollectedNotListed counts the others.
	Uncollected          []coverage.Absence
	UncollectedNotListed int
}

// A Missing is a node that did not respond.
type Missing struct {
	Node    string `json:"node"`
	Outcome string `json:"outcome"`
	// AgeSeconds is how far the node's newest values lag behind the queried
	// time.
	AgeSeconds int64 `json:"ageSeconds,omitempty"`
	// CopyUntil is the time up to which the result has the node's samples from
	// a copy, in Unix seconds.
	CopyUntil int64  `json:"copyUntil,omitempty"`
	Error     string `json:"error,omitempty"`
}

func (m Missing) String() string {
	if m.Error == "" {
		return fmt.Sprintf("%s: %s", m.Node, m.Outcome)
	}
	return fmt.Sprintf("%s: %s: %s", m.Node, m.Outcome, m.Error)
}

// An Unsupported is a node that cannot run the agent.
type Unsupported struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}
