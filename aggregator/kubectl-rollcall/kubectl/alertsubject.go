package kubectl

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxShortValue limits a label's value in a shortened cell, in characters. It is about the length of a pod's name.
const maxShortValue = 30

// subject names the object of an alert or, if it has none, the labels that distinguish it.
func subject(object state.Ref, l labels.Labels) string {
	if object.Name != "" {
		return reference(object.Kind, object.Name)
	}
	var pairs []string
	subjectLabels(l).Range(func(l labels.Label) { pairs = append(pairs, l.Name+"="+l.Value) })
	return cmp.Or(strings.Join(pairs, ","), "-")
}

// subjectLabels omits the labels that have columns of their own.
func subjectLabels(l labels.Labels) labels.Labels {
	return labels.NewBuilder(l).Del(labels.AlertName, "severity", "namespace").Labels()
}

// An alertSubject is what the column OBJECT describes in one row.
type alertSubject struct {
	object state.Ref
	labels labels.Labels
}

// objectColumn returns the column OBJECT. Its first shorter form has only the labels that distinguish the alerts
// of one name and namespace, and its second only their values.
func objectColumn(subjects []alertSubject) column {
	pairs := make([]string, len(subjects))
	values := make([]string, len(subjects))
	alike := map[[2]string][]int{}
	for i, s := range subjects {
		pairs[i] = subject(s.object, s.labels)
		values[i] = pairs[i]
		if s.object.Name == "" && !subjectLabels(s.labels).IsEmpty() {
			key := [2]string{s.labels.Get(labels.AlertName), s.object.Namespace}
			alike[key] = append(alike[key], i)
		}
	}
	for _, rows := range alike {
		var sets []labels.Labels
		for _, row := range rows {
			sets = append(sets, subjectLabels(subjects[row].labels))
		}
		names := distinguishingNames(sets)
		for i, row := range rows {
			pairs[row], values[row] = abbreviate(sets[i], names)
		}
	}
	return column{title: "OBJECT", shorter: [][]string{pairs, values}}
}

// distinguishingNames returns the names of labels that suffice to distinguish some label sets, and at least one.
// It prefers short labels.
func distinguishingNames(sets []labels.Labels) []string {
	widths := map[string]int{}
	for _, set := range sets {
		set.Range(func(l labels.Label) { widths[l.Name] = max(widths[l.Name], length(l.Name)+length(l.Value)) })
	}
	names := slices.Sorted(maps.Keys(widths))
	longestFirst := slices.Clone(names)
	slices.SortStableFunc(longestFirst, func(a, b string) int { return cmp.Compare(widths[b], widths[a]) })
	distinct := countDistinct(sets, names)
	for _, name := range longestFirst {
		others := slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
		if len(others) > 0 && countDistinct(sets, others) == distinct {
			names = others
		}
	}
	return names
}

// countDistinct counts the label sets that differ in some labels. names must be sorted.
func countDistinct(sets []labels.Labels, names []string) int {
	seen := map[string]bool{}
	for _, set := range sets {
		seen[string(set.BytesWithLabels(nil, names...))] = true
	}
	return len(seen)
}

// abbreviate formats the named labels with and without their names. An ellipsis stands for the others.
func abbreviate(l labels.Labels, names []string) (withNames, withoutNames string) {
	var pairs, values []string
	for _, name := range names {
		if value := shortValue(l.Get(name)); value != "" {
			pairs = append(pairs, name+"="+value)
			values = append(values, value)
		}
	}
	if len(pairs) < l.Len() {
		pairs = append(pairs, "…")
		values = append(values, "…")
	}
	return strings.Join(pairs, ","), strings.Join(values, ",")
}

// shortValue omits the middle of a long value, because similar values tend to differ at one end.
func shortValue(value string) string {
	runes := []rune(value)
	if len(runes) <= maxShortValue {
		return value
	}
	const half = maxShortValue / 2
	return string(runes[:half-1]) + "…" + string(runes[len(runes)-half:])
}
