package problems

import (
	"cmp"

	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Selection restricts problems to a node with its pods, to a pod, or to a workload with its pods. The problems
// of a pod include those of its claims. The zero Selection has all problems.
type Selection struct {
	Node string
	// Pod and Workload are in the only namespace of the facts.
	Pod      string
	Workload state.Owner
}

// selects returns a function that reports whether a problem is within [Facts.Selection].
func (f *Facts) selects() func(Problem) bool {
	s := f.Selection
	if s == (Selection{}) {
		return func(Problem) bool { return true }
	}
	claims := map[Name]bool{}
	for pod, o := range f.Pods {
		if len(o.Pod.Spec.Claims) > 0 && s.has(aboutPod(pod, o, "", "", "")) {
			for _, c := range o.Pod.Spec.Claims {
				claims[claimOf(pod, c)] = true
			}
		}
	}
	return func(p Problem) bool {
		return s.has(p) || p.Kind == state.KindClaim && claims[Name{p.Namespace, p.Name}]
	}
}

func (s Selection) has(p Problem) bool {
	object := state.Owner{Kind: p.Kind, Name: p.Name}
	onNode := s.Node == "" || s.Node == p.Node || object == state.Owner{Kind: state.KindNode, Name: s.Node}
	isPod := s.Pod == "" || object == state.Owner{Kind: state.KindPod, Name: s.Pod}
	ofWorkload := s.Workload.Name == "" || workload.Is(s.Workload, p.Workload) || workload.Is(s.Workload, object)
	return onNode && isPod && ofWorkload
}

// claimOf returns the name of a claim that a pod mounts. That of an ephemeral volume follows from the pod's.
func claimOf(pod Name, c state.Claim) Name {
	return Name{pod.Namespace, cmp.Or(c.Name, pod.Name+"-"+c.Volume)}
}
