// Package delegation has the messages with which aggregators watch the agents' remote write, and pass parts of the export to them.
//
// Each request for a node's newest values carries a [Request], and the response a [Report]. The aggregator that exports
// adds a key. An agent whose own settings give the same key begins each [Job], and reports a [Claim] for it. The aggregator
// sends the minutes that no claim covers. Both compute the same values, so an overlap only repeats samples.
package delegation

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A Job is some metrics of which an agent can send its node's series, with a sample in each full minute.
type Job string

const (
	// PodStates is kube_pod_*, and the recording rules that follow from one pod.
	PodStates Job = "pod-states"
	// ContainerRules is the recording rules with a series for each container.
	ContainerRules Job = "container-rules"
)

// The metrics of [ContainerRules].
const (
	CPUIrate   = "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate"
	CPURate    = "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m"
	Cache      = "node_namespace_pod_container:container_memory_cache"
	RSS        = "node_namespace_pod_container:container_memory_rss"
	Swap       = "node_namespace_pod_container:container_memory_swap"
	WorkingSet = "node_namespace_pod_container:container_memory_working_set_bytes"
)

// Metrics returns the sorted names of the job's metrics, with or without the recording rules.
func (j Job) Metrics(withRules bool) []string {
	var names []string
	switch j {
	case ContainerRules:
		names = []string{CPUIrate, CPURate, Cache, RSS, Swap, WorkingSet}
	case PodStates:
		for _, f := range kubemetrics.Families() {
			if f.Kind == state.KindPod {
				names = append(names, f.Name)
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !withRules && strings.Contains(name, ":") })
}

// Key identifies all that an agent and an aggregator must agree on: the destination of remote write, the namespaces, and the
// metrics of their versions.
func Key(destination string, namespaces []string, withRules bool) string {
	sum := sha256.New()
	fmt.Fprintln(sum, destination, slices.Sorted(slices.Values(namespaces)), PodStates.Metrics(withRules), ContainerRules.Metrics(withRules))
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// MarkerLead returns by how many milliseconds the stale markers of a metric precede their minute. The series of a pod's
// workload has no UID, so another sender may continue it in that minute, for a new pod with the same name.
func MarkerLead(metric string) int64 {
	if metric == "namespace_workload_pod:kube_pod_owner:relabel" {
		return 1
	}
	return 0
}

// A Request asks for a [Report]. Its fields are zero unless the aggregator exports.
type Request struct {
	Key string `json:"key,omitempty"`
	// Time is the aggregator's, in Unix seconds. The agent sends no later minute, so it stops when the export does.
	Time int64 `json:"time,omitempty"`
	// Unchanged is the watched time since the last second of the agent's change log, if there has been no change.
	// A quiet node's log is otherwise extended only every few minutes.
	Unchanged period.Set `json:"unchanged,omitempty"`
}

// A Report describes an agent's remote write.
type Report struct {
	// Error is why nothing can be sent, or why the store rejects samples. It is empty until that has lasted for a while.
	Error string `json:"error,omitempty"`
	// BacklogSeconds is the longest history that one of the agent's senders has not sent yet.
	BacklogSeconds int64 `json:"backlogSeconds,omitempty"`
	// Key is the last key that the agent has accepted. It applies to Claims.
	Key    string        `json:"key,omitempty"`
	Claims map[Job]Claim `json:"claims,omitempty"`
}

// A Claim states that the agent sends all minutes of a job from Since on, and has sent them through Sent. Both are full
// minutes in Unix seconds.
type Claim struct {
	Since int64 `json:"since"`
	Sent  int64 `json:"sent"`
}
