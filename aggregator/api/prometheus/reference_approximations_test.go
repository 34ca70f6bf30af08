package prometheus

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

const approximationsIntro = `
## Approximations

These metrics are approximated from the kubelet's summary and the Node object, for each node and period in which their
source was off. That includes nodes without an agent. There is no warning.
A source that is on but fails is not replaced. If its series are lost, the approximation comes with a warning.

`

const otherApproximations = "\nIf a query spans the time at which a source was switched on or off, it shifts an approximated counter to meet the\n" +
	"measured values, so that a rate has no spike. Federation cannot do that.\n\n" +
	"Other approximations do not depend on a source:\n\n" +
	"- If Pods or Nodes are not watched, `kube_node_info`, `kube_pod_info`, `kube_pod_start_time`, `kube_pod_status_phase` and\n" +
	"  `kube_pod_status_scheduled` describe those that currently have samples, back to their start.\n" +
	"- If ReplicaSets or Jobs are not watched, `kube_replicaset_owner` and `kube_job_owner` describe those that have pods.\n"

// approximationHelp describes the approximated metrics, by the prefix of their names.
var approximationHelp = []struct{ prefix, help string }{
	{"node_cpu_seconds_total", "The node's usage, divided equally among its cores, as mode `user`. Mode `idle` is the rest of the uptime, and there are no others."},
	{"node_memory_MemTotal_bytes", "The Node's capacity at that time."},
	{"node_memory_MemAvailable_bytes", "The total memory minus the working set."},
	{"node_memory_MemFree_bytes", "The total memory minus the usage."},
	{"node_memory_Cached_bytes", "The usage outside the working set."},
	{"node_memory_Buffers_bytes", "Always 0."},
	{"node_boot_time_seconds", "The start time that the kubelet reports."},
	{"node_time_seconds", "The time of the kubelet's measurement."},
	{"node_network_", "Only the default interface, as `device=\"eth0\"`."},
	{"node_filesystem_", "Only the kubelet's file system, as `mountpoint=\"/\"` and `device=\"unknown\"`. It is never read-only."},
	{"container_memory_cache", "The usage minus the anonymous memory."},
	{"kubelet_running_", "The number of those that have samples."},
}

// approximationSection returns the section of the reference about the metrics that queries approximate.
func approximationSection(t *testing.T) string {
	t.Helper()
	anyName := model.Matchers{labels.MustNewMatcher(labels.MatchRegexp, model.NameLabel, ".+")}
	remaining := selector.Resolver{}.Resolve(t.Context(), anyName).Approximated
	table := golden.Header("source", "metrics", "approximation")
	for _, row := range approximationHelp {
		matches := func(name string) bool { return strings.HasPrefix(name, row.prefix) }
		names := slices.DeleteFunc(slices.Clone(remaining), func(name string) bool { return !matches(name) })
		if len(names) == 0 {
			t.Fatalf("no approximated metric begins with %s", row.prefix)
		}
		remaining = slices.DeleteFunc(remaining, matches)
		source := labelled.FamilyOf(names[0]).Source
		table += golden.Row(golden.Code(string(source)), golden.Code(names...), row.help)
	}
	if len(remaining) > 0 {
		t.Errorf("approximationHelp lacks %q", remaining)
	}
	return approximationsIntro + table + otherApproximations
}
