package catalog

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// Machines describes the targets without a pod. They may have the metrics of node_exporter, which Rollcall has itself
// for the cluster's nodes.
type Machines interface {
	// MachinesMayHave reports whether any of them may have such a metric. job is empty, or [targets.NodeExporter]
	// to consider only that job.
	MachinesMayHave(job, metric string) bool
}

// machineLabel is a label that no series has. A selector that mentions it does not match machines.
const machineLabel = "__machine__"

// WithoutMachines returns matchers that select only the series of the cluster's nodes. A job cannot, because machines may share it.
func WithoutMachines(ms model.Matchers) model.Matchers { return ms.With(model.Equal(machineLabel, "")) }

// MayMatchMachines reports whether the series of machines can match although [MayBeScraped] is false. machines may be nil.
func MayMatchMachines(ms model.Matchers, machines Machines) bool {
	if machines == nil || MayBeScraped(ms) {
		return false
	}
	if len(ms.Only(machineLabel)) > 0 || RequiresOneOf(ms, targets.JobLabel, isReservedJob) {
		return false
	}
	var job string
	if RequiresOneOf(ms, targets.JobLabel, isOwnJob) {
		job = targets.NodeExporter
	}
	isServed := func(name string) bool { return targets.IsMachineMetric(name) && machines.MachinesMayHave(job, name) }
	return slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		return slices.ContainsFunc(ListedValues(m, model.NameLabel), isServed)
	})
}

// NamesAddresses reports whether matchers list only instances with a port, which no node has.
func NamesAddresses(ms model.Matchers) bool {
	return RequiresOneOf(ms, "instance", func(instance string) bool { return strings.Contains(instance, ":") })
}

// namesMachineJobs reports whether matchers select a metric of node_exporter, and list only jobs other than Rollcall's own.
func namesMachineJobs(ms model.Matchers) bool {
	isOtherJob := func(job string) bool { return job != "" && !isOwnJob(job) }
	return RequiresOneOf(ms, model.NameLabel, targets.IsMachineMetric) && RequiresOneOf(ms, targets.JobLabel, isOtherJob)
}
