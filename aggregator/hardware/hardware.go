package hardware

import "github.com/rollcall-metrics/rollcall/pkg/labelled/summary"

// A Family is a gauge that describes a node's hardware or kernel.
type Family struct {
	Name, Help string
	// Job is the value of the job label. Labels names the others.
	Job    string
	Labels []string
	// Series returns the value for a node, or 0 if it is unknown. The labels alternate names and
	// values, and lack the job.
	Series func(*Node) (value float64, labels []string)
}

// Families returns all families. They must not be modified.
func Families() []*Family { return families }

var families = []*Family{
	machine("machine_cpu_cores", "Cores of the node.", "cpu"),
	machine("machine_memory_bytes", "Memory of the node.", "memory"),
	{
		Name: "node_memory_MemTotal_bytes", Job: summary.NodeExporter, Help: "Memory of the node.", Labels: []string{"node", "instance", summary.ExporterNodeLabel},
		Series: func(n *Node) (float64, []string) { return AmountOf(n.Capacity, "memory"), exporterLabels(n) },
	},
	{
		Name: "node_exporter_build_info", Job: summary.NodeExporter, Help: "1 for each node. Dashboards read the node names from it.", Labels: []string{"node", "instance", summary.ExporterNodeLabel},
		Series: func(n *Node) (float64, []string) { return 1, exporterLabels(n) },
	},
	{
		Name: "node_uname_info", Job: summary.NodeExporter, Help: "1, with the node's name, kernel and architecture.",
		Labels: []string{"node", "instance", summary.ExporterNodeLabel, "nodename", "sysname", "release", "machine"},
		Series: func(n *Node) (float64, []string) {
			if n.Kernel == "" {
				return 0, nil
			}
			return 1, exporterLabels(n, "nodename", n.Name, "sysname", n.System, "release", n.Kernel, "machine", n.Arch)
		},
	},
}

// exporterLabels returns the labels that identify a node in node_exporter's series, followed by more.
func exporterLabels(n *Node, more ...string) []string {
	return append([]string{"node", n.Name, "instance", n.Name, summary.ExporterNodeLabel, n.Name}, more...)
}

// machine returns one of the kubelet's families for a node's capacity.
func machine(name, help, resource string) *Family {
	return &Family{Name: name, Job: "kubelet", Help: help, Labels: []string{"node", "instance", "metrics_path"}, Series: func(n *Node) (float64, []string) {
		return AmountOf(n.Capacity, resource), []string{"metrics_path", "/metrics/cadvisor", "node", n.Name, "instance", n.Name}
	}}
}
