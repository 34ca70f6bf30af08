package model

import "strings"

// A Description defines a metric and its name in each of Rollcall's protocols.
// To add a metric, append its number in metric.go, describe it in the
// catalogue, and run `make reference`.
type Description struct {
	// Help describes the metric, without a full stop and without the unit.
	Help string
	// Unit is the unit in which the metric is stored.
	Unit Unit
	// Counter reports whether the metric only grows while its entity lives.
	Counter bool
	// Of is the set of entity kinds that have the metric.
	Of Kinds

	// API is the metric's name in /api/v1, which reports it in APIUnit.
	API     string
	APIUnit Unit
	// SQL is the name of the database column, whose values are in Unit. It is
	// empty for the metrics in [Extended].
	SQL string
	// Kubelet holds the metric's name for each entity kind in the kubelet's
	// /metrics/resource or, for volumes, in its /metrics. Cadvisor is the name
	// in /metrics/cadvisor, which all kinds except volumes share. Both are
	// reported in the base unit of Unit. A name is empty if the endpoint lacks
	// the metric.
	Kubelet  KindNames
	Cadvisor string
}

// A Unit is a unit of measurement. Base is the corresponding Prometheus base
// unit, and PerBase is the number of units in one base unit.
type Unit struct {
	Name, Base string
	PerBase    uint64
}

var (
	bytes        = Unit{"bytes", "bytes", 1}
	unixSeconds  = Unit{"Unix seconds", "seconds", 1}
	milliseconds = Unit{"milliseconds", "seconds", 1e3}
	microseconds = Unit{"microseconds", "seconds", 1e6}
	nanoseconds  = Unit{"nanoseconds", "seconds", 1e9}
	millicores   = Unit{"millicores", "cores", 1e3}
	nanocores    = Unit{"nanocores", "cores", 1e9}
	inodes       = Unit{"inodes", "inodes", 1}
	packets      = Unit{"packets", "packets", 1}
)

// Kinds is a set of entity kinds.
type Kinds uint8

// The entity kinds.
const (
	Nodes Kinds = 1 << iota
	Pods
	Containers
	Volumes

	// AllKinds is the set of kinds that run processes. It excludes volumes.
	AllKinds = Nodes | Pods | Containers
)

// String returns the kinds as the documentation lists them: "node, pod" or
// "all".
func (k Kinds) String() string {
	if k == AllKinds {
		return "all"
	}
	var names []string
	for i, name := range []string{"node", "pod", "container", "volume"} {
		if k&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// KindNames holds a name for each entity kind.
type KindNames struct{ Node, Pod, Container, Volume string }

// Of returns the name for one kind.
func (n KindNames) Of(kind Kinds) string {
	switch kind {
	case Nodes:
		return n.Node
	case Pods:
		return n.Pod
	case Containers:
		return n.Container
	case Volumes:
		return n.Volume
	}
	return ""
}

// catalogue describes every metric. cAdvisor's "waiting" is what the kernel calls
// "some", its "stalled" is "full".
var catalogue = [NumMetrics]Description{
	Measured: {
		Help: "when the kubelet took the measurement", Unit: unixSeconds, Counter: true, Of: AllKinds,
		API: "measured", APIUnit: unixSeconds, SQL: "measured_unix_seconds",
	},
	CPU: {
		Help: "CPU in use, over the kubelet's last two samples", Unit: nanocores, Of: AllKinds,
		API: "cpu", APIUnit: millicores, SQL: "cpu_nanocores",
	},
	CPUTotal: {
		Help: "CPU time used since the start", Unit: nanoseconds, Counter: true, Of: AllKinds,
		API: "cpuTotal", APIUnit: nanoseconds, SQL: "cpu_total_nanoseconds",
		Kubelet:  KindNames{Node: "node_cpu_usage_seconds_total", Pod: "pod_cpu_usage_seconds_total", Container: "container_cpu_usage_seconds_total"},
		Cadvisor: "container_cpu_usage_seconds_total",
	},
	WorkingSet: {
		Help: "memory that cannot be reclaimed under pressure, the working set", Unit: bytes, Of: AllKinds,
		API: "memory", APIUnit: bytes, SQL: "memory_bytes",
		Kubelet:  KindNames{Node: "node_memory_working_set_bytes", Pod: "pod_memory_working_set_bytes", Container: "container_memory_working_set_bytes"},
		Cadvisor: "container_memory_working_set_bytes",
	},
	Usage: {
		Help: "all memory in use, page cache included", Unit: bytes, Of: AllKinds,
		API: "memoryUsage", APIUnit: bytes, SQL: "memory_usage_bytes",
		Cadvisor: "container_memory_usage_bytes",
	},
	RSS: {
		Help: "anonymous memory and swap cache", Unit: bytes, Of: AllKinds,
		API: "rss", APIUnit: bytes, SQL: "rss_bytes",
		Cadvisor: "container_memory_rss",
	},
	Swap: {
		Help: "swap in use", Unit: bytes, Of: AllKinds,
		API: "swap", APIUnit: bytes, SQL: "swap_bytes",
		Kubelet:  KindNames{Node: "node_swap_usage_bytes", Pod: "pod_swap_usage_bytes", Container: "container_swap_usage_bytes"},
		Cadvisor: "container_memory_swap",
	},
	NetworkRx: {
		Help: "received over the network", Unit: bytes, Counter: true, Of: Nodes | Pods,
		API: "networkRx", APIUnit: bytes, SQL: "network_rx_bytes",
		Cadvisor: "container_network_receive_bytes_total",
	},
	NetworkTx: {
		Help: "sent over the network", Unit: bytes, Counter: true, Of: Nodes | Pods,
		API: "networkTx", APIUnit: bytes, SQL: "network_tx_bytes",
		Cadvisor: "container_network_transmit_bytes_total",
	},
	RootFS: {
		Help: "storage used: a node's root filesystem, a container's writable layer", Unit: bytes, Of: Nodes | Containers,
		API: "rootfs", APIUnit: bytes, SQL: "rootfs_bytes",
		Cadvisor: "container_fs_usage_bytes",
	},
	Logs: {
		Help: "storage used by logs", Unit: bytes, Of: Containers,
		API: "logs", APIUnit: bytes, SQL: "logs_bytes",
		Kubelet: KindNames{Container: "kubelet_container_log_filesystem_used_bytes"}, // in its /metrics
	},
	Ephemeral: {
		Help: "ephemeral storage used: writable layers, logs and emptyDir volumes", Unit: bytes, Of: Pods,
		API: "ephemeral", APIUnit: bytes, SQL: "ephemeral_bytes",
		Kubelet: KindNames{Pod: "pod_ephemeral_storage_usage_bytes"}, // Rollcall's own name: the kubelet reports it only in the Summary API
	},
	PSICPUSome: {
		Help: "time in which some tasks waited for a CPU", Unit: microseconds, Counter: true, Of: AllKinds,
		API: "psiCpuSome", APIUnit: microseconds, SQL: "psi_cpu_some_microseconds",
		Cadvisor: "container_pressure_cpu_waiting_seconds_total",
	},
	PSICPUFull: {
		Help: "time in which all tasks waited for a CPU", Unit: microseconds, Counter: true, Of: AllKinds,
		API: "psiCpuFull", APIUnit: microseconds, SQL: "psi_cpu_full_microseconds",
		Cadvisor: "container_pressure_cpu_stalled_seconds_total",
	},
	PSIMemorySome: {
		Help: "time in which some tasks waited for memory", Unit: microseconds, Counter: true, Of: AllKinds,
		API: "psiMemorySome", APIUnit: microseconds, SQL: "psi_memory_some_microseconds",
		Cadvisor: "container_pressure_memory_waiting_seconds_total",
	},
	PSIMemoryFull: {
		Help: "time in which all tasks waited for memory", Unit: microseconds, Counter: true, Of: AllKinds,
		API: "psiMemoryFull", APIUnit: microseconds, SQL: "psi_memory_full_microseconds",
		Cadvisor: "container_pressure_memory_stalled_seconds_total",
	},
	PSIIOSome: {
		Help: "time in which some tasks waited for input or output", Unit: microseconds, Counter: true, Of: AllKinds,
		API: "psiIoSome", APIUnit: microseconds, SQL: "psi_io_some_microseconds",
		Cadvisor: "container_pressure_io_waiting_seconds_total",
	},
	PSIIOFull: {
		Help: "time in which all tasks waited for input or output", Unit: microseconds, Counter: true, Of: AllKinds,
		API: "psiIoFull", APIUnit: microseconds, SQL: "psi_io_full_microseconds",
		Cadvisor: "container_pressure_io_stalled_seconds_total",
	},
	CPUWindow: {
		Help: "length of the interval over which CPU was measured, which ends at `measured`; only with `latest=true`", Unit: milliseconds, Of: AllKinds,
		API: "cpuWindow", APIUnit: milliseconds, SQL: "cpu_window_milliseconds",
	},
	CPUMean: {
		Help: "rate of `cpuTotal` over `cpuWindow`, if it differs from `cpu`; only with `latest=true`", Unit: nanocores, Of: AllKinds,
		API: "cpuMean", APIUnit: nanocores, SQL: "cpu_mean_nanocores",
	},
	NetworkRxErrors: {
		Help: "received over the network with errors", Unit: packets, Counter: true, Of: Nodes | Pods,
		API: "networkRxErrors", APIUnit: packets,
		Cadvisor: "container_network_receive_errors_total",
	},
	NetworkTxErrors: {
		Help: "not sent over the network, because of errors", Unit: packets, Counter: true, Of: Nodes | Pods,
		API: "networkTxErrors", APIUnit: packets,
		Cadvisor: "container_network_transmit_errors_total",
	},
	FSCapacity: {
		Help: "size of the filesystem", Unit: bytes, Of: Nodes | Volumes,
		API: "rootfsCapacity", APIUnit: bytes,
		Kubelet:  KindNames{Volume: "kubelet_volume_stats_capacity_bytes"},
		Cadvisor: "container_fs_limit_bytes",
	},
	FSAvailable: {
		Help: "space available in the filesystem", Unit: bytes, Of: Nodes | Volumes,
		API: "rootfsAvailable", APIUnit: bytes,
		Kubelet: KindNames{Volume: "kubelet_volume_stats_available_bytes"},
	},
	FSUsed: {
		Help: "space used in the volume", Unit: bytes, Of: Volumes,
		API: "volumeUsed", APIUnit: bytes,
		Kubelet: KindNames{Volume: "kubelet_volume_stats_used_bytes"},
	},
	FSInodes: {
		Help: "inodes of the filesystem", Unit: inodes, Of: Nodes | Volumes,
		API: "rootfsInodes", APIUnit: inodes,
		Kubelet: KindNames{Volume: "kubelet_volume_stats_inodes"},
	},
	FSInodesFree: {
		Help: "free inodes of the filesystem", Unit: inodes, Of: Nodes | Volumes,
		API: "rootfsInodesFree", APIUnit: inodes,
		Kubelet: KindNames{Volume: "kubelet_volume_stats_inodes_free"},
	},
	FSInodesUsed: {
		Help: "used inodes of the volume", Unit: inodes, Of: Volumes,
		API: "volumeInodesUsed", APIUnit: inodes,
		Kubelet: KindNames{Volume: "kubelet_volume_stats_inodes_used"},
	},
	ImageFS: {
		Help: "storage used by images", Unit: bytes, Of: Nodes,
		API: "imagefs", APIUnit: bytes,
	},
	ImageFSCapacity: {
		Help: "size of the filesystem that has the images", Unit: bytes, Of: Nodes,
		API: "imagefsCapacity", APIUnit: bytes,
	},
	ImageFSAvailable: {
		Help: "space available in the filesystem that has the images", Unit: bytes, Of: Nodes,
		API: "imagefsAvailable", APIUnit: bytes,
	},
}

// Describe returns the metric's description. The caller must not modify it.
func (m Metric) Describe() *Description { return &catalogue[m] }
