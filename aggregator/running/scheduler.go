package running

import (
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// scheduling describes the pods for which the default scheduler is responsible. Its times are in Unix seconds.
type scheduling struct {
	// ignored has the creation of each pod that has neither a node nor a reason.
	ignored map[state.Ref]int64
	// newestHandled is the last creation of any other pod, and acted the last time at which one got its node or reason.
	newestHandled, acted int64
}

func (s *scheduling) add(ref state.Ref, o *state.Object) {
	scheduled := state.ConditionOf(o.Pod.Conditions, "PodScheduled")
	isStatic := len(o.Owners) > 0 && o.Owners[0].Kind == state.KindNode
	switch {
	case o.Pod.Spec.CustomScheduling, isStatic, scheduled.Reason == "SchedulingGated":
	case o.Pod.Node != "" || scheduled.Status != "":
		s.newestHandled = max(s.newestHandled, o.Created)
		s.acted = max(s.acted, scheduled.Since)
	case o.Deleting == 0 && !o.Pod.Finished():
		if s.ignored == nil {
			s.ignored = map[state.Ref]int64{}
		}
		s.ignored[ref] = o.Created
	}
}

// A scheduler finds out whether the scheduler acts. It does not if a pod is ignored, and no other has been handled since.
// A long queue is therefore not enough, and neither is a pod that a plugin of the scheduler holds back while newer ones pass.
type scheduler struct {
	// since is from when pods have been ignored without a break, in Unix seconds, or 0.
	since int64
	// witness is the pod that has shown the failure, or zero.
	witness state.Ref
}

func (s *scheduler) find(c *census) []suspect {
	// A pod that names its node looks handled too, as that of kubectl debug does. It must not end the problem.
	if _, isStillIgnored := c.scheduling.ignored[s.witness]; isStillIgnored {
		return []suspect{schedulerStalled(s.witness, s.since, true)}
	}
	s.witness = state.Ref{}
	pod, created := c.scheduling.oldestIgnored()
	if pod.Name == "" {
		s.since = 0
		return nil
	}
	s.since = max(earliest(s.since, created), min(c.scheduling.acted, c.now))
	isDue := c.now-s.since >= patience
	if isDue {
		s.witness = pod
	}
	return []suspect{schedulerStalled(pod, s.since, isDue)}
}

// oldestIgnored returns the oldest ignored pod that no newer one has passed, or zero.
func (s *scheduling) oldestIgnored() (oldest state.Ref, oldestCreated int64) {
	for pod, created := range s.ignored {
		isOlder := oldest.Name == "" || created < oldestCreated || (created == oldestCreated && pod.Compare(oldest) < 0)
		if created >= s.newestHandled && isOlder {
			oldest = pod
			oldestCreated = created
		}
	}
	return oldest, oldestCreated
}

func schedulerStalled(pod state.Ref, since int64, isDue bool) suspect {
	p := about(state.Ref{}, problems.SchedulerStalled, problems.Critical, since, "The scheduler is not acting, so new pods get no node.")
	p.Message = describe(pod) + " has neither a node nor a reason."
	return suspect{Problem: p, isDue: isDue, isInaction: true}
}
