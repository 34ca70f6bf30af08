package eval

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Scope is the set of series that an operation may read. The zero Scope is empty.
type Scope struct {
	// AllNamespaces allows every series that has a namespace. Otherwise Namespaces, which is sorted,
	// lists those that are allowed.
	AllNamespaces bool     `json:"allNamespaces,omitempty"`
	Namespaces    []string `json:"namespaces,omitempty"`
	// Nodes allows the series without a namespace.
	Nodes bool `json:"nodes,omitempty"`
}

// Has reports whether the scope has the series of a namespace, which may be empty.
func (s *Scope) Has(namespace string) bool {
	if namespace == "" {
		return s.Nodes
	}
	_, listed := slices.BinarySearch(s.Namespaces, namespace)
	return s.AllNamespaces || listed
}

// listed returns the values that the label namespace may have, unless AllNamespaces is set.
func (s *Scope) listed() []string {
	if s.Nodes {
		return append([]string{""}, s.Namespaces...)
	}
	return s.Namespaces
}

// A Selection identifies the series of an operation, whatever its time. It is a hash, because conditions can be long.
type Selection [sha256.Size]byte

// Selection returns that of the operation's matchers and scope.
func (o *Operation) Selection() Selection {
	text := fmt.Appendln(nil, o.Scope)
	for _, m := range o.Matchers {
		text = append(text, m.String()...)
	}
	return sha256.Sum256(text)
}

// Subjects describes the series that an operation may select, and so the rights that it needs.
type Subjects struct {
	// Pods is set if any of them has a namespace, and Nodes if any has none.
	Pods, Nodes bool
	// Sources are their sources. It is empty for the summary.
	Sources []labelled.Source
	// OfKubelet is set if any is the kubelet's. Those lack the label [summary.ExporterNodeLabel].
	OfKubelet bool
}

// Subjects returns what the operation may select. The result is zero if no series can match.
func (o *Operation) Subjects() (s Subjects) {
	if o.Scraped {
		return Subjects{Pods: true, Nodes: o.Matchers.Match(model.NamespaceLabel, ""), Sources: []labelled.Source{labelled.Scrape}}
	}
	if f := o.family(); f != nil {
		for _, selected := range f.Select(o.Matchers) {
			s.Pods = s.Pods || selected.Pods
			s.Nodes = s.Nodes || !selected.Pods
		}
		s.OfKubelet = !slices.Contains(f.LabelNames(), summary.ExporterNodeLabel)
	}
	if o.Summary {
		return s
	}
	for _, f := range labelled.Families() {
		if !slices.ContainsFunc(f.Metrics(), func(name string) bool { return o.Matchers.Match(model.NameLabel, name) }) {
			continue
		}
		if !slices.Contains(s.Sources, f.Source) {
			s.Sources = append(s.Sources, f.Source)
		}
		s.Pods = s.Pods || slices.Contains(f.Labels, model.NamespaceLabel)
		s.OfKubelet = s.OfKubelet || f.Source == labelled.Cadvisor || f.Source == labelled.Kubelet
	}
	podless := o.Matchers.Only(model.NamespaceLabel, model.PodLabel, model.ContainerLabel).MatchSeries(labels.EmptyLabels())
	s.Nodes = len(s.Sources) > 0 && (!s.Pods || podless)
	return s
}

// NodeMatchers returns the conditions on the node's name, as matchers of the label node. ofKubelet is
// [Subjects.OfKubelet].
func (o *Operation) NodeMatchers(ofKubelet bool) (found model.Matchers) {
	if o.Scraped {
		return nil
	}
	for _, m := range o.Matchers {
		isNode := m.Name == model.NodeLabel || m.Name == "instance"
		if isNode || m.Name == summary.ExporterNodeLabel && (!ofKubelet || !m.Matches("")) {
			found = append(found, model.Renamed(m, model.NodeLabel))
		}
	}
	return found
}

// NodeLabels returns the labels that hold the node's name in every series of the operation.
func (o *Operation) NodeLabels() []string {
	if o.Scraped {
		return nil
	}
	if o.Subjects().OfKubelet {
		return []string{model.NodeLabel, "instance"}
	}
	return []string{model.NodeLabel, "instance", summary.ExporterNodeLabel}
}

// A Filter checks the records of an operation at the aggregator.
type Filter struct {
	scope    *Scope         // nil if no record needs that check
	matchers model.Matchers // those that nodes have not applied
}

// Split returns the operation to send to nodes, and the filter for their records. A list of thousands of
// pods must not be sent to thousands of nodes. If the conditions of an aggregate exceed limit bytes, nodes
// therefore group by the labels with the longest ones, and the filter applies those. The caller must apply
// the conditions on the node.
func (o *Operation) Split(limit int) (sent Operation, f Filter) {
	sent = *o
	if !o.Scope.AllNamespaces || !o.Scope.Nodes && (o.Kind != Aggregate || o.grouping().keeps(model.NamespaceLabel)) {
		f.scope = &o.Scope
	}
	if o.Kind != Aggregate {
		return sent, f
	}
	ofNode := o.NodeLabels()
	candidates := slices.Concat(ofNode, []string{model.NamespaceLabel, model.PodLabel, model.ContainerLabel, summary.ClaimLabel})
	slices.SortStableFunc(candidates, func(a, b string) int { return o.conditionBytes(b) - o.conditionBytes(a) })
	for i, label := range candidates {
		if o.conditionBytes(candidates[i:]...) <= limit {
			break
		}
		sent.Matchers = sent.Matchers.Without(label)
		if slices.Contains(ofNode, label) {
			continue
		}
		f.matchers = append(f.matchers, o.Matchers.Only(label)...)
		if label == model.NamespaceLabel && len(o.Scope.Namespaces) > 0 {
			sent.Scope = Scope{AllNamespaces: true, Nodes: o.Scope.Nodes}
		}
		if o.Operator != "" {
			sent.Grouping = sent.grouping().keeping(label).names
		}
		sent.Top = 0
		sent.Ratio = nil
		sent.Having = aggregate.Comparison{}
	}
	return sent, f
}

// conditionBytes returns the length of the operation's conditions on some labels.
func (o *Operation) conditionBytes(names ...string) (n int) {
	for _, m := range o.Matchers.Only(names...) {
		n += len(m.Name) + len(m.Value)
	}
	if slices.Contains(names, model.NamespaceLabel) {
		for _, namespace := range o.Scope.Namespaces {
			n += len(namespace) + 1
		}
	}
	return n
}

// HasWholeLabels reports whether each record of the operation has all labels of a series.
func (o *Operation) HasWholeLabels() bool {
	isEachSeries := o.Kind == Aggregate && o.Operator == ""
	return o.Kind == Select || o.Kind == List || isEachSeries
}

// With returns a filter that also applies some matchers. The records must have their labels.
func (f Filter) With(matchers model.Matchers) Filter {
	f.matchers = f.matchers.With(matchers...)
	return f
}

// Apply removes the records that the operation may not or does not select. It keeps those without readable
// labels, which [Merger.Add] rejects.
func (f Filter) Apply(records [][]byte) [][]byte {
	if f.scope == nil && len(f.matchers) == 0 {
		return records
	}
	var b labels.ScratchBuilder
	return slices.DeleteFunc(records, func(record []byte) bool {
		d := decoder{b: record}
		keep := f.scope == nil || f.scope.Has(string(d.label(model.NamespaceLabel)))
		if keep && len(f.matchers) > 0 {
			keep = f.matchers.MatchSeries(d.labels(&b))
		}
		return !keep && !d.failed
	})
}
