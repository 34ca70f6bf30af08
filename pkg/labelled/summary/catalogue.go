package summary

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

var (
	catalogue = slices.Concat(kubeletFamilies(), exporterFamilies())
	// measured is not a metric in PromQL. Listings read it for the families that the aggregator derives.
	measured = NewFamily("rollcall:measured", "", model.Measured, ConstantLabels{model.Nodes: nil, model.Pods: nil, model.Containers: nil})
	readable = append(slices.Clip(catalogue), measured)
)

// Families returns the families of PromQL that nodes can read. The caller must not modify the slice.
func Families() []*Family { return catalogue }

// FamilyOf returns the family that a [Reader] serves under a name, or nil.
func FamilyOf(name string) *Family {
	for _, f := range readable {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// kubeletFamilies returns the families with the names of the kubelet's endpoints.
func kubeletFamilies() (all []*Family) {
	for _, f := range exposition.PromQL.Families() {
		kinds := ConstantLabels{}
		for _, kind := range []model.Kinds{model.Nodes, model.Pods, model.Containers, model.Volumes} {
			if f.Of&kind == 0 {
				continue
			}
			kinds[kind] = KubeletLabels(kind, f.Style)
			if f.Interface != "" {
				kinds[kind]["interface"] = f.Interface
			}
		}
		all = append(all, NewFamily(f.Name, f.Help, f.Metric, kinds))
	}
	return all
}

// exporterFamilies returns the families with the names of node_exporter.
func exporterFamilies() []*Family {
	nic := ConstantLabels{model.Nodes: {"job": NodeExporter, "device": exposition.DefaultInterface}}
	// Dashboards ignore filesystems without a device or type.
	root := ConstantLabels{model.Nodes: {"job": NodeExporter, "device": unknownDevice, "fstype": unknownDevice, "mountpoint": "/"}}
	return []*Family{
		NewFamily("node_network_receive_bytes_total", "Received over the network.", model.NetworkRx, nic),
		NewFamily("node_network_transmit_bytes_total", "Sent over the network.", model.NetworkTx, nic),
		NewFamily("node_network_receive_errs_total", "Received over the network with errors.", model.NetworkRxErrors, nic),
		NewFamily("node_network_transmit_errs_total", "Not sent over the network, because of errors.", model.NetworkTxErrors, nic),
		NewFamily("node_filesystem_size_bytes", "Size of the root filesystem.", model.FSCapacity, root),
		NewFamily("node_filesystem_avail_bytes", "Space available in the root filesystem.", model.FSAvailable, root),
		NewFamily("node_filesystem_files", "Inodes of the root filesystem.", model.FSInodes, root),
		NewFamily("node_filesystem_files_free", "Free inodes of the root filesystem.", model.FSInodesFree, root),
	}
}
