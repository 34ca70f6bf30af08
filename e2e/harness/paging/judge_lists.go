package paging

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// listDelay is how long the list of problems may lag behind a failure or a recovery.
	listDelay = time.Minute
	// alertEntry is the type of an entry that reports only an alert.
	alertEntry = "alert"
)

func (j *judge) checkList(l List) {
	for _, f := range j.Faults {
		if j.mustBeListed(f, l.At) && !l.reports(f) {
			j.report(Violation{FailureIsListed, f.Subject, f.Kind.alerts[0], l.At, fmt.Sprintf(
				"%s %s since %s, but the list of %s lacks that", f.Subject, f.Kind, clock(f.From), l.Aggregator,
			)})
		}
	}
	for _, p := range l.Problems {
		if p.isCurrent() {
			j.checkEntry(l, p)
		}
	}
}

func (j *judge) mustBeListed(f *Fault, at time.Duration) bool {
	if slices.ContainsFunc(f.Breaks, func(b Span) bool { return b.contains(at) }) || j.isFrozen(f, at) {
		return false
	}
	return slices.ContainsFunc(f.Overdue, func(overdue Span) bool {
		if len(f.Kind.problems) == 0 {
			return overdue.contains(at) && at >= j.firingDeadline(f, overdue.From)
		}
		return overdue.contains(at) && at >= j.listingDeadline(f, overdue.From)
	})
}

// listingDeadline returns when the list must have a fault that became overdue at some time. Some faults must last their
// delay anew after Rollcall has been blind, and all do after the objects have stopped changing.
func (j *judge) listingDeadline(f *Fault, overdue time.Duration) time.Duration {
	deadline := j.firingDeadline(f, overdue)
	wasBlind := deadline > overdue+messageDelay
	waitsAnew := f.Kind.hasBreaks || f.Kind.isLearned || f.Kind.isInaction || j.isFrozen(f, overdue)
	if wasBlind && waitsAnew {
		return deadline - messageDelay + listDelay
	}
	return overdue + listDelay
}

// reports reports whether the list has a fault, or names its check as not made.
func (l List) reports(f *Fault) bool {
	check := alertEntry
	if len(f.Kind.problems) > 0 {
		check = f.Kind.problems[0]
	}
	for _, u := range l.Unchecked {
		// A new aggregator lacks the past of some faults, and has them only from their alerts.
		needsAlert := f.Kind.hasBreaks || f.Kind.isLearned || f.Kind.isInaction
		if slices.Contains(u.Types, check) || (needsAlert && slices.Contains(u.Types, alertEntry)) {
			return true
		}
	}
	return slices.ContainsFunc(l.Problems, func(p Problem) bool {
		hasAlert := slices.ContainsFunc(p.Alerts, func(alert string) bool { return slices.Contains(f.Kind.alerts, alert) })
		hasType := check != alertEntry && (p.Type == check || slices.Contains(p.Effects, check))
		return (hasAlert || hasType) && p.concerns(f.Subject)
	})
}

// concerns reports whether an entry is about a subject, among others.
func (p Problem) concerns(s Subject) bool {
	switch {
	case p.Type == alertEntry && p.Count > 1: // It names only one of the alerts of its namespace.
		return p.Namespace == s.Namespace
	case p.Kind == "Node" && s.Namespace != "": // Only its text names the workloads that are down with it.
		return strings.Contains(p.Detail, s.String()+" ")
	default:
		return p.subject().includes(s)
	}
}

// isCurrent reports whether an entry states a failure as current.
func (p Problem) isCurrent() bool {
	qualifiers := []string{"Held:", "Silenced:", "Not seen in the last evaluation"}
	return !slices.ContainsFunc(qualifiers, func(prefix string) bool { return strings.HasPrefix(p.Detail, prefix) })
}

// checkEntry checks that each fault that an entry states has been present within the last minute.
func (j *judge) checkEntry(l List, p Problem) {
	topics := append([]string{p.Type}, p.Effects...)
	if p.Type == alertEntry {
		topics = p.Alerts
	}
	for _, topic := range topics {
		isTrue := slices.ContainsFunc(j.Faults, func(f *Fault) bool {
			isRecent := f.From <= l.At && l.At <= j.visibleEnd(f)+f.Kind.measuredFor+listDelay
			return f.Kind.isReportedBy(topic) && p.concerns(f.Subject) && (isRecent || j.isFrozen(f, l.At))
		})
		if !isTrue {
			j.report(Violation{RecoveryIsShown, p.subject(), topic, l.At, fmt.Sprintf("the list of %s states %s as current: %s", l.Aggregator, topic, p.Detail)})
		}
	}
}

// visibleEnd returns when the end of a fault could first be seen. That is later if the API server was down at the time, or
// the watches had not resumed yet.
func (j *judge) visibleEnd(f *Fault) time.Duration {
	for _, outage := range j.Faults {
		unwatched := Span{outage.From, outage.To + apiCheckTime}
		if f.Kind.hasBreaks && outage.Kind == apiServerDown && unwatched.contains(f.To) {
			return unwatched.To
		}
	}
	return f.To
}

// isReportedBy reports whether an alert or a type of problem may report the kind of fault.
func (k *FaultKind) isReportedBy(topic string) bool {
	return slices.Contains(k.alerts, topic) || slices.Contains(k.effects, topic) || slices.Contains(k.problems, topic)
}
