package delivery

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// exporters has the times at which targets of node_exporter and kube-state-metrics were last reported.
type exporters struct {
	// anyJob counts any trusted target with the metrics of its collectors. onNodes counts the pods with its usual job.
	anyJob, onNodes time.Time
	// ofStates counts any trusted target with the metrics of kube-state-metrics.
	ofStates time.Time
}

// add records a target. metrics is nil if they were not fetched.
func (e *exporters) add(of targets.Catalog, metrics []targets.Metric) {
	if !of.Trusted {
		return
	}
	if slices.ContainsFunc(metrics, func(m targets.Metric) bool { return kubemetrics.IsOmitted(m.Name) }) {
		e.ofStates = time.Now()
	}
	hasJob := of.Job == targets.NodeExporter
	isOfCollector := func(m targets.Metric) bool { return targets.IsCollectorMetric(m.Name) }
	if hasJob || slices.ContainsFunc(metrics, isOfCollector) {
		e.anyJob = time.Now()
	}
	// A monitor may drop the label pod. Agents keep these metrics only for targets without a pod.
	isOfMachine := func(m targets.Metric) bool {
		return m.Name == "node_scrape_collector_success" || m.Name == "node_load1"
	}
	isPod := of.Workload != "" || (len(metrics) > 0 && !slices.ContainsFunc(metrics, isOfMachine))
	if hasJob && isPod {
		e.onNodes = time.Now()
	}
}

// HasExporter reports whether a trusted target has been a node_exporter, with any job.
func (c *Catalog) HasExporter() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return time.Since(c.exporters.anyJob) < keepFor
}

// HasExporterOnNodes reports whether a pod has had the job [targets.NodeExporter].
func (c *Catalog) HasExporterOnNodes() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return time.Since(c.exporters.onNodes) < keepFor
}

// HasStateMetrics reports whether a trusted target has been a kube-state-metrics with families that Rollcall lacks.
func (c *Catalog) HasStateMetrics() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return time.Since(c.exporters.ofStates) < keepFor
}
