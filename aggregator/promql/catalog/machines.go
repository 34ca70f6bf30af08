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
	// MachinesMayHave reports whether any of them may have such a metric.
	MachinesMayHave(metric string) bool
}

// MayMatchMachines reports whether the series of machines can match although [MayBeScraped] is false. machines may be nil.
func MayMatchMachines(ms model.Matchers, machines Machines) bool {
	if machines == nil || MayBeScraped(ms) {
		return false
	}
	if RequiresOneOf(ms, targets.JobLabel, isOwnJob) {
		return false
	}
	isServed := func(name string) bool { return targets.IsMachineMetric(name) && machines.MachinesMayHave(name) }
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
