package problems

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// WhyUnreachable is the reason why a check is not made during an outage of the API server.
const WhyUnreachable = "the API server is unreachable"

// FailedCreate is the reason of a controller's event about a pod or a Job that the API server has refused.
const FailedCreate = "FailedCreate"

// NodesMissingAlert is the built-in alert about ready nodes without samples.
const NodesMissingAlert = "RollcallNodesMissing"

// NodesAreFrozen is the sentence that a missing node gets if [RunningFindings.FreezesNodes].
const NodesAreFrozen = "While the control plane fails, a node that is down still looks ready, so check the machine first."

// runningAlerts has the built-in alert for each type of problem that package aggregator/running finds.
var runningAlerts = map[Type]string{
	APIServerFlapping:  "APIServerFlapping",
	WritesRefused:      "APIServerRefusesWrites",
	ControllersStalled: "ControllersStalled",
	SchedulerStalled:   "SchedulerStalled",
	NodeFlapping:       "NodeFlapping",
	PodsRefused:        "PodsRefused",
	CronJobOverdue:     "CronJobOverdue",
}

// RunningTypeOf returns the type of problem that a built-in alert reports, and whether that is in [RunningFindings].
func RunningTypeOf(alert string) (Type, bool) {
	for t, name := range runningAlerts {
		if name == alert {
			return t, true
		}
	}
	return "", false
}

// IsOfControlPlane reports whether problems of the type are failures of the control plane that [RunningFindings] has.
// They name no object, and concern every caller.
func (t Type) IsOfControlPlane() bool {
	return slices.Contains([]Type{APIServerFlapping, WritesRefused, ControllersStalled, SchedulerStalled}, t)
}

// An Identity tells a problem of [RunningFindings] from the others. Object has no UID, and is zero for the control plane.
type Identity struct {
	Type   Type
	Object state.Ref
}

// Identity returns the identity of the problem.
func (p *Problem) Identity() Identity {
	return Identity{p.Type, state.Ref{Kind: p.Kind, Namespace: p.Namespace, Name: p.Name}}
}

// RunningFindings holds the results of the checks that compare statuses with what runs.
type RunningFindings struct {
	Problems []Problem
	// Workloads has the histories of the workloads whose status is absent or outdated, as their pods show them. The keys have no UID.
	Workloads map[state.Ref]*state.History
	// Outdated has the reason for each check that cannot be made now. Its results are then the last known ones.
	Outdated map[Type]string
	// Incomplete has the reason for each check that may miss problems, such as a right that Rollcall lacks.
	Incomplete map[Type]string
	// Undecided has the faults that are no problems, but have not been seen to end: a new aggregator has not seen them for
	// long enough, or their evidence is gone. One without an object stands for all of its type.
	Undecided map[Identity]bool
}

// IsUndecided reports whether a fault that Problems lacks may be present nevertheless. r may be nil.
func (r *RunningFindings) IsUndecided(id Identity) bool {
	return r == nil || r.Outdated[id.Type] != "" || r.Undecided[id] || r.Undecided[Identity{Type: id.Type}]
}

// FreezesNodes reports whether a failure of the control plane keeps Kubernetes from marking nodes that fail. r may be nil.
func (r *RunningFindings) FreezesNodes() bool {
	isCause := func(p Problem) bool { return p.Type == ControllersStalled || p.Type == WritesRefused }
	return r != nil && slices.ContainsFunc(r.Problems, isCause)
}

// runningProblems returns the problems of the findings that are of the control plane, or the others.
func (f *Facts) runningProblems(ofControlPlane bool) (all []Problem) {
	if f.Running == nil {
		return nil
	}
	for _, p := range f.Running.Problems {
		if p.Type.IsOfControlPlane() != ofControlPlane {
			continue
		}
		if ofControlPlane {
			p.Count = 1
		}
		if f.Running.Outdated[p.Type] != "" {
			p.hold()
		}
		all = append(all, p)
	}
	return all
}

// ControlPlane returns the failures of the control plane, and of Rollcall's connection to it, the worst first.
func (f *Facts) ControlPlane() []Problem {
	return slices.SortedFunc(slices.Values(append(f.APIServer.problems(f.Now), f.runningProblems(true)...)), compare)
}

// stuckObjects lists the nodes that flap, the workloads whose pods are refused, and the overdue CronJobs.
func stuckObjects(f *Facts) []Problem { return f.runningProblems(false) }

// explainsPending reports whether a failure of the control plane is why a pod is pending.
func (f *Facts) explainsPending(pending *Problem) bool {
	if f.Running == nil {
		return false
	}
	return slices.ContainsFunc(f.Running.Problems, func(cause Problem) bool {
		isIgnored := pending.Node == "" && pending.Reason == ""
		wasNew := cause.Since-pending.Since < patience
		return (cause.Type == SchedulerStalled && isIgnored) || (cause.Type == WritesRefused && wasNew)
	})
}

// historiesByPods returns the current histories of [RunningFindings.Workloads].
func (f *Facts) historiesByPods() map[state.Ref]*state.History {
	if f.Running == nil || f.Running.Outdated[NoReadyPod] != "" {
		return nil
	}
	return f.Running.Workloads
}
