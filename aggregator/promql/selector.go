package promql

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A selection is the matching series of one family: those of nodes, of volumes, or of pods,
// containers or both.
type selection struct {
	family *family
	of     model.Kinds
	model.Query
	matchers []*labels.Matcher
}

// claimLabel holds the name of a volume's claim. Volumes have no label pod.
const claimLabel = exposition.ClaimLabel

// isNode reports whether a label holds the node name.
func isNode(label string) bool { return slices.Contains(nodeLabels, label) }

// nodeLabels hold the node name. Only node_exporter's series have the last one, which Lens uses.
var nodeLabels = []string{"node", "instance", kubestate.ExporterNode}

// nodeLabelsOf returns the node labels of series with these constant labels.
func nodeLabelsOf(constant map[string]string) []string {
	if constant["job"] == kubestate.NodeExporter {
		return nodeLabels
	}
	return nodeLabels[:2]
}

// selections returns the selections that satisfy the matchers. The result is incomplete if ctx has
// ended.
func selections(ctx context.Context, ms []*labels.Matcher) []selection {
	var found []selection
	compiled := map[condition]model.Matcher{}
	for i := range families {
		f := &families[i]
		if ctx.Err() != nil || !matches(ms, nameLabel, f.name) {
			continue
		}
		of := model.Kinds(0)
		for kind, constant := range f.kinds {
			if f.kindMatches(ms, kind, constant) {
				of |= kind
			}
		}
		for _, kinds := range []model.Kinds{of & model.Nodes, of &^ model.Nodes} {
			if kinds != 0 {
				found = append(found, selection{f, kinds, queryOf(ms, kinds, nodeLabelsOf(f.kinds[kinds]), compiled), ms})
			}
		}
	}
	return found
}

// matches reports whether a label's value meets all conditions on it.
func matches(ms []*labels.Matcher, name, value string) bool {
	for _, m := range ms {
		if m.Name == name && !m.Matches(value) {
			return false
		}
	}
	return true
}

// kindMatches reports whether series of a kind can satisfy the matchers. It checks only labels that
// are constant, or that the kind lacks.
func (f *family) kindMatches(ms []*labels.Matcher, kind model.Kinds, constant map[string]string) bool {
	for _, m := range ms {
		switch {
		case m.Name == nameLabel, slices.Contains(nodeLabelsOf(constant), m.Name):
		case kind != model.Nodes && m.Name == "namespace":
		case kind&(model.Pods|model.Containers) != 0 && m.Name == "pod":
		case kind == model.Containers && m.Name == "container":
		case kind == model.Volumes && m.Name == claimLabel:
		case f.isPerCore() && m.Name == coreLabel:
		case !m.Matches(constant[m.Name]):
			return false
		}
	}
	return true
}

// A condition is a matcher that is not compiled.
type condition struct {
	label     model.Label
	op, value string
}

// queryOf translates the matchers that nodes can evaluate to a query for series of these kinds,
// which have the given node labels. Families share the matchers in compiled, because a regular
// expression can be large.
func queryOf(ms []*labels.Matcher, of model.Kinds, nodeLabels []string, compiled map[condition]model.Matcher) model.Query {
	q := model.Query{Pods: of != model.Nodes, Volumes: of == model.Volumes}
	var where []model.Matcher
	add := func(label model.Label, op, value string) {
		m, ok := compiled[condition{label, op, value}]
		if !ok {
			var err error
			if m, err = model.NewMatcher(label, op, value); err != nil { // Prometheus has validated it.
				panic(err)
			}
			compiled[condition{label, op, value}] = m
		}
		where = append(where, m)
	}
	equal := map[string]string{}
	for _, m := range ms {
		switch {
		case slices.Contains(nodeLabels, m.Name):
			add(model.NodeLabel, m.Type.String(), m.Value)
		case of == model.Nodes:
		case of == model.Volumes && m.Name == claimLabel:
			// A claim cannot be the query's Pod, because the index locates only pods.
			add(model.PodLabel, m.Type.String(), m.Value)
		case of == model.Volumes && m.Name != "namespace":
		case m.Name == "namespace" || m.Name == "pod" || m.Name == "container":
			if m.Type == labels.MatchEqual && m.Value != "" && equal[m.Name] == "" {
				equal[m.Name] = m.Value
				continue
			}
			add(model.Label(m.Name), m.Type.String(), m.Value)
		}
	}
	switch of {
	case model.Pods:
		add(model.ContainerLabel, "=", "")
	case model.Containers:
		if equal["container"] == "" {
			add(model.ContainerLabel, "!=", "")
		}
	}
	// A query can name a pod only with its namespace, and a container only with its pod.
	q.Namespace = equal["namespace"]
	if q.Namespace != "" {
		q.Pod = equal["pod"]
	} else if equal["pod"] != "" {
		add(model.PodLabel, "=", equal["pod"])
	}
	if q.Pod != "" {
		q.Container = equal["container"]
	} else if equal["container"] != "" {
		add(model.ContainerLabel, "=", equal["container"])
	}
	q.Where = model.Select(where...)
	return q
}

// labelsOf returns the labels of a series of the family.
func (f *family) labelsOf(b *labels.ScratchBuilder, s *query.Series) labels.Labels {
	b.Reset()
	b.Add(nameLabel, f.name)
	for name, value := range f.kinds[s.Kind] {
		b.Add(name, value)
	}
	for _, name := range nodeLabelsOf(f.kinds[s.Kind]) {
		b.Add(name, s.Node)
	}
	for _, name := range []string{"namespace", "pod", "container", claimLabel} {
		if v := valueOf(s, name); v != "" {
			b.Add(name, v)
		}
	}
	b.Sort()
	return b.Labels()
}

// valueOf returns the value of one of the entityLabels.
func valueOf(s *query.Series, name string) string {
	switch name {
	case "namespace":
		return s.Namespace
	case "pod", claimLabel:
		if name != podLabel(s.Kind) {
			return ""
		}
		return s.Pod
	case "container":
		return s.Container
	}
	return s.Node
}
