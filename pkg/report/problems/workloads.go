package problems

import (
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The built-in alerts about the pods and the autoscaler of a workload. They have [WorkloadKindLabel] and [WorkloadLabel].
const (
	WorkloadDownAlert      = "WorkloadDown"
	AutoscalerFailingAlert = "AutoscalerFailing"
)

// An owner identifies a workload, or another object.
type owner struct {
	namespace string
	state.Owner
}

func ownerOfHistory(h *state.History) owner {
	return owner{h.Namespace, state.Owner{Kind: h.Kind, Name: h.Name}}
}

func aboutWorkload(w owner, t Type, s Severity) Problem {
	return Problem{Type: t, Severity: s, Kind: w.Kind, Namespace: w.namespace, Name: w.Name}
}

// podsOf returns the pods of a workload that have not finished and are not being deleted.
func (f *Facts) podsOf(w owner) []*state.Object {
	if f.podsByWorkload == nil {
		f.podsByWorkload = map[owner][]*state.Object{}
		for name, o := range f.Pods {
			if o.Deleting == 0 && !o.Pod.Finished() {
				key := owner{name.Namespace, o.Workload(name.Name)}
				f.podsByWorkload[key] = append(f.podsByWorkload[key], o)
			}
		}
	}
	return f.podsByWorkload[w]
}

// outageOf returns the outage of a workload that may continue, or nil.
func (f *Facts) outageOf(h *state.History) *health.Outage {
	outage := health.LastOutage(h, f.Now)
	if outage == nil || !outage.MayContinue(f.Now) {
		return nil
	}
	var lastChange int64
	for _, o := range f.podsOf(ownerOfHistory(h)) {
		lastChange = max(lastChange, o.Created, state.ConditionOf(o.Pod.Conditions, "Ready").Since)
	}
	outage.Backdate(lastChange)
	return outage
}

// workloadHistories returns the history of each workload, as its pods show it if its status is absent or outdated.
func (f *Facts) workloadHistories() []*state.History {
	byPods := f.historiesByPods()
	all := slices.Collect(maps.Values(byPods))
	for i := range f.Workloads {
		h := &f.Workloads[i]
		if byPods[state.Ref{Kind: h.Kind, Namespace: h.Namespace, Name: h.Name}] == nil {
			all = append(all, h)
		}
	}
	return all
}

// noReadyPods lists the workloads that are down, the largest as the worst.
func noReadyPods(f *Facts) (all []Problem) {
	for _, h := range f.workloadHistories() {
		outage := f.outageOf(h)
		if outage == nil || !outage.Overdue() || f.isExcused(h, outage) {
			continue
		}
		p := aboutWorkload(ownerOfHistory(h), NoReadyPod, Critical)
		p.Since = outage.Since
		p.Detail = health.NoReadyPod(h.Kind, h.Name)
		p.weight = float64(health.Size(h.Kind, h.Last()))
		all = append(all, p)
	}
	return all
}

func (f *Facts) isExcused(h *state.History, outage *health.Outage) bool {
	return outage.Excuse(f.podsOf(ownerOfHistory(h)), func(name string) *state.Object { return f.Nodes[name] }) != ""
}

// troubledAutoscalers lists the workloads whose autoscalers fail or are at their maximum, the longest trouble as the worst.
func troubledAutoscalers(f *Facts) (all []Problem) {
	for i := range f.Autoscalers {
		h := &f.Autoscalers[i]
		target := owner{h.Namespace, h.Last().Resource.ScaleTarget()}
		var found []Problem
		failure := health.LastingFailure(h, f.Now)
		if failure != nil && !f.awaitsStart(failure, target) {
			found = append(found, aboutAutoscaler(h.Name, target, AutoscalerFailing, failure))
		}
		if limit := health.LastingLimit(h, f.Now); limit != nil {
			found = append(found, aboutAutoscaler(h.Name, target, AutoscalerAtMaximum, limit))
		}
		if len(found) == 0 {
			continue
		}
		for j := range found[1:] {
			found[0].absorb(&found[1+j])
		}
		all = append(all, found[0])
	}
	return all
}

// awaitsStart reports whether an autoscaler lacks its metric while its workload is starting.
func (f *Facts) awaitsStart(failure *health.LastingTrouble, target owner) bool {
	h := f.historyOf(target)
	if failure.Fault != health.LacksMetric || h == nil {
		return false
	}
	outage := f.outageOf(h)
	return outage != nil && outage.Ongoing && (outage.Starting() || f.isExcused(h, outage))
}

func aboutAutoscaler(name string, target owner, t Type, trouble *health.LastingTrouble) Problem {
	p := aboutWorkload(target, t, Warning)
	p.Autoscaler = name
	p.Since = trouble.Since
	p.Reason = trouble.Reason
	p.Detail = "Autoscaler " + name + " of " + string(target.Kind) + " " + target.Name + " " + trouble.Predicate() + "."
	p.weight = -float64(trouble.Since)
	p.lacksMetric = trouble.Fault == health.LacksMetric
	p.related = []owner{{target.namespace, state.Owner{Kind: state.KindAutoscaler, Name: name}}}
	return p
}

// scaleTarget returns the workload of an autoscaler. It is zero if the autoscaler is unknown.
func (f *Facts) scaleTarget(autoscaler Name) state.Owner {
	h := f.historyOf(owner{autoscaler.Namespace, state.Owner{Kind: state.KindAutoscaler, Name: autoscaler.Name}})
	if h == nil {
		return state.Owner{}
	}
	return h.Last().Resource.ScaleTarget()
}

// historyOf returns the history of a workload or an autoscaler, or nil.
func (f *Facts) historyOf(object owner) *state.History {
	if f.histories == nil {
		f.histories = map[owner]*state.History{}
		for _, h := range f.workloadHistories() {
			f.histories[ownerOfHistory(h)] = h
		}
		for i := range f.Autoscalers {
			f.histories[ownerOfHistory(&f.Autoscalers[i])] = &f.Autoscalers[i]
		}
	}
	return f.histories[object]
}
