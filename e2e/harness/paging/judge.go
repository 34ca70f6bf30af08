package paging

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// messageDelay is how long a message may take once its rule's condition is met: an interval of a minute, a slot,
	// the delay of evaluations by 30 s, and the grouping of messages.
	messageDelay = 2 * time.Minute
	// blindTail is how long rules lack data after the API server or the aggregators have returned. Watches
	// reconnect within 40 s, and rules read the last 80 s.
	blindTail = 2 * time.Minute
	// flappingDelay is how long brief outages of the API server may delay a page, however many there are.
	flappingDelay = 4 * time.Minute
	// holdTail is how long missing data still holds a firing alert after it has returned, as in docs/internals/coverage.md.
	holdTail = 5 * time.Minute
	// maxHold is how long a node without samples holds the alerts that name no node.
	maxHold = 15 * time.Minute
)

// A Promise is what a team relies on.
type Promise string

// The promises hold at every moment.
const (
	FailureFires     Promise = "1, a failure that has lasted its delay fires at each receiver that selects it"
	NoFalseEnd       Promise = "2, no receiver is left with only resolved alerts while the failure lasts"
	NoFalseAlarm     Promise = "3, ordinary life sends nothing"
	FailureIsListed  Promise = "4, the list of problems has each failure, or names its check as not made"
	RecoveryIsShown  Promise = "5, after a recovery, nothing states the failure as current"
	SilenceIsPrecise Promise = "6, a silence covers every message about its object, and nothing else"
)

// A Violation is the first moment at which a promise was broken for one subject and one alert or problem.
type Violation struct {
	Promise Promise
	Subject Subject
	// Topic is the name of an alert, or the type of a problem.
	Topic string
	At    time.Duration
	Text  string
}

type judge struct {
	*Record
	violations []Violation
}

// Judge returns the violations of the promises in a record, the earliest first.
func Judge(r *Record) []Violation {
	j := &judge{Record: r}
	for _, receiver := range r.Receivers {
		j.checkReceiver(receiver)
	}
	for _, list := range r.Lists {
		j.checkList(list)
	}
	slices.SortStableFunc(j.violations, func(a, b Violation) int { return cmp.Compare(a.At, b.At) })
	return j.violations
}

func (j *judge) report(v Violation) {
	isKnown := slices.ContainsFunc(j.violations, func(known Violation) bool {
		return known.Promise == v.Promise && known.Subject == v.Subject && known.Topic == v.Topic
	})
	if !isKnown {
		j.violations = append(j.violations, v)
	}
}

// firingDeadline returns when receivers must have the alert about a fault that became overdue at some time.
func (j *judge) firingDeadline(f *Fault, overdue time.Duration) time.Duration {
	deadline := overdue + messageDelay
	for _, blind := range j.Faults {
		isBrief := blind.Kind == apiServerDown && blind.lasted() <= time.Minute
		switch {
		case !blinds(blind, f) || blind.From > deadline || blind.To+blindTail < f.From:
		case isBrief && f.Kind == noReadyPod:
			deadline = max(deadline, overdue+flappingDelay+messageDelay)
		default:
			deadline = max(deadline, blind.To+blindTail+f.Kind.pendingFor+messageDelay)
		}
	}
	return deadline
}

// resolvingDeadline returns when receivers must have the end of the alerts about a fault.
func (j *judge) resolvingDeadline(f *Fault) time.Duration {
	deadline := f.To + f.Kind.keptFor + messageDelay
	for _, other := range j.Faults {
		held := other.Span
		switch {
		case blinds(other, f):
		case other.Kind == writesRefused && other != f: // The end cannot be stored, so a new aggregator repeats it.
		case f.Kind.isOfRequests && other.Kind == targetDown && other.Subject == f.Subject:
		case f.Kind.needsSamples && (other.Kind == nodeDown || other.Kind == silentKubelet):
			if held.To > deadline { // Otherwise the node's targets start while the alert still fires.
				held.To = min(held.To, held.From+maxHold)
			}
		default:
			continue
		}
		if other.Kind == restart && f.Kind.failures > 0 { // A new aggregator waits for the next failure.
			held.To += calmTime - holdTail
		}
		if held.From <= deadline {
			deadline = max(deadline, held.To+holdTail+f.Kind.keptFor+messageDelay)
		}
	}
	return deadline
}

// blinds reports whether alerts about f can neither start nor end during another fault.
func blinds(other, f *Fault) bool {
	switch other.Kind {
	case noAggregator:
		return true
	case restart:
		return f.Kind.isLearned
	case silentSource:
		return f.Kind.isOfRequests && f.Subject == other.Subject
	case apiServerDown:
		return f.Kind != apiServerDown && f.Kind != apiServerFlapping
	default:
		return freezes(other, f)
	}
}

// freezes reports whether the objects stop showing f during another fault, although they can be read.
func freezes(other, f *Fault) bool {
	switch other.Kind {
	case writesRefused:
		return f.Kind != writesRefused && f.Kind != apiServerDown && f.Kind != apiServerFlapping
	case controllersStalled:
		return f.Kind.needsControllers || f.needsControllers
	default:
		return false
	}
}

// freezesOf returns the faults during which the objects have kept showing f, however brief that was.
func (j *judge) freezesOf(f *Fault) (all []*Fault) {
	for _, other := range j.Faults {
		if freezes(other, f) && f.From <= other.To && j.lastChangeBefore(other) <= f.To+listDelay {
			all = append(all, other)
		}
	}
	return all
}

// isFrozen reports whether the objects may still show a fault at some time, because they have stopped changing.
func (j *judge) isFrozen(f *Fault, at time.Duration) bool {
	return slices.ContainsFunc(j.freezesOf(f), func(other *Fault) bool {
		return other.From <= at && at <= other.To+f.Kind.measuredFor+listDelay
	})
}

// lastChangeBefore returns the start of a fault, or of the outage of the API server in which it began.
func (j *judge) lastChangeBefore(f *Fault) time.Duration {
	for _, outage := range j.Faults {
		if outage.Kind == apiServerDown && outage.contains(f.From) {
			return outage.From
		}
	}
	return f.From
}

// Explain describes a violation, with the lines of the story that concern its subject.
func (r *Record) Explain(v Violation) string {
	entries := slices.Clone(r.Log)
	for _, f := range r.Faults {
		if len(f.Overdue) > 0 && f.Subject == v.Subject {
			text := fmt.Sprintf("(overdue) %s %s from %s to %s", cmp.Or(f.Pod, "it"), f.Kind, clock(f.From), clock(f.To))
			entries = append(entries, Entry{f.Overdue[0].From, f.Subject, text})
		}
	}
	for _, m := range r.Messages {
		for _, a := range m.Alerts {
			if m.Receiver == r.Receivers[0].Name && a.subject() == v.Subject {
				entries = append(entries, Entry{m.At, v.Subject, strings.TrimSpace(fmt.Sprintf("(message) %s %s %s", a.name(), a.Status, a.Labels["pod"]))})
			}
		}
	}
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Compare(a.At, b.At) })

	var text strings.Builder
	fmt.Fprintf(&text, "broken promise %s\nat %s, %s", v.Promise, clock(v.At), v.Text)
	for _, e := range entries {
		// Nodes and the cluster concern everything.
		if e.At <= v.At && (v.Subject.includes(e.Subject) || e.Subject.Namespace == "") {
			fmt.Fprintf(&text, "\n  %s %s %s", clock(e.At), e.Subject, e.Text)
		}
	}
	return text.String()
}

// clock formats a time of the story as minutes and seconds.
func clock(at time.Duration) string {
	return fmt.Sprintf("%02d:%02d", at/time.Minute, at%time.Minute/time.Second)
}
