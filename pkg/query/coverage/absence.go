package coverage

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// maxDescribed is how many absences a sentence names.
const maxDescribed = 3

// absenceBytes is the size of an [Absence].
const absenceBytes = 176

// An Absence is a period for which a result lacks data: see [Coverage.Lost], [Coverage.Unwatched] and
// [Coverage.Uncollected]. Unlike the samples of a [Missing] node, this data is usually gone for good.
type Absence struct {
	// Source is set if a source of labelled series is absent, such as cadvisor.
	Source string `json:"source,omitempty"`
	// Node is set if the period concerns one node and its pods, and the caller may see nodes.
	Node string `json:"node,omitempty"`
	// Kind is set if the period concerns the objects of one kind, such as Deployment, or one metric,
	// such as ALERTS.
	Kind string `json:"kind,omitempty"`
	// OnAllNodes is set if the logs of all nodes lack the kind in this period.
	OnAllNodes bool `json:"-"`
	// Target is set if only the scrapes of a target are absent.
	Target Target `json:"-"`
	// Slight is set if the result still has the series, and lacks only some of their samples.
	Slight bool `json:"-"`
	// Off is set if the source was probably off.
	Off bool `json:"-"`
	// MayBeUnread is set together with Off if the agent is new, and may not have read the source yet.
	MayBeUnread bool `json:"-"`
	// From and To are in Unix seconds. To is not part of the period.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Why is a cause such as [NoCopy] for lost samples. Otherwise it is the human-readable reason, with
	// the remedy if there is one. It is the same for all nodes with that cause.
	Why string `json:"why"`
	// Err is the agent's latest error if a source failed, or the offset of a wrong clock. It is empty unless the
	// caller may see nodes.
	Err string `json:"error,omitempty"`
}

// Reason returns [Absence.Why] as a clause for messages.
func (a Absence) Reason() string {
	if a.Why == WrongClock && a.Err != "" {
		return a.Err
	}
	return cmp.Or(causeTexts[a.Why], a.Why)
}

// Merge joins the absences that differ only in time, and overlap or touch. It sorts them by node, kind
// and time. Uncollected periods are sorted by source and reason first.
func Merge(all []Absence) (merged []Absence) {
	periods := map[Absence][]period.Period{}
	for _, a := range all {
		p := period.Period{From: a.From, To: a.To}
		a.From, a.To = 0, 0
		periods[a] = append(periods[a], p)
	}
	for a, list := range periods {
		for _, p := range period.Of(list...) {
			a.From, a.To = p.From, p.To
			merged = append(merged, a)
		}
	}
	slices.SortFunc(merged, compareAbsences)
	return merged
}

func compareAbsences(a, b Absence) int {
	if a.Source != b.Source {
		return cmp.Compare(a.Source, b.Source)
	}
	if a.Source != "" && a.Why != b.Why {
		return cmp.Compare(a.Why, b.Why)
	}
	return cmp.Or(
		cmp.Compare(a.Node, b.Node), cmp.Compare(a.Kind, b.Kind), a.Target.compare(b.Target), cmp.Compare(a.From, b.From),
		cmp.Compare(a.Why, b.Why), cmp.Compare(a.Err, b.Err), cmp.Compare(a.To, b.To),
	)
}

// withoutNodes returns a copy of some absences that reveals nothing about their nodes.
func withoutNodes(all []Absence) []Absence {
	hidden := slices.Clone(all)
	for i := range hidden {
		hidden[i].Node = ""
		hidden[i].Err = ""
	}
	return hidden
}

// formatTime formats a time in Unix seconds for a message.
func formatTime(t int64) string { return time.Unix(t, 0).UTC().Format(time.RFC3339) }
