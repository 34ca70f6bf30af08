package summary

import (
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// NodeExporter is the job of node_exporter's series.
const NodeExporter = "node-exporter"

// ExporterNodeLabel holds the node name in the series of [NodeExporter], for Lens.
const ExporterNodeLabel = "kubernetes_node"

// ClaimLabel holds the name of a volume's claim. Volumes have no label pod.
const ClaimLabel = exposition.ClaimLabel

// unknownDevice is the device and the type of a node's root filesystem.
const unknownDevice = "unknown"

// NodeLabels returns the labels that hold the node name in the series of a job.
func NodeLabels(job string) []string {
	if job == NodeExporter {
		return []string{model.NodeLabel, "instance", ExporterNodeLabel}
	}
	return []string{model.NodeLabel, "instance"}
}

// ConstantLabels maps each kind of entity that has series to the labels that are the same in all of them.
type ConstantLabels map[model.Kinds]map[string]string

// A Family is the series of one metric under one name. It is immutable.
type Family struct {
	Name, Help string
	Metric     model.Metric
	// Kinds are the kinds of entities that have series, in ascending order.
	Kinds []model.Kinds

	labels map[model.Kinds][]label // sorted by name
}

// A label is a label of the series of one kind. Its value is constant unless field is set.
type label struct {
	name, constant string
	// field is the label of a [model.Selector] that has its value.
	field string
}

// NewFamily returns a family. Only those of [Families] are known to nodes.
func NewFamily(name, help string, metric model.Metric, kinds ConstantLabels) *Family {
	f := &Family{Name: name, Help: help, Metric: metric, Kinds: slices.Sorted(maps.Keys(kinds)), labels: map[model.Kinds][]label{}}
	for kind, constants := range kinds {
		all := append(entityLabels(kind), label{name: model.NameLabel, constant: name})
		for _, name := range NodeLabels(constants["job"]) {
			all = append(all, label{name: name, field: model.NodeLabel})
		}
		for name, value := range constants {
			all = append(all, label{name: name, constant: value})
		}
		slices.SortFunc(all, func(a, b label) int { return strings.Compare(a.name, b.name) })
		f.labels[kind] = all
	}
	return f
}

// entityLabels returns the labels that identify an entity on its node.
func entityLabels(kind model.Kinds) []label {
	namespace := label{name: model.NamespaceLabel, field: model.NamespaceLabel}
	pod := label{name: model.PodLabel, field: model.PodLabel}
	switch kind {
	case model.Pods:
		return []label{namespace, pod}
	case model.Containers:
		return []label{namespace, pod, {name: model.ContainerLabel, field: model.ContainerLabel}}
	case model.Volumes:
		return []label{namespace, {name: ClaimLabel, field: model.PodLabel}}
	}
	return nil
}

// label returns a label of a kind. One that the kind lacks is constant and empty.
func (f *Family) label(kind model.Kinds, name string) label {
	for _, l := range f.labels[kind] {
		if l.name == name {
			return l
		}
	}
	return label{name: name}
}

// LabelNames returns the label names of all kinds, some of them repeatedly.
func (f *Family) LabelNames() (names []string) {
	for _, kind := range f.Kinds {
		for _, l := range f.labels[kind] {
			names = append(names, l.name)
		}
	}
	return names
}

// Labels returns the labels of an entity's series. It overwrites b.
func (f *Family) Labels(b *labels.ScratchBuilder, s *query.Entity) labels.Labels {
	b.Reset()
	for _, l := range f.labels[s.Kind] {
		value := l.constant
		switch l.field {
		case model.NodeLabel:
			value = s.Node
		case model.NamespaceLabel:
			value = s.Namespace
		case model.PodLabel:
			value = s.Pod
		case model.ContainerLabel:
			value = s.Container
		}
		if value != "" {
			b.Add(l.name, value)
		}
	}
	return b.Labels()
}

// Entity returns the entity that some labels of a kind's series name. Other fields of the result are zero.
func Entity(kind model.Kinds, series labels.Labels) query.Entity {
	return query.Entity{
		Kind:      kind,
		Node:      series.Get(model.NodeLabel),
		Namespace: series.Get(model.NamespaceLabel),
		Pod:       series.Get(PodLabel(kind)),
		Container: series.Get(model.ContainerLabel),
	}
}

// PodLabel returns the label that holds the pod name of a [query.Entity].
func PodLabel(kind model.Kinds) string {
	if kind == model.Volumes {
		return ClaimLabel
	}
	return model.PodLabel
}

// KubeletLabels returns the constant labels of a kind of series from one of the kubelet's endpoints.
func KubeletLabels(kind model.Kinds, style exposition.Style) map[string]string {
	constant := map[string]string{}
	for _, l := range (exposition.Target{KubePrometheus: true}).AppendConstantLabels(nil, kind, style) {
		constant[l.Name] = l.Value
	}
	return constant
}
