package capacity

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// nameLabel is the label in which Kubernetes repeats the name of each namespace.
const nameLabel = "kubernetes.io/metadata.name"

// The products of millicores and of bytes with seconds that make a core-hour and a GiB-hour.
const coreHour, gibHour = 1000 * 3600, (1 << 30) * 3600

// hours returns the totals by namespace, or by a label unless that is empty. labels has the last labels of the namespaces.
func (t *totals) hours(label string, labels map[string]state.Labels) apiv1.CapacityHours {
	groups := map[string][]capacity.Total{}
	offered := map[string]bool{}
	var all []capacity.Total
	for _, namespace := range slices.Sorted(maps.Keys(t.namespaces)) {
		own, isKnown := labels[namespace]
		for _, pair := range own {
			offered[pair[0]] = true
		}
		name := namespace
		if label != "" && isKnown {
			name = groupName(own.Get(label))
		} else if label != "" {
			name = apiv1.GroupUnknown
		}
		groups[name] = append(groups[name], t.namespaces[namespace])
		all = append(all, t.namespaces[namespace])
	}
	result := apiv1.CapacityHours{Label: label, Items: []apiv1.ResourceHours{}, Sum: hoursOf("", all), Notes: t.unequalTimes()}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		result.Items = append(result.Items, hoursOf(name, groups[name]))
	}
	if label != "" {
		result.Notes = append(result.Notes, labelNote("namespace", label, offered[label]))
	}
	delete(offered, nameLabel)
	result.Labels = sortedKeys(offered)
	return result
}

// labelNote states which labels form the groups of a kind of object.
func labelNote(kind, label string, isPresent bool) string {
	if !isPresent {
		return fmt.Sprintf("No %s has the label %q.", kind, label)
	}
	return fmt.Sprintf("Each %s counts for the whole period with the last value of %q that it had in the period.", kind, label)
}

// sortedKeys never returns nil, so that the result is a list in JSON.
func sortedKeys[V bool | *curves](m map[string]V) []string {
	keys := slices.AppendSeq([]string{}, maps.Keys(m))
	slices.Sort(keys)
	return keys
}

func hoursOf(name string, namespaces []capacity.Total) apiv1.ResourceHours {
	var sum capacity.Total
	for _, total := range namespaces {
		sum = sum.Plus(total)
	}
	// Four decimals show a millicore for six minutes.
	round := func(hours float64) float64 { return math.Round(hours*1e4) / 1e4 }
	return apiv1.ResourceHours{
		Name: name, Namespaces: len(namespaces),
		RequestedCoreHours: round(sum.Requested[capacity.CPU] / coreHour), UsedCoreHours: round(sum.Used[capacity.CPU] / coreHour),
		RequestedGiBHours: round(sum.Requested[capacity.Memory] / gibHour), UsedGiBHours: round(sum.Used[capacity.Memory] / gibHour),
	}
}

// unequalTimes returns a note if the requests are known for notably less time than the usage. The coverage does not report the
// time before the first watch. Without steps, the records lack the Nodes, and time without pods would look the same.
func (t *totals) unequalTimes() []string {
	const tolerance = 120 // seconds, in which a new installation begins to watch
	watched, sampled := t.all.watched.Seconds(), t.all.sampled.Seconds()
	if t.op.Step == 0 || sampled-watched <= max(tolerance, sampled/100) {
		return []string{}
	}
	span := func(seconds int64) string { return obs.Span(time.Duration(seconds) * time.Second) }
	return []string{fmt.Sprintf("The requests are known for %s of the period, but the usage for %s.", span(watched), span(sampled))}
}
