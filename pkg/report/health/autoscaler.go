package health

import (
	"fmt"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// failurePatience is how long an autoscaler may fail, in seconds. New pods have no metrics for a minute or two.
	failurePatience = 300
	// maximumPatience is how long an autoscaler may need more than its maximum, in seconds. Shorter peaks are common.
	maximumPatience = 900
)

// A Fault is something that keeps an autoscaler from scaling.
type Fault int

const (
	// NoFault means that the autoscaler works, or that its workload is scaled to zero.
	NoFault Fault = iota
	// CannotScale means that the autoscaler cannot read or change the size of its workload.
	CannotScale
	// LacksMetric means that the autoscaler cannot compute the desired size.
	LacksMetric
	// AtMaximum means that the autoscaler needs more pods than it may have.
	AtMaximum
)

// A Trouble is a fault of an autoscaler, with the controller's reason if that is recorded.
type Trouble struct {
	Fault  Fault
	Reason string

	// since is the last transition of the condition, in Unix seconds, or 0.
	since   int64
	maximum int
	// metric is set if the autoscaler has only one.
	metric string
}

// An Autoscaler summarizes a HorizontalPodAutoscaler.
type Autoscaler struct {
	Name        string `json:"name"`
	MinReplicas int    `json:"minReplicas"`
	MaxReplicas int    `json:"maxReplicas"`
	// Desired is the number of pods that it wants, within those limits. It is nil unless the autoscaler is active.
	Desired *int `json:"desiredReplicas,omitempty"`
	// Trouble is [Trouble.Predicate], however briefly the fault has lasted.
	Trouble string `json:"trouble,omitempty"`
	// Explanation is the result of [Explain]. It needs the workload's pods, so [OfAutoscaler] leaves it empty.
	Explanation string `json:"explanation,omitempty"`
}

const autoscalerPrefix = "kube_horizontalpodautoscaler_"

// OfAutoscaler summarizes a version of an autoscaler.
func OfAutoscaler(name string, o *state.Object) Autoscaler {
	trouble := FailureOf(o)
	if trouble.Fault == NoFault {
		trouble = limitOf(o)
	}
	summary := Autoscaler{
		Name:        name,
		MinReplicas: int(o.Resource.Value(autoscalerPrefix + "spec_min_replicas")),
		MaxReplicas: int(o.Resource.Value(autoscalerPrefix + "spec_max_replicas")),
		Trouble:     trouble.Predicate(),
	}
	isActive := hasCondition(o.Resource, "ScalingActive", "true") && trouble.Fault != CannotScale
	if isActive {
		summary.Desired = new(int(o.Resource.Value(autoscalerPrefix + "status_desired_replicas")))
	}
	return summary
}

// FailureOf returns the trouble of an autoscaler that cannot scale or lacks a metric. It is zero for any other object.
func FailureOf(o *state.Object) Trouble {
	r := o.Resource
	if hasCondition(r, "AbleToScale", "false") {
		return troubleOf(r, CannotScale, "AbleToScale")
	}
	if !hasCondition(r, "ScalingActive", "false") {
		return Trouble{}
	}
	// Versions that release 9bb9f453 has recorded lack the reason ScalingDisabled.
	isBelowMinimum := r.Value(autoscalerPrefix+"status_current_replicas") == 0 && r.Value(autoscalerPrefix+"spec_min_replicas") > 0
	if isBelowMinimum || IsDisabled(o) {
		return Trouble{}
	}
	trouble := troubleOf(r, LacksMetric, "ScalingActive")
	trouble.metric = onlyMetric(r)
	return trouble
}

// onlyMetric returns the name of an autoscaler's metric, or "" if it has several.
func onlyMetric(r *state.Resource) (name string) {
	for _, t := range Targets(r) {
		if name != "" && t.Metric != name {
			return ""
		}
		name = t.Metric
	}
	return name
}

// IsDisabled reports whether an autoscaler is inactive only because its workload was scaled to zero by hand.
func IsDisabled(o *state.Object) bool {
	isAble := !hasCondition(o.Resource, "AbleToScale", "false")
	return isAble && state.ConditionOf(o.Resource.Conditions, "ScalingActive").Reason == "ScalingDisabled"
}

// limitOf returns the trouble of an autoscaler that its maximum limits, unless it is pinned to one size.
func limitOf(o *state.Object) Trouble {
	r := o.Resource
	maximum := r.Value(autoscalerPrefix + "spec_max_replicas")
	isPinned := maximum <= r.Value(autoscalerPrefix+"spec_min_replicas")
	isLimited := hasCondition(r, "ScalingLimited", "true") && r.Value(autoscalerPrefix+"status_desired_replicas") >= maximum
	if isPinned || !isLimited {
		return Trouble{}
	}
	trouble := troubleOf(r, AtMaximum, "ScalingLimited")
	trouble.maximum = int(maximum)
	return trouble
}

func hasCondition(r *state.Resource, conditionType, status string) bool {
	return r.Value(autoscalerPrefix+"status_condition", "condition", conditionType, "status", status) == 1
}

func troubleOf(r *state.Resource, fault Fault, conditionType string) Trouble {
	c := state.ConditionOf(r.Conditions, conditionType)
	return Trouble{Fault: fault, Reason: c.Reason, since: c.Since}
}

// Predicate returns a phrase such as "cannot scale (FailedGetScale)", or "" without a fault.
func (t Trouble) Predicate() string {
	var text string
	switch t.Fault {
	case CannotScale:
		text = "cannot scale"
	case LacksMetric:
		text = strings.TrimSpace(fmt.Sprintf("cannot get its metric %.100s", t.metric))
	case AtMaximum:
		text = fmt.Sprintf("needs more than its maximum of %d pods", t.maximum)
	default:
		return ""
	}
	if t.Reason != "" {
		text += " (" + t.Reason + ")"
	}
	return text
}

// A LastingTrouble is the latest trouble in a spell, during which the fault and the reason may have changed.
type LastingTrouble struct {
	Trouble
	Spell
}

// LastingFailure returns the failure of an autoscaler if that has lasted too long, or else nil.
func LastingFailure(h *state.History, now int64) *LastingTrouble {
	return lasting(h, now, FailureOf, failurePatience)
}

// LastingLimit is like [LastingFailure] for an autoscaler at its maximum.
func LastingLimit(h *state.History, now int64) *LastingTrouble {
	return lasting(h, now, limitOf, maximumPatience)
}

func lasting(h *state.History, now int64, judge func(*state.Object) Trouble, patience int64) *LastingTrouble {
	spell, found := lastSpell(h, now, func(o *state.Object) bool { return judge(o).Fault != NoFault })
	if !found || !spell.MayContinue(now) {
		return nil
	}
	spell.Backdate(judge(h.Versions[spell.first].Object).since)
	prevails := 2*spell.Seconds > spell.Until-spell.Since
	if spell.Seconds < patience || !prevails {
		return nil
	}
	return &LastingTrouble{judge(h.Versions[spell.last].Object), spell}
}
