package coverage

import (
	"fmt"
	"slices"
	"strings"
)

// The reasons of unwatched periods whose Kind is the name of a metric, such as ALERTS.
const (
	WhyOnlyInMemory = "an aggregator keeps this metric only in memory, from its start and for up to a day"
	WhyUndecided    = "its value depends on agents that have not reported their copies"
)

func (a Absence) isOfMetric() bool { return a.Why == WhyOnlyInMemory || a.Why == WhyUndecided }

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

// UnwatchedText describes the first three unwatched periods in a sentence. It is empty if there are none.
func (c *Coverage) UnwatchedText() string {
	all := Merge(c.Unwatched)
	if len(all) == 0 {
		return ""
	}
	var clauses []string
	for _, a := range all[:min(len(all), maxDescribed)] {
		clauses = append(clauses, a.UnwatchedClause())
	}
	if len(all) > maxDescribed {
		clauses = append(clauses, fmt.Sprintf("and %d more", len(all)-maxDescribed))
	}
	problem := "the states of Kubernetes objects are incomplete: "
	if slices.ContainsFunc(all, Absence.isOfMetric) {
		problem = "the history is incomplete: "
	}
	return problem + strings.Join(clauses, "; ")
}
