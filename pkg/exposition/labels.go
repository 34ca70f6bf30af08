package exposition

import (
	"cmp"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// nameLabel is the label that holds the metric name.
const nameLabel = "__name__"

// ClaimLabel is the label that holds the name of a volume's claim.
const ClaimLabel = "persistentvolumeclaim"

// DefaultInterface is the network interface of a pod in nearly every cluster. The kubelet's
// totals are those of this interface.
const DefaultInterface = "eth0"

// A Label is a label of a series.
type Label struct{ Name, Value string }

// Compare orders labels by name.
func (l Label) Compare(o Label) int { return cmp.Compare(l.Name, o.Name) }

// A Style is the kubelet's endpoint whose labels a family has. Its value is the endpoint's path.
type Style string

// The styles of families.
const (
	Kubelet  Style = "/metrics"
	Cadvisor Style = "/metrics/cadvisor"
	Resource Style = "/metrics/resource"
)

// A Target is the node whose series are labelled.
type Target struct {
	Node string
	// KubePrometheus adds the labels that series have when kube-prometheus scrapes the kubelet,
	// and that its rules and dashboards select.
	KubePrometheus bool
}

// AppendLabels appends the labels of an entity in a family of that style, sorted by name. For a
// node, pod is zero. For a volume, it is the claim. Only containers use container.
func (t Target) AppendLabels(all []Label, kind model.Kinds, pod model.PodRef, container string, style Style) []Label {
	first := len(all)
	all = append(t.AppendConstantLabels(all, kind, style), Label{"node", t.Node})
	if t.KubePrometheus {
		all = append(all, Label{"instance", t.Node})
	}
	switch kind {
	case model.Pods:
		all = append(all, Label{"namespace", pod.Namespace}, Label{"pod", pod.Name})
	case model.Containers:
		all = append(all, Label{"namespace", pod.Namespace}, Label{"pod", pod.Name}, Label{"container", container})
	case model.Volumes:
		all = append(all, Label{"namespace", pod.Namespace}, Label{ClaimLabel, pod.Name})
	}
	slices.SortFunc(all[first:], Label.Compare)
	return all
}

// AppendConstantLabels appends the labels that are the same for all entities of a kind, on all nodes.
func (t Target) AppendConstantLabels(all []Label, kind model.Kinds, style Style) []Label {
	if kind == model.Nodes && style == Cadvisor {
		all = append(all, Label{"id", "/"}) // the root cgroup
	}
	if t.KubePrometheus {
		all = append(all, Label{"job", "kubelet"}, Label{"metrics_path", string(style)})
		// Rules select containers with image!="". The kubelet's summary has no images.
		if kind == model.Containers && style == Cadvisor {
			all = append(all, Label{"image", "unknown"})
		}
	}
	return all
}

// AppendStoredLabels appends the labels that a labelled series has outside PromQL, sorted by name and
// without the metric name. They match those of [Target.AppendLabels], so that both kinds of series join.
func (t Target) AppendStoredLabels(all []Label, stored labels.Labels) []Label {
	stored.Range(func(l labels.Label) {
		switch l.Name {
		case nameLabel, "kubernetes_node":
			return
		case "job", "instance", "metrics_path", "image":
			if !t.KubePrometheus {
				return
			}
		}
		all = append(all, Label{l.Name, l.Value})
	})
	return all
}
