package problems

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// ByWorkload returns the problems of each workload that has any, the worst first. They include the problems of its pods, of their
// claims, of its Jobs and of its autoscalers. The keys have no UID.
func ByWorkload(f *Facts) map[state.Ref][]Problem {
	parts := f.workloadsOfParts()
	found := map[owner][]Problem{}
	for _, p := range runChecks(f) {
		for _, w := range f.workloadsOf(&p, parts) {
			found[w] = append(found[w], p)
		}
	}
	firing := map[owner][]Firing{}
	for _, a := range f.Alerts {
		for _, w := range f.workloadsOf(new(f.problemOf(a)), parts) {
			firing[w] = append(firing[w], a)
			found[w] = slices.Clip(found[w]) // This adds the key of a workload that has only alerts.
		}
	}
	all := make(map[state.Ref][]Problem, len(found))
	for w, own := range found {
		entries := withAlerts(f, firing[w], merged(f, own), func(Problem) bool { return true })
		if len(entries) > 0 {
			all[state.Ref{Kind: w.Kind, Namespace: w.namespace, Name: w.Name}] = entries
		}
	}
	return all
}

// workloadsOfParts returns the workloads of the claims that pods mount, and of the pods' controllers.
func (f *Facts) workloadsOfParts() map[owner][]owner {
	all := map[owner][]owner{}
	for name, o := range f.Pods {
		w := owner{name.Namespace, o.Workload(name.Name)}
		add := func(part state.Owner) {
			key := owner{name.Namespace, part}
			if !slices.Contains(all[key], w) {
				all[key] = append(all[key], w)
			}
		}
		if len(o.Owners) > 0 && o.Owners[0].Kind != state.KindNode {
			add(o.Owners[0])
		}
		add(w.Owner)
		if o.Pod.Finished() {
			continue
		}
		for _, c := range o.Pod.Spec.Claims {
			add(state.Owner{Kind: state.KindClaim, Name: claimOf(name, c).Name})
		}
	}
	return all
}

// workloadsOf returns the workloads that a problem concerns. parts is the result of [Facts.workloadsOfParts].
func (f *Facts) workloadsOf(p *Problem, parts map[owner][]owner) []owner {
	object := owner{p.Namespace, state.Owner{Kind: p.Kind, Name: p.Name}}
	mayHaveNoPod := p.Autoscaler != "" || p.Kind == state.KindJob || p.Kind == state.KindCronJob || slices.Contains(health.Kinds(), p.Kind) || f.historyOf(object) != nil
	switch {
	case p.Workload.Name != "":
		return []owner{{p.Namespace, p.Workload}}
	case len(parts[object]) > 0:
		return parts[object]
	case mayHaveNoPod:
		return []owner{object}
	}
	return nil
}
