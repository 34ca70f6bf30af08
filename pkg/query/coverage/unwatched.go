package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// WhyOnlyInMemory is the reason of an [Unwatched] whose Kind is the name of a metric, such as ALERTS.
const WhyOnlyInMemory = "an aggregator keeps this metric only in memory, from its start and for up to a day"

// An Unwatched is a period for which the states of some Kubernetes objects are unknown or outdated.
type Unwatched struct {
	// Node is set if the period concerns one node and its pods, and the caller may see nodes.
	Node string `json:"node,omitempty"`
	// Kind is set if the period concerns the objects of one kind, such as Deployment.
	Kind string `json:"kind,omitempty"`
	// From and To are in Unix seconds. To is not part of the period.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Why is the human-readable reason, with the remedy if there is one.
	Why string `json:"why"`
}

// Subject names the metric, the kind or the node that the period concerns.
func (u Unwatched) Subject() string {
	switch {
	case u.Why == WhyOnlyInMemory:
		return "metric " + u.Kind
	case u.Kind != "":
		return "kind " + u.Kind
	case u.Node != "":
		return "node " + u.Node
	}
	return "some nodes"
}

// String describes the period in one clause.
func (u Unwatched) String() string {
	text := func(t int64) string { return time.Unix(t, 0).UTC().Format(time.RFC3339) }
	return fmt.Sprintf("%s from %s to %s: %s", u.Subject(), text(u.From), text(u.To), u.Why)
}

// MergeUnwatched returns the periods sorted by node, kind and time, so those of kinds come first. It
// joins those that have the same subject and reason, and overlap or touch.
func MergeUnwatched(all []Unwatched) (merged []Unwatched) {
	periods := map[Unwatched][]period.Period{}
	for _, u := range all {
		key := Unwatched{Node: u.Node, Kind: u.Kind, Why: u.Why}
		periods[key] = append(periods[key], period.Period{From: u.From, To: u.To})
	}
	for key, list := range periods {
		for _, p := range period.Of(list...) {
			merged = append(merged, Unwatched{key.Node, key.Kind, p.From, p.To, key.Why})
		}
	}
	slices.SortFunc(merged, func(x, y Unwatched) int {
		return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.From, y.From), cmp.Compare(x.Why, y.Why))
	})
	return merged
}

// UnwatchedText describes the first three unwatched periods in a sentence. It is empty if there are none.
func (c *Coverage) UnwatchedText() string {
	all := MergeUnwatched(c.Unwatched)
	if len(all) == 0 {
		return ""
	}
	text := "the states of Kubernetes objects are incomplete: "
	if slices.ContainsFunc(all, func(u Unwatched) bool { return u.Why == WhyOnlyInMemory }) {
		text = "the history is incomplete: "
	}
	text += all[0].String()
	listed := min(len(all), 3)
	for _, u := range all[1:listed] {
		text += "; " + u.String()
	}
	if listed < len(all) {
		text += fmt.Sprintf("; and %d more", len(all)-listed)
	}
	return text
}
