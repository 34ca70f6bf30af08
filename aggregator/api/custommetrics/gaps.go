package custommetrics

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A gap is a reason why some sums may be too low or outdated.
type gap struct {
	// pod is set if only the targets of that pod in the request's namespace are concerned. Otherwise node is, if only one is.
	pod, node string
	// isForeign is set for a target of another namespace.
	isForeign bool
	// why is for the namespace's users, so it names no node and nothing in another namespace.
	why string
}

// gapOf returns the first gap that may concern a pod, or nil.
func (found *reading) gapOf(pod *pods.Pod) *gap {
	for _, g := range found.gaps {
		isOnNode := g.pod == "" && !g.isForeign && (g.node == "" || g.node == pod.Node)
		if !found.isLocal || isOnNode || g.pod == pod.Name {
			return &g
		}
	}
	return nil
}

// gapsIn returns what would fail a strict query. For the rate of a pod, which can be omitted alone, any lost sample counts.
func (r *request) gapsIn(result *promql.Result, isRate bool) (all []gap) {
	c := &result.Coverage
	needsAll := isRate && r.selected != nil
	for _, a := range c.Uncollected {
		isOfVisiblePod := a.Target.Pod != "" && !a.Target.Hidden
		switch {
		case a.Slight && (!needsAll || !isOfVisiblePod):
		case a.Why == missed.WhyShared: // A recording rule may use a shared series for any pod.
			all = append(all, gap{why: "samples are missing: " + a.Reason()})
		case a.Target.Pod != "" && a.Target.Namespace == r.namespace:
			all = append(all, gap{pod: a.Target.Pod, why: fmt.Sprintf("scrapes of the pod %s are missing: %s", a.Target.Pod, a.Reason())})
		default:
			all = append(all, gap{node: a.Node, isForeign: a.Why == missed.WhyHidden, why: "samples are missing: " + a.Reason()})
		}
	}
	for _, m := range c.Lacking() {
		all = append(all, gap{node: m.Node, why: fmt.Sprintf("the samples of a node are missing (%s)", m.Outcome)})
	}
	for _, a := range c.Lost {
		if needsAll || a.Why == coverage.WrongClock {
			all = append(all, gap{node: a.Node, why: fmt.Sprintf("samples of a node are lost or misplaced (%s)", a.Why)})
		}
	}
	for _, a := range c.Unwatched {
		all = append(all, gap{node: a.Node, why: "the states of objects are unknown: " + a.Reason()})
	}
	if result.ReadsOthers {
		for i, g := range all {
			all[i] = gap{why: g.why}
		}
	}
	for rule := range result.FailedRules {
		why := fmt.Sprintf("the recording rule %s fails or is not loaded", rule.Name)
		if rule.Name == "" {
			why = "some recording rules are not loaded"
		}
		all = append(all, gap{why: why})
	}
	return all
}
