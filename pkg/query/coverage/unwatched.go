package coverage

import (
	"fmt"
	"slices"
	"strings"
)

// WhyWatchFailed is the reason of the periods in which the watch of a kind was failing. It is the same for all kinds and
// errors, so that an outage has one description. The aggregator's log has the errors.
const WhyWatchFailed = "the API server was down or could not be read, so the states are the last known"

// The reasons of unwatched periods whose Kind is the name of a metric, such as ALERTS.
const (
	WhyOnlyInMemory = "an aggregator keeps this metric only in memory, from its start and for up to a day"
	WhyUndecided    = "its value depends on agents that have not reported their copies"
	WhyUnlisted     = "the aggregator had no current list of the objects that it describes"

	WhyAlertsUnrecorded = "no aggregator recorded all alerts then, or their history has expired"
	WhyAlertsCut        = "the alerts of a namespace exceeded their share of the history, so the oldest were dropped; fix the rules that flap, or raise --state-budget"
)

func (a Absence) isOfMetric() bool {
	return slices.Contains([]string{WhyOnlyInMemory, WhyUndecided, WhyUnlisted, WhyAlertsUnrecorded, WhyAlertsCut}, a.Why)
}

// Subject names the metric, the kind or the node that an unwatched period concerns.
func (a Absence) Subject() string {
	switch {
	case a.isOfMetric():
		return "metric " + a.Kind
	case a.Kind != "":
		return "kind " + a.Kind
	case a.Node != "":
		return "node " + a.Node
	}
	return "some nodes"
}

// UnwatchedClause describes an unwatched period in one clause.
func (a Absence) UnwatchedClause() string {
	return fmt.Sprintf("%s from %s to %s: %s", a.Subject(), formatTime(a.From), formatTime(a.To), a.Why)
}

// UnwatchedText describes the first three causes of unwatched periods in a sentence. It is empty if there are none.
func (c *Coverage) UnwatchedText() string {
	groups := c.unwatchedByCause()
	if len(groups) == 0 {
		return ""
	}
	var clauses []string
	for _, group := range groups[:min(len(groups), maxDescribed)] {
		clauses = append(clauses, unwatchedClause(group))
	}
	if len(groups) > maxDescribed {
		clauses = append(clauses, fmt.Sprintf("and %d more", len(groups)-maxDescribed))
	}
	return unwatchedProblem(c.Unwatched) + strings.Join(clauses, "; ")
}

// unwatchedSentences describes the unwatched periods of each cause.
func (c *Coverage) unwatchedSentences() []string {
	return describeCauses(c.unwatchedByCause(), func(group []Absence) string { return unwatchedProblem(group) + unwatchedClause(group) })
}

func (c *Coverage) unwatchedByCause() [][]Absence {
	return byCause(Merge(c.Unwatched), func(a Absence) string { return a.Why })
}

// unwatchedProblem returns the start of a sentence about some unwatched periods.
func unwatchedProblem(all []Absence) string {
	if slices.ContainsFunc(all, Absence.isOfMetric) {
		return "the history is incomplete: "
	}
	return "the states of Kubernetes objects are incomplete: "
}

// unwatchedClause describes periods with the same reason, which are sorted by subject.
func unwatchedClause(all []Absence) string {
	if len(all) == 1 {
		return all[0].UnwatchedClause()
	}
	var subjects []string
	for _, a := range all {
		subjects = append(subjects, a.Subject())
	}
	subjects = slices.Compact(subjects)
	list := strings.Join(subjects[:min(len(subjects), maxDescribed)], ", ")
	if len(subjects) > maxDescribed {
		list += fmt.Sprintf(" and %d more", len(subjects)-maxDescribed)
	}
	bounds := boundsOf(all)
	return fmt.Sprintf("%s between %s and %s: %s", list, formatTime(bounds.From), formatTime(bounds.To), all[0].Why)
}
