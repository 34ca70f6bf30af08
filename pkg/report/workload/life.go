package workload

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The reasons for the end of a pod, besides those that Kubernetes reports, such as Evicted.
const (
	Completed = "Completed"
	Deleted   = "Deleted"
)

// maxDelay is the time in which a working watch delivers a change, in seconds. It includes the
// difference between the clocks of a node and an aggregator.
const maxDelay = 60

// A Life is a pod as of the end of a period.
type Life struct {
	*state.History
	// Object is the last state before the end of the period or, if the pod was first seen later, its
	// first state.
	*state.Object
	// Began is the time at which the pod started or was first seen, whichever is earlier.
	Began int64
	// End is the time at which the pod finished or was deleted, and Reason is why. End is 0 if the pod
	// had not ended by the end of the period.
	End    int64
	Reason string

	period period.Period
}

// LifeOf returns the life of a pod. It returns false if the history has no state of a pod.
func LifeOf(h *state.History, p period.Period) (Life, bool) {
	l := Life{History: h, period: p}
	if h.Kind != state.KindPod {
		return l, false
	}
	for during, o := range h.States() {
		if l.Object == nil {
			l.Began = during.From
		} else if during.From >= p.To {
			break
		}
		l.Object, l.Began = o, min(l.Began, cmp.Or(o.Pod.Started, l.Began))
		if l.End == 0 && o.Pod.Finished() {
			l.End, l.Reason = finish(o, during.From)
		}
	}
	if l.Object == nil {
		return l, false
	}
	if l.End == 0 {
		l.End, l.Reason = h.Ended(), cmp.Or(disruption(l.Pod), Deleted)
	}
	if l.End == 0 || l.End >= p.To {
		l.End, l.Reason = 0, ""
	}
	return l, true
}

// Overlaps reports whether the pod was pending or running in the period.
func (l *Life) Overlaps() bool {
	return l.Began < l.period.To && (l.End == 0 || l.End >= l.period.From)
}

// finish returns when and why a pod finished, from the first state in which it has.
func finish(o *state.Object, seen int64) (at int64, reason string) {
	var failure string
	for _, c := range o.Pod.Containers {
		if t := c.Terminated; t != nil {
			at = max(at, t.Finished)
			if t.ExitCode != 0 && failure != state.OOMKilled {
				failure = t.Reason
			}
		}
	}
	switch {
	case o.Deleting != 0:
		reason = Deleted
	case o.Pod.Phase == "Succeeded":
		reason = Completed
	default:
		reason = cmp.Or(failure, o.Pod.Phase)
	}
	return min(cmp.Or(at, seen), seen), cmp.Or(disruption(o.Pod), reason)
}

// disruption returns the reason why Kubernetes ends a pod, or "".
func disruption(p *state.Pod) string {
	for _, c := range p.Conditions {
		if c.Type == "DisruptionTarget" && c.Status == "True" {
			return cmp.Or(p.Reason, c.Reason)
		}
	}
	return p.Reason
}

// Status returns the status of a container, which is zero until the kubelet reports one.
func Status(p *state.Pod, container string) state.ContainerStatus {
	for _, c := range p.Containers {
		if c.Name == container {
			return c
		}
	}
	return state.ContainerStatus{}
}

func (l *Life) within(t int64) bool { return l.period.From <= t && t < l.period.To }

// Terminations returns the terminations of a container in the period, oldest first. Each occurs once,
// although the status shows it first as the state and then as the last state.
func (l *Life) Terminations(container string) (all []state.Termination) {
	known := map[[2]int64]bool{}
	for during, o := range l.States() {
		status := Status(o.Pod, container)
		for _, t := range []*state.Termination{status.Last, status.Terminated} {
			if t == nil || known[[2]int64{t.Started, t.Finished}] {
				continue
			}
			known[[2]int64{t.Started, t.Finished}] = true
			// A termination belongs to the period in which it was seen, unless it was seen late. Otherwise
			// one at the end of a period would be in no period's log.
			ended, at := *t, during.From
			ended.Finished = cmp.Or(t.Finished, at)
			if ended.Finished < at-maxDelay {
				at = ended.Finished
			}
			if l.within(at) {
				all = append(all, ended)
			}
		}
	}
	return all
}

// Restarts returns the number of restarts of a container in the period. Of those before the pod was
// first seen, only the last has a time. The others count if the pod began in the period. The restart
// of a vanished container counts once the container runs again.
func (l *Life) Restarts(container string) (n int) {
	counted, first := int32(0), true
	for during, o := range l.States() {
		status := Status(o.Pod, container)
		restarts := status.CertainRestarts()
		if first && o.Pod.Finished() && status.Last != nil && !status.Last.Unknown() {
			// The kubelet counts no restart for a missing container that has an earlier termination.
			restarts = status.Restarts
		}
		switch more := int(restarts - counted); {
		case more <= 0:
		case l.within(during.From) && (!first || l.Began >= l.period.From):
			n += more
		case first && during.From >= l.period.From && status.Last != nil && l.within(cmp.Or(status.Last.Finished, status.Running)):
			n++
		}
		counted, first = max(counted, restarts), false
	}
	return n
}

// memoryLimit returns the limit that applied to a container at a time, in bytes: its own, or else
// that of the pod. It returns 0 if there was none.
func (l *Life) memoryLimit(container string, at int64) uint64 {
	var spec *state.PodSpec
	for during, o := range l.States() {
		if spec == nil || during.From < at {
			spec = o.Pod.Spec
		}
	}
	var own float64
	if i := slices.IndexFunc(spec.Containers, func(c state.Container) bool { return c.Name == container }); i >= 0 {
		own = spec.Containers[i].Limits.Of("memory")
	}
	return uint64(cmp.Or(own, spec.Limits.Of("memory")))
}
