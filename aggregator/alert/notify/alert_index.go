package notify

import (
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// An alertIndex finds the alerts that have all labels of another. The zero value is empty.
type alertIndex struct {
	withLabel map[labels.Label][]map[string]string
}

func (x *alertIndex) add(alert map[string]string) {
	if x.withLabel == nil {
		x.withLabel = map[labels.Label][]map[string]string{}
	}
	for name, value := range alert {
		label := labels.Label{Name: name, Value: value}
		x.withLabel[label] = append(x.withLabel[label], alert)
	}
}

// furtherLabels returns the sorted names of the further labels of the alerts that have the labels l. A silence for l must
// exclude them, because Alertmanager ignores the labels that it does not mention.
func (x *alertIndex) furtherLabels(l labels.Labels) []string {
	var rarestFirst []labels.Label
	l.Range(func(label labels.Label) { rarestFirst = append(rarestFirst, label) })
	if len(rarestFirst) == 0 {
		return nil
	}
	slices.SortFunc(rarestFirst, func(a, b labels.Label) int { return len(x.withLabel[a]) - len(x.withLabel[b]) })
	further := map[string]string{}
	for _, other := range x.withLabel[rarestFirst[0]] {
		differs := func(label labels.Label) bool { return other[label.Name] != label.Value }
		if len(other) > len(rarestFirst) && !slices.ContainsFunc(rarestFirst, differs) {
			maps.Copy(further, other)
		}
	}
	for _, label := range rarestFirst {
		delete(further, label.Name)
	}
	return slices.Sorted(maps.Keys(further))
}
