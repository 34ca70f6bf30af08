package exposition

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Family is a metric under one of its names in Prometheus.
type Family struct {
	Name   string
	Metric model.Metric
	// Of are the kinds of entities that have series in it.
	Of model.Kinds
	// Cadvisor reports that nodes are told from pods and containers by labels, and
	// not by the name.
	Cadvisor bool
}

// Families returns all that the catalogue has, by name. Where the kubelet has one name in
// both its endpoints, it is that of /metrics/resource: of containers only, so that their
// sum is not twice what is used.
func Families() []Family {
	var all []Family
	for m := range model.NumMetrics {
		d := m.Describe()
		for _, kind := range []model.Kinds{model.Nodes, model.Pods, model.Containers, model.Volumes} {
			if name := d.Kubelet.Of(kind); name != "" {
				all = append(all, Family{Name: name, Metric: m, Of: kind})
			}
		}
		if d.Cadvisor != "" && d.Cadvisor != d.Kubelet.Container {
			all = append(all, Family{Name: d.Cadvisor, Metric: m, Of: d.Of & model.AllKinds, Cadvisor: true})
		}
	}
	slices.SortFunc(all, func(a, b Family) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Help is the family's line of help.
func (f *Family) Help() string {
	d := f.Metric.Describe()
	return strings.ToUpper(d.Help[:1]) + d.Help[1:] + " (" + d.Unit.Base + ")."
}

// StartTime is the family that has when containers started. That is no metric of
// pkg/model but a property of each sample.
const (
	StartTime     = "container_start_time_seconds"
	StartTimeHelp = "When the container started, in Unix time (seconds)."
)

// A Label is a label of a series.
type Label struct{ Name, Value string }

// AppendLabels appends those of an entity of that kind, by name. The pod is the
// zero one for nodes, and the claim for volumes; only containers have a name. In families of
// cAdvisor, a node is the cgroup above all others.
func AppendLabels(all []Label, node string, kind model.Kinds, pod model.PodRef, container string, cadvisor bool) []Label {
	switch {
	case kind == model.Nodes && cadvisor:
		return append(all, Label{"id", "/"}, Label{"node", node})
	case kind == model.Nodes:
		return append(all, Label{"node", node})
	case kind == model.Volumes:
		return append(all, Label{"namespace", pod.Namespace}, Label{"node", node}, Label{"persistentvolumeclaim", pod.Name})
	}
	if container != "" {
		all = append(all, Label{"container", container})
	}
	return append(all, Label{"namespace", pod.Namespace}, Label{"node", node}, Label{"pod", pod.Name})
}
