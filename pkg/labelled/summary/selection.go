package summary

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Selection is some series of one family: those of nodes, of volumes, or of pods, containers or both.
type Selection struct {
	Of model.Kinds
	// Query selects the entities. It has no times and no metrics.
	model.Query
}

// Select returns the selections of the series that satisfy the matchers. The node's comes first.
func (f *Family) Select(ms model.Matchers) (found []Selection) {
	var of model.Kinds
	for _, kind := range f.Kinds {
		if f.canMatch(kind, ms) {
			of |= kind
		}
	}
	for _, kinds := range []model.Kinds{of & model.Nodes, of &^ model.Nodes} {
		if kinds != 0 {
			found = append(found, Selection{kinds, f.queryOf(kinds, ms)})
		}
	}
	return found
}

// canMatch reports whether series of a kind can satisfy the matchers, whatever their entities are called.
func (f *Family) canMatch(kind model.Kinds, ms model.Matchers) bool {
	for _, m := range ms {
		l := f.label(kind, m.Name)
		if l.field == "" && !m.Matches(l.constant) {
			return false
		}
		if l.field != "" && m.Type == labels.MatchEqual && m.Value == "" {
			return false
		}
	}
	return true
}

// queryOf translates the matchers of the labels that identify the entities of some kinds.
func (f *Family) queryOf(of model.Kinds, ms model.Matchers) model.Query {
	widest := of // Containers have all labels of pods.
	if of&model.Containers != 0 {
		widest = model.Containers
	}
	var where model.Matchers
	for _, m := range ms {
		if field := f.label(widest, m.Name).field; field != "" {
			where = append(where, model.Renamed(m, field))
		}
	}
	switch of {
	case model.Pods:
		where = append(where, model.Equal(model.ContainerLabel, ""))
	case model.Containers:
		where = append(where, model.Present(model.ContainerLabel))
	}

	// A query can name a pod only with its namespace, and a container only with its pod. It cannot name
	// a claim, because the index locates only pods.
	q := model.Query{Pods: of != model.Nodes, Volumes: of == model.Volumes}
	q.Namespace = where.Required(model.NamespaceLabel)
	if q.Namespace != "" && !q.Volumes {
		q.Pod = where.Required(model.PodLabel)
	}
	if q.Pod != "" {
		q.Container = where.Required(model.ContainerLabel)
	}
	named := map[string]string{model.NamespaceLabel: q.Namespace, model.PodLabel: q.Pod, model.ContainerLabel: q.Container}
	where = slices.DeleteFunc(where, func(m *labels.Matcher) bool { return named[m.Name] != "" && m.Matches(named[m.Name]) })
	q.Where = model.Select(where...)
	return q
}

// Simplify returns matchers for the same series of the family: its name, and those that may exclude any.
func (f *Family) Simplify(ms model.Matchers) model.Matchers {
	simple := model.Matchers{model.Equal(model.NameLabel, f.Name)}
	for _, m := range ms {
		excludes := func(kind model.Kinds) bool {
			l := f.label(kind, m.Name)
			return l.field != "" || !m.Matches(l.constant)
		}
		if slices.ContainsFunc(f.Kinds, excludes) {
			simple = append(simple, m)
		}
	}
	return simple
}

// Matchers returns the matchers with which a [Reader] returns a metric of the selected entities, under any
// of its names. It returns nil if no family has that metric for their kinds.
func (s Selection) Matchers(metric model.Metric) model.Matchers {
	i := slices.IndexFunc(readable, func(f *Family) bool { return f.Metric == metric && s.Of&^f.kinds() == 0 })
	if i < 0 {
		return nil
	}
	ms := model.Matchers{model.Equal(model.NameLabel, readable[i].Name)}
	switch s.Of {
	case model.Nodes:
		ms = append(ms, model.Equal(model.NamespaceLabel, ""))
	case model.Pods:
		ms = append(ms, model.Present(model.PodLabel), model.Equal(model.ContainerLabel, ""))
	case model.Containers:
		ms = append(ms, model.Present(model.ContainerLabel))
	case model.Pods | model.Containers:
		ms = append(ms, model.Present(model.PodLabel))
	}
	for _, named := range [][2]string{{model.NamespaceLabel, s.Namespace}, {PodLabel(s.Of), s.Pod}, {model.ContainerLabel, s.Container}} {
		if named[1] != "" {
			ms = append(ms, model.Equal(named[0], named[1]))
		}
	}
	for _, m := range s.Where.Matchers() {
		if m.Name == model.PodLabel {
			m = model.Renamed(m, PodLabel(s.Of))
		}
		ms = append(ms, m)
	}
	return ms
}

func (f *Family) kinds() (all model.Kinds) {
	for _, kind := range f.Kinds {
		all |= kind
	}
	return all
}
