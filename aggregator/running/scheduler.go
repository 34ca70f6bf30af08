package running

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// bindTimeout is how long the scheduler waits for the volumes of a pod before it reports a reason, in seconds.
const bindTimeout = 600

// scheduling describes the pods for which the default scheduler is responsible. Its times are in Unix seconds.
type scheduling struct {
	// ignored has the pods that have neither a node nor a reason.
	ignored map[state.Ref]*state.Object
	// newestHandled is the last creation of any other pod, and acted the last time at which one got its node or reason.
	newestHandled, acted int64
}

func (s *scheduling) add(ref state.Ref, o *state.Object) {
	scheduled := state.ConditionOf(o.Pod.Conditions, "PodScheduled")
	// A static pod names its node itself, and so does the pod of kubectl debug. Both look as if they had been scheduled.
	mayNameNode := o.Pod.Node != "" && (len(o.Owners) == 0 || o.Owners[0].Kind == state.KindNode)
	switch {
	case o.Pod.Spec.CustomScheduling, mayNameNode, scheduled.Reason == "SchedulingGated":
	case o.Pod.Node != "" || scheduled.Status != "":
		s.newestHandled = max(s.newestHandled, o.Created)
		s.acted = max(s.acted, scheduled.Since)
	case o.Deleting == 0 && !o.Pod.Finished() && !o.Pod.Spec.ClaimsDevices:
		if s.ignored == nil {
			s.ignored = map[state.Ref]*state.Object{}
		}
		s.ignored[ref] = o
	}
}

// A scheduler finds out whether the scheduler acts. It does not if a pod is ignored, and no other has been handled since.
// A long queue is therefore not enough, and neither is a pod that a plugin of the scheduler holds back while newer ones pass.
type scheduler struct {
	// since is from when pods have been ignored without a break, or 0. stalled is the start of the last problem, until
	// the scheduler acts again. Both are in Unix seconds.
	since, stalled int64
	// witness is the pod that has last shown the problem.
	witness state.Ref
}

func (s *scheduler) find(c *census) []suspect {
	acted := min(c.scheduling.acted, c.now)
	_, witness, exists := c.objects.Current(state.KindPod, s.witness.Namespace, s.witness.Name)
	if acted > s.stalled || (exists && witness.Pod.Node != "") {
		s.stalled = 0
	}
	pod, waiting := c.longestIgnored()
	if waiting == 0 {
		s.since = 0
	} else {
		s.since = max(earliest(s.since, waiting), acted)
	}
	p := about(state.Ref{}, problems.SchedulerStalled, problems.Critical, s.since, "The scheduler is not acting, so new pods get no node.")
	p.Message = describe(pod) + " has neither a node nor a reason."
	switch {
	case s.since != 0 && c.now-s.since >= patience:
		s.stalled = s.since
		s.witness = pod
		return []suspect{{Problem: p, isDue: true, isInaction: true}}
	case s.stalled != 0: // The evidence is gone, but nothing shows a recovery.
		return []suspect{{Problem: p, isUndecided: true}}
	case s.since != 0:
		return []suspect{{Problem: p}}
	}
	return nil
}

// longestIgnored returns the ignored pod that has waited longest, of those that no newer pod has passed. since is 0 if there is none.
func (c *census) longestIgnored() (longest state.Ref, since int64) {
	for pod, o := range c.scheduling.ignored {
		if o.Created < c.scheduling.newestHandled {
			continue
		}
		waiting := o.Created
		if c.awaitsVolume(pod.Namespace, o) {
			waiting += bindTimeout
		}
		isFirst := since == 0 || waiting < since || (waiting == since && pod.Compare(longest) < 0)
		if waiting <= c.now && isFirst {
			longest = pod
			since = waiting
		}
	}
	return longest, since
}

// awaitsVolume reports whether a pod has a claim that is not known to be bound.
func (c *census) awaitsVolume(namespace string, pod *state.Object) bool {
	return slices.ContainsFunc(pod.Pod.Spec.Claims, func(claim state.Claim) bool {
		_, o, exists := c.objects.Current(state.KindClaim, namespace, claim.Name)
		return !exists || o.Resource.Value("kube_persistentvolumeclaim_status_phase", "phase", "Bound") == 0
	})
}
