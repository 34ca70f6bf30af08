package promql

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	kubeseries "github.com/rollcall-metrics/rollcall/pkg/state/series"
)

// A family is all series of one name.
type family struct {
	name, help string
	metric     model.Metric
	// kinds maps each kind of entity that has series to its constant labels.
	kinds map[model.Kinds]map[string]string
	// derived computes the values from those of the metric. If it is nil, they are the same.
	derived *derivation
}

// unknownDevice is the device and the type of a node's root filesystem.
const unknownDevice = "unknown"

// nameLabel is the label that holds the metric name.
const nameLabel = "__name__"

// families lists all metric families, sorted by name.
var families = listFamilies()

// kubeletLabels returns the constant labels of a kind of series from one of the kubelet's endpoints.
func kubeletLabels(kind model.Kinds, style exposition.Style) map[string]string {
	constant := map[string]string{}
	for _, l := range (exposition.Target{KubePrometheus: true}).AppendConstantLabels(nil, kind, style) {
		constant[l.Name] = l.Value
	}
	return constant
}

// listFamilies returns the families of package exposition, and those that only PromQL has.
func listFamilies() []family {
	type kinds = map[model.Kinds]map[string]string
	var all []family
	// Alerts select the first of these endpoints, and dashboards the second.
	for _, style := range []exposition.Style{exposition.Kubelet, exposition.Cadvisor} {
		all = append(all, family{
			name: upName, help: "1 while the node has samples, and 0 while it is expected to have them but has none.", metric: model.Measured,
			kinds: kinds{model.Nodes: {"job": "kubelet", "metrics_path": string(style)}},
		})
	}
	for _, f := range exposition.PromQL.Families() {
		of := kinds{}
		for _, kind := range []model.Kinds{model.Nodes, model.Pods, model.Containers, model.Volumes} {
			if f.Of&kind == 0 {
				continue
			}
			if of[kind] = kubeletLabels(kind, f.Style); f.Interface != "" {
				of[kind]["interface"] = f.Interface
			}
		}
		all = append(all, family{name: f.Name, help: f.Help, metric: f.Metric, kinds: of})
	}
	nic := map[string]string{"job": "node-exporter", "device": exposition.DefaultInterface}
	// Dashboards ignore filesystems without a device or type.
	root := map[string]string{"job": "node-exporter", "device": unknownDevice, "fstype": unknownDevice, "mountpoint": "/"}
	for _, f := range []struct {
		name, help string
		metric     model.Metric
		labels     map[string]string
	}{
		{"node_network_receive_bytes_total", "Received over the network.", model.NetworkRx, nic},
		{"node_network_transmit_bytes_total", "Sent over the network.", model.NetworkTx, nic},
		{"node_network_receive_errs_total", "Received over the network with errors.", model.NetworkRxErrors, nic},
		{"node_network_transmit_errs_total", "Not sent over the network, because of errors.", model.NetworkTxErrors, nic},
		{"node_filesystem_size_bytes", "Size of the root filesystem.", model.FSCapacity, root},
		{"node_filesystem_avail_bytes", "Space available in the root filesystem.", model.FSAvailable, root},
		{"node_filesystem_files", "Inodes of the root filesystem.", model.FSInodes, root},
		{"node_filesystem_files_free", "Free inodes of the root filesystem.", model.FSInodesFree, root},
	} {
		all = append(all, family{name: f.name, help: f.help, metric: f.metric, kinds: kinds{model.Nodes: f.labels}})
	}
	all = append(all, derivedFamilies()...)
	slices.SortStableFunc(all, func(a, b family) int { return strings.Compare(a.name, b.name) })
	return all
}

// metricType returns the family's Prometheus type. The names of counters end in _total.
func (f *family) metricType() string {
	if strings.HasSuffix(f.name, "_total") {
		return "counter"
	}
	return "gauge"
}

// A Description is the metadata of a metric, as in Prometheus' /api/v1/metadata.
type Description struct {
	Type string `json:"type"`
	Help string `json:"help"`
	Unit string `json:"unit"`
	// Family is the name of a collected metric's family. It lacks the suffix of a histogram's metrics.
	Family string `json:"-"`
}

// Metadata returns the descriptions of all metrics by name.
func Metadata() map[string]Description {
	all := map[string]Description{}
	for i := range families {
		f := &families[i]
		all[f.name] = Description{Type: f.metricType(), Help: f.help}
	}
	for i := range rules {
		all[rules[i].name] = Description{Type: "gauge", Help: rules[i].help}
	}
	for _, f := range kubestate.Families() {
		all[f.Name] = Description{Type: "gauge", Help: f.Help}
	}
	for _, f := range kubeseries.Families() {
		d := Description{Type: "gauge", Help: f.Help}
		if f.Counter {
			d.Type = "counter"
		}
		all[f.Name] = d
	}
	for _, f := range labelled.Families() { // last, because imitations have the same names
		for _, name := range f.Metrics() {
			all[name] = Description{Type: string(f.Type), Help: f.Help, Family: f.Name}
		}
	}
	return all
}
