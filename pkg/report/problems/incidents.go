package problems

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// sameIncident is how far apart a crash loop and failures of requests may begin to be one incident, in seconds.
	sameIncident = 300
	// maxWorkloadsOfNode limits the workloads in the entry of a node, so that it stays readable. Others keep their entries.
	maxWorkloadsOfNode = 10
)

// An incident holds the entries of one workload that may have one cause. Each list has the worst first.
type incident struct {
	workload owner
	// ofPods has the crash loops, and the pods that cannot start or are pending.
	ofPods []*Problem
	// refused, down, failing and rollout may be nil.
	refused, down, failing, rollout *Problem
	// withoutMetrics has the autoscalers that lack their metrics.
	withoutMetrics []*Problem
}

// mergeIncidents merges the effects of a fault into the entry of their cause. The problems must be sorted and grouped.
func mergeIncidents(f *Facts, all []Problem) []Problem {
	nodes := map[string]*Problem{}
	for i := range all {
		if p := &all[i]; p.Type == NodeNotReady {
			nodes[p.Name] = p
		}
	}
	for _, in := range incidentsOf(all) {
		cause, effects := in.causeAndEffects(f)
		if cause == nil {
			continue
		}
		if cause == in.down {
			node := f.failedNodeOf(in.workload, nodes)
			if node != nil && node.workloads < maxWorkloadsOfNode {
				node.absorbOutage(in.workload, in.down)
				cause = node
			}
		}
		for _, effect := range effects {
			cause.absorb(effect)
		}
	}
	return slices.DeleteFunc(all, func(p Problem) bool { return p.absorbed })
}

// incidentsOf sorts problems by their workloads, in the order of each workload's first problem.
func incidentsOf(all []Problem) (incidents []*incident) {
	byWorkload := map[owner]*incident{}
	incidentOf := func(p *Problem) *incident {
		w := ownerOf(p)
		if byWorkload[w] == nil {
			byWorkload[w] = &incident{workload: w}
			incidents = append(incidents, byWorkload[w])
		}
		return byWorkload[w]
	}
	for i := range all {
		switch p := &all[i]; {
		case p.held: // In another entry, it would seem current.
		case p.Type == CrashLoop, p.Type == CannotStart, p.Type == Pending:
			in := incidentOf(p)
			in.ofPods = append(in.ofPods, p)
		case p.Type == PodsRefused:
			incidentOf(p).refused = p
		case p.Type == NoReadyPod:
			incidentOf(p).down = p
		case p.Type == FailingRequests:
			incidentOf(p).failing = p
		case p.Type == BadRollout:
			incidentOf(p).rollout = p
		case p.lacksMetric:
			in := incidentOf(p)
			in.withoutMetrics = append(in.withoutMetrics, p)
		}
	}
	return incidents
}

// causeAndEffects returns the entry of the cause, and the other entries that it explains. cause is nil if there is no effect.
func (in *incident) causeAndEffects(f *Facts) (cause *Problem, effects []*Problem) {
	first := cmp.Or(in.down, in.failing, in.rollout)
	if first == nil && len(in.withoutMetrics) == 0 {
		return nil, nil
	}
	cause, isDown := in.causeInPods(f, first)
	cause = cmp.Or(cause, first)
	effects = []*Problem{in.down, in.failing, in.rollout}
	if isDown {
		effects = append(effects, in.withoutMetrics...)
	}
	return cause, slices.DeleteFunc(effects, func(p *Problem) bool { return p == nil || p == cause })
}

// causeInPods returns the entry about pods that explains the first effect, or nil. It also reports whether no pod of the
// workload works. effect may be nil.
func (in *incident) causeInPods(f *Facts, effect *Problem) (cause *Problem, isDown bool) {
	for _, p := range in.ofPods {
		// Crashing pods may be ready for moments, and some kinds of workloads report no readiness.
		if in.down != nil || p.Count >= len(f.podsOf(in.workload)) {
			return p, true
		}
	}
	if in.refused != nil && in.down != nil {
		return in.refused, true
	}
	for _, p := range in.ofPods {
		if p.Type == CrashLoop && f.beganWith(p, effect) {
			return p, false
		}
	}
	return nil, in.down != nil
}

// beganWith reports whether a crash loop began at about the time of another problem, which may be nil.
func (f *Facts) beganWith(loop, other *Problem) bool {
	pod := f.Pods[Name{loop.Namespace, loop.Name}]
	c := statusOf(pod, loop.Container)
	last := cmp.Or(c.Terminated, c.Last)
	if other == nil || last == nil {
		return false
	}
	began := max(pod.Created, last.Finished-loopLength(c.Restarts, length(last)))
	return max(began-other.Since, other.Since-began) <= sameIncident
}

// failedNodeOf returns the entry of one of a workload's nodes if all its pods are on nodes that have one, or else nil.
func (f *Facts) failedNodeOf(w owner, nodes map[string]*Problem) (first *Problem) {
	for _, o := range f.podsOf(w) {
		node := nodes[o.Pod.Node]
		if node == nil {
			return nil
		}
		if first == nil || node.Name < first.Name {
			first = node
		}
	}
	return first
}

// absorbOutage adds the outage of a workload to the entry of its node. The text names the namespace, because a node
// has the workloads of several namespaces.
func (p *Problem) absorbOutage(w owner, outage *Problem) {
	outage.Detail = health.NoReadyPod(w.Kind, w.namespace+"/"+w.Name)
	p.absorb(outage)
	p.related = append(p.related, w)
	p.workloads++
}

// absorb adds the text, the severity and the types of an effect to p.
func (p *Problem) absorb(effect *Problem) {
	p.Detail += " " + effect.Detail
	p.Severity = min(p.Severity, effect.Severity)
	p.related = append(p.related, effect.related...)
	for _, t := range append([]Type{effect.Type}, effect.Effects...) {
		if !slices.Contains(p.Effects, t) {
			p.Effects = append(p.Effects, t)
		}
	}
	effect.absorbed = true
}

// ownerOf returns the object of a problem. The entry of a pod stands for all pods of its workload.
func ownerOf(p *Problem) owner {
	if p.Kind == state.KindPod && p.Workload.Name != "" {
		return owner{p.Namespace, p.Workload}
	}
	return owner{p.Namespace, state.Owner{Kind: p.Kind, Name: p.Name}}
}
