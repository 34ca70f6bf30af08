package kubestate

import (
	"strings"
)

// nodeLabels returns the labels that identify a node, followed by more.
func nodeLabels(n *Node, more ...string) []string {
	return append([]string{"node", n.Name}, more...)
}

// exporterLabels is like nodeLabels for the series of node_exporter.
func exporterLabels(n *Node, more ...string) []string {
	return append([]string{"node", n.Name, "instance", n.Name, ExporterNode, n.Name}, more...)
}

var nodeFamilies = []Family{
	{
		Name: "kube_node_info", Job: StateMetrics, Help: "1 for each node.",
		Labels: []string{"kernel_version", "os_image", "container_runtime_version", "kubelet_version", "internal_ip"},
		ofNode: func(n *Node, add add) {
			add(1, nodeLabels(n, "kernel_version", n.Kernel, "os_image", n.OS, "container_runtime_version", n.Runtime,
				"kubelet_version", n.Kubelet, "internal_ip", n.Address)...)
		},
	},
	{
		Name: "kube_node_labels", Job: StateMetrics, Help: "1, with the node's labels.",
		ofNode: func(n *Node, add add) {
			if n.Labels != nil {
				add(1, labelsOf(n.Labels, nodeLabels(n)...)...)
			}
		},
	},
	{
		Name: "kube_node_role", Job: StateMetrics, Help: "1 for each role of the node.", Labels: []string{"role"},
		ofNode: func(n *Node, add add) {
			if n.Labels == nil {
				return
			}
			for key := range n.Labels {
				if role, ok := strings.CutPrefix(key, "node-role.kubernetes.io/"); ok {
					add(1, nodeLabels(n, "role", role)...)
				}
			}
		},
	},
	{
		Name: "kube_node_spec_unschedulable", Job: StateMetrics, Help: "1 if the node is unschedulable.",
		ofNode: func(n *Node, add add) {
			if len(n.Conditions) > 0 {
				add(number(n.Unschedulable), nodeLabels(n)...)
			}
		},
	},
	{
		Name: "kube_node_status_condition", Job: StateMetrics, Help: "1 for the status that the condition has, 0 for the others.", Labels: []string{"condition", "status"},
		ofNode: func(n *Node, add add) {
			for _, c := range n.Conditions {
				for _, status := range []string{"True", "False", "Unknown"} {
					add(number(status == c.Status), nodeLabels(n, "condition", c.Type, "status", strings.ToLower(status))...).Since = c.Since
				}
			}
		},
	},
	nodeAmounts("capacity", "Capacity of the node for a resource.", func(n *Node) []Amount { return n.Capacity }),
	nodeAmounts("allocatable", "Amount of a resource that the node offers to pods.", func(n *Node) []Amount { return n.Allocatable }),
	machine("machine_cpu_cores", "Cores of the node.", "cpu"),
	machine("machine_memory_bytes", "Memory of the node.", "memory"),
	{
		Name: "node_memory_MemTotal_bytes", Job: NodeExporter, Help: "Memory of the node.", Labels: []string{"instance", ExporterNode},
		ofNode: func(n *Node, add add) {
			if v := AmountOf(n.Capacity, "memory"); v > 0 {
				add(v, exporterLabels(n)...)
			}
		},
	},
	{
		Name: "node_exporter_build_info", Job: NodeExporter, Help: "1 for each node. Dashboards read the node names from it.", Labels: []string{"instance", ExporterNode},
		ofNode: func(n *Node, add add) { add(1, exporterLabels(n)...) },
	},
	{
		Name: "node_uname_info", Job: NodeExporter, Help: "1, with the node's name, kernel and architecture.", Labels: []string{"instance", ExporterNode, "nodename", "sysname", "release", "machine"},
		ofNode: func(n *Node, add add) {
			if n.Kernel != "" {
				add(1, exporterLabels(n, "nodename", n.Name, "sysname", n.System, "release", n.Kernel, "machine", n.Arch)...)
			}
		},
	},
}

// nodeAmounts returns a family with a series for each resource of a node.
func nodeAmounts(name, help string, of func(*Node) []Amount) Family {
	return Family{Name: "kube_node_status_" + name, Job: StateMetrics, Help: help, Labels: []string{"resource", "unit"}, ofNode: func(n *Node, add add) {
		for _, a := range of(n) {
			resource, unit := unitOf(a.Resource)
			add(a.Value, nodeLabels(n, "resource", resource, "unit", unit)...)
		}
	}}
}

// machine returns one of the kubelet's families for a node's capacity.
func machine(name, help, resource string) Family {
	return Family{Name: name, Job: "kubelet", Help: help, Labels: []string{"instance", "metrics_path"}, ofNode: func(n *Node, add add) {
		if v := AmountOf(n.Capacity, resource); v > 0 {
			add(v, "metrics_path", "/metrics/cadvisor", "node", n.Name, "instance", n.Name)
		}
	}}
}
