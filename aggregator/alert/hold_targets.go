package alert

import (
	"cmp"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A concern is how likely an absent target is to decide an alert.
type concern int

const (
	unconcerned concern = iota
	// mayConcern means that no label of the alert rules the target out, as for a sum. mayConcernAndNew means that the
	// target has also been absent for less than [maxHold].
	mayConcern
	mayConcernAndNew
	// namesTarget means that the alert has the target's pod or instance.
	namesTarget
)

// absentTargets records since when the evaluations of one rule have lacked targets. The zero value has none.
type absentTargets struct {
	since map[coverage.Target]time.Time
	// newSince is the first of the evaluations in a row at which any target was new. A steady turnover of absent
	// targets would otherwise keep alerts from ever starting.
	newSince time.Time
}

func (a *absentTargets) update(t time.Time, absent map[coverage.Target]bool) {
	since := make(map[coverage.Target]time.Time, len(absent))
	anyNew := false
	for target := range absent {
		since[target] = cmp.Or(a.since[target], t)
		anyNew = anyNew || t.Sub(since[target]) < maxHold
	}
	a.since = since
	if anyNew {
		a.newSince = cmp.Or(a.newSince, t)
	} else {
		a.newSince = time.Time{}
	}
}

// concernOf returns the highest concern of the absent targets for an alert.
func (h *holdPolicy) concernOf(alert labels.Labels) concern {
	if len(h.targets) == 0 {
		return unconcerned
	}
	get := func(name string) string {
		if _, own := h.ownLabels[name]; own {
			return ""
		}
		return alert.Get(name)
	}
	named := coverage.Target{Namespace: get(namespaceLabel), Job: get(targets.JobLabel), Pod: get(podLabel), Instance: get(instanceLabel)}
	highest := unconcerned
	for t := range h.targets {
		switch {
		case !h.needs.rewritesLabels && rulesOut(&named, &t):
		case agree(named.Pod, t.Pod) || agree(named.Instance, t.Instance):
			return namesTarget
		case h.at.Sub(h.absent.since[t]) < maxHold:
			highest = mayConcernAndNew
		default:
			highest = max(highest, mayConcern)
		}
	}
	return highest
}

// rulesOut reports whether the series of an absent target cannot have the labels that an alert names.
func rulesOut(named, absent *coverage.Target) bool {
	if !absent.OtherNamespaces && differ(named.Namespace, absent.Namespace) {
		return true
	}
	return !absent.OtherLabels && (differ(named.Job, absent.Job) || differ(named.Pod, absent.Pod) || differ(named.Instance, absent.Instance))
}

// agree and differ compare two values of a label. Both return false if either is unknown.
func agree(a, b string) bool  { return a != "" && a == b }
func differ(a, b string) bool { return a != "" && b != "" && a != b }

// heldForTarget returns why an alert keeps its state because of an absent target, or "".
func (h *holdPolicy) heldForTarget(e *entry) string {
	switch concern := h.concernOf(e.Labels); {
	case concern == namesTarget:
		return "its target is not scraped"
	case concern == mayConcernAndNew && (e.Held == "" || h.at.Sub(e.heldSince) < maxHold):
		return h.String()
	}
	return ""
}

// doubtfulForTarget reports whether an alert may have been returned only because a target is absent.
func (h *holdPolicy) doubtfulForTarget(e *entry) bool {
	switch h.concernOf(e.Labels) {
	case namesTarget: // A rule that reads up is meant to report such targets.
		return !h.needs.up
	case mayConcernAndNew:
		return h.at.Sub(h.absent.newSince) < maxHold
	case mayConcern, unconcerned:
	}
	return false
}

// doubtfulRate reports whether an alert may have been returned only because missed scrapes have lowered a rate.
func (h *holdPolicy) doubtfulRate(e *entry) bool {
	if !h.needs.lowRate {
		return false
	}
	ofOneTarget := e.Labels.Has(podLabel) || e.Labels.Has(instanceLabel)
	if ofOneTarget && h.concernOf(e.Labels) != namesTarget {
		return false
	}
	return h.doubtfulForTarget(e)
}
