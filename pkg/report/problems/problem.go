// Package problems defines what can be wrong in a cluster now, and the checks that find it in the
// current states and the newest samples. Package aggregator/report/problem gathers the facts.
//
//	apiserver.go    api_server_down, cut_off, watch_failing
//	nodes.go        node_not_ready, node_missing, node_hot
//	pods.go         crash_loop, cannot_start, pending
//	workloads.go    no_ready_pod, autoscaler_failing, autoscaler_at_maximum
//	running.go      the problems of the control plane, node_flapping, pods_refused and cronjob_overdue, which aggregator/running finds
//	requests.go     failing_requests
//	rollouts.go     bad_rollout
//	memory.go       oom_kill, near_memory_limit
//	leaks.go        memory_leak
//	volumes.go      volume_full
//	throttling.go   throttled
//	retention.go    retention
//	alerts.go       alert, and the field alerts of other problems
//	recovered.go    the field recovered of /api/v1/alerts
//	incidents.go    the field effects: the problems that one cause explains
//	explain.go      the sentences that an object's state adds to its alerts
//	facts.go        the order of the list, and the fields total and counts
package problems

import (
	"errors"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Type classifies a problem.
type Type string

const (
	// APIServerDown means that no aggregator can use the API server.
	APIServerDown Type = "api_server_down"
	// CutOff means that the aggregator which responds cannot reach the API server, although another one can.
	CutOff Type = "cut_off"
	// APIServerFlapping means that the API server keeps failing and recovering.
	APIServerFlapping Type = "api_server_flapping"
	// WritesRefused means that the API server is ready, but fails to store what Rollcall writes.
	WritesRefused Type = "writes_refused"
	// ControllersStalled means that the statuses of workloads no longer follow their objects or their pods.
	ControllersStalled Type = "controllers_stalled"
	// SchedulerStalled means that new pods get neither a node nor a reason.
	SchedulerStalled Type = "scheduler_stalled"
	// WatchFailing means that some kinds of objects cannot be watched, although the API server is reachable.
	WatchFailing Type = "watch_failing"
	// NodeNotReady means that Kubernetes reports a node as not ready.
	NodeNotReady Type = "node_not_ready"
	// NodeFlapping means that a node keeps losing its readiness.
	NodeFlapping Type = "node_flapping"
	// NodeMissing means that a node has no recent samples.
	NodeMissing Type = "node_missing"
	// CrashLoop means that a container keeps ending and being restarted.
	CrashLoop Type = "crash_loop"
	// NoReadyPod means that no pod of a workload is ready, although some should be.
	NoReadyPod Type = "no_ready_pod"
	// FailingRequests means that many requests to a workload have failed for some minutes.
	FailingRequests Type = "failing_requests"
	// BadRollout means that a recent rollout has clearly raised errors or latency.
	BadRollout Type = "bad_rollout"
	// OOMKill means that a container was recently killed for lack of memory.
	OOMKill Type = "oom_kill"
	// CannotStart means that the kubelet cannot pull a container's image, or create the container.
	CannotStart Type = "cannot_start"
	// Pending means that a pod has waited too long for a node, or for its start on one.
	Pending Type = "pending"
	// PodsRefused means that the API server refuses the new pods of a workload.
	PodsRefused Type = "pods_refused"
	// CronJobOverdue means that the Job of a CronJob hangs, has no pod, or was not created.
	CronJobOverdue Type = "cronjob_overdue"
	// AutoscalerFailing means that the autoscaler of a workload cannot get its metric, or cannot scale.
	AutoscalerFailing Type = "autoscaler_failing"
	// AutoscalerAtMaximum means that the autoscaler of a workload needs more pods than it may have.
	AutoscalerAtMaximum Type = "autoscaler_at_maximum"
	// VolumeFull means that a persistent volume is nearly out of space or inodes.
	VolumeFull Type = "volume_full"
	// NearMemoryLimit means that a container or a pod uses nearly all the memory that it may.
	NearMemoryLimit Type = "near_memory_limit"
	// MemoryLeak means that the memory of a container grows steadily, and will soon reach its limit.
	MemoryLeak Type = "memory_leak"
	// Throttled means that a container often waits because it has reached its CPU limit.
	Throttled Type = "throttled"
	// NodeHot means that a node uses nearly all of its allocatable CPU or memory.
	NodeHot Type = "node_hot"
	// Retention means that one of Rollcall's limits may end history before the retention does.
	Retention Type = "retention"
	// Alert means that an alert is firing, and that no other problem reports the same.
	Alert Type = "alert"
)

// Types lists all types, the worst first.
var Types = []Type{
	APIServerDown, CutOff, APIServerFlapping, WritesRefused, ControllersStalled, SchedulerStalled, WatchFailing,
	NodeNotReady, NodeFlapping, NodeMissing, CrashLoop, NoReadyPod, FailingRequests, BadRollout, OOMKill, CannotStart, Pending, PodsRefused, CronJobOverdue,
	AutoscalerFailing, AutoscalerAtMaximum, VolumeFull, NearMemoryLimit, MemoryLeak, Throttled, NodeHot, Retention, Alert,
}

// A Severity ranks a problem.
type Severity string

const (
	// Critical means that something does not work now.
	Critical Severity = "critical"
	// Warning means that something has failed recently, or may fail soon.
	Warning Severity = "warning"
)

// A Problem is something that is wrong with an object, or with several pods of one workload.
type Problem struct {
	Type     Type     `json:"type"`
	Severity Severity `json:"severity"`
	// Kind, Namespace and Name identify the object. Of several pods, it is the worst. An alert, a limit or an outage may name none.
	Kind      state.Kind  `json:"kind"`
	Namespace string      `json:"namespace,omitempty"`
	Name      string      `json:"name"`
	Container string      `json:"container,omitempty"`
	Node      string      `json:"node,omitempty"`
	Workload  state.Owner `json:"workload,omitzero"`
	// Autoscaler names the HorizontalPodAutoscaler of a problem at its workload.
	Autoscaler string `json:"autoscaler,omitempty"`
	// Since is the start of the problem or the time of the OOM kill, in Unix seconds, or 0 if it is unknown.
	Since int64 `json:"since,omitempty"`
	// FullAt is when a leak reaches the memory limit, in Unix seconds.
	FullAt int64 `json:"fullAt,omitempty"`
	// Count is the number of objects that have the problem.
	Count int `json:"count"`
	// Reason is Kubernetes' word for the cause, such as OOMKilled or Unschedulable. For [Retention], it is the [Limit].
	Reason string `json:"reason,omitempty"`
	// Detail describes the problem, and then its effects. Message is the text of a Warning event that explains the problem,
	// or the evidence for a failure of the control plane.
	Detail  string `json:"detail"`
	Message string `json:"message,omitempty"`
	// Effects has the types of the problems that this one causes. They have no entries of their own.
	Effects []Type `json:"effects,omitempty"`
	// Alerts names the firing alerts that report the problem.
	Alerts []string `json:"alerts,omitempty"`

	// weight orders the problems of one type and severity, the highest first.
	weight float64
	// related has further objects whose alerts may report the problem.
	related []owner
	// workloads counts the workloads that the entry of a node has absorbed.
	workloads int
	// lacksMetric is set for an autoscaler that cannot get its metric.
	lacksMetric bool
	// held is set if the end of the problem would not be noticed.
	held bool
	// absorbed is set once the entry of its cause describes the problem.
	absorbed bool
}

// ErrAlertsNotRestored is the reason why a new aggregator cannot check alerts.
var ErrAlertsNotRestored = errors.New("this aggregator has not restored its alerts since it started, so some may be missing")

// An Unchecked names checks that could not be made, or only in part.
type Unchecked struct {
	Types []Type `json:"types"`
	Why   string `json:"why"`
	// Off is set if the only reason is an optional source that is off on all nodes. That is a choice, and no fault.
	Off bool `json:"off,omitempty"`
}

// A List holds the worst problems.
type List struct {
	Problems []Problem `json:"problems"`
	// Total and Counts count the problems before the limit was applied.
	Total     int          `json:"total"`
	Counts    map[Type]int `json:"counts"`
	Unchecked []Unchecked  `json:"unchecked,omitempty"`
	// NoPods is set if the request names a namespace that has no pod. It may not exist.
	NoPods bool `json:"noPods,omitempty"`
	// Alerting is nil if alerts are off or unchecked.
	Alerting *Alerting `json:"alerting,omitempty"`
}
