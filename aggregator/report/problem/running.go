package problem

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// readRunning reads the part of the findings that the caller may see. A failure of the control plane concerns every
// caller, but its evidence may name any object.
func (r *run) readRunning() {
	if r.Running == nil {
		return
	}
	all := r.Running()
	visible := &problems.RunningFindings{Workloads: map[state.Ref]*state.History{}, Outdated: all.Outdated, Undecided: all.Undecided}
	for _, p := range all.Problems {
		if p.Type.IsOfControlPlane() && !r.selectsAll() {
			p.Message = ""
		}
		if r.maySee(p) {
			visible.Problems = append(visible.Problems, p)
		}
	}
	for w, h := range all.Workloads {
		if r.concerns(w.Namespace) {
			visible.Workloads[w] = h
		}
	}
	r.facts.Running = visible

	for _, t := range problems.Types {
		isOfCluster := t.IsOfControlPlane() || t == problems.NodeFlapping
		isWanted := !r.pods.Empty()
		if isOfCluster {
			isWanted = !r.nodes.Empty()
		}
		if why := cmp.Or(all.Outdated[t], all.Incomplete[t]); why != "" && isWanted && !r.isSkipped(t) {
			r.skip(why, t)
		}
	}
}

func (r *run) maySee(p problems.Problem) bool {
	if p.Kind == state.KindNode {
		return r.facts.Nodes[p.Name] != nil && (r.omitsNodes || !r.nodes.Empty())
	}
	return p.Type.IsOfControlPlane() || r.concerns(p.Namespace)
}

// isSkipped reports whether a check is already known to be incomplete.
func (r *run) isSkipped(t problems.Type) bool {
	return slices.ContainsFunc(r.unchecked, func(u problems.Unchecked) bool { return slices.Contains(u.Types, t) })
}
