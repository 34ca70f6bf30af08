package health

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// outagePatience is how long a workload may have no ready pod, in seconds. It is enough to move a single pod.
	outagePatience = 120
	// startPatience applies instead while a workload starts, in seconds. It is a Deployment's default progress deadline.
	startPatience = 600
)

// An Outage is a time in which a workload has had no ready pod, although it should have some.
type Outage struct {
	Spell
	history *state.History
	now     int64
}

// LastOutage returns the most recent outage in the history of a workload, or nil.
func LastOutage(h *state.History, now int64) *Outage {
	spell, found := lastSpell(h, now, func(o *state.Object) bool { return isDown(h.Kind, o) })
	if !found {
		return nil
	}
	return &Outage{spell, h, now}
}

// isDown reports whether a version of a workload lacks a ready pod. o may be nil.
func isDown(kind state.Kind, o *state.Object) bool {
	return needsPods(kind, o) && OfWorkload(kind, o).Ready == 0
}

func needsPods(kind state.Kind, o *state.Object) bool {
	if o == nil || o.Deleting != 0 {
		return false
	}
	r := OfWorkload(kind, o)
	return r != nil && r.Desired > 0
}

// Overdue reports whether the outage continues, and has lasted too long. Brief faults that recur are not overdue.
func (o *Outage) Overdue() bool {
	prevails := o.downtimeSince(o.now-2*outagePatience) >= outagePatience
	return o.continues() && prevails && !o.Starting()
}

// continues reports whether the outage is ongoing, or is in a break and has resumed after an earlier break.
func (o *Outage) continues() bool {
	hasResumed := o.Seconds < o.Until-o.Since
	mayResume := o.MayContinue(o.now) && needsPods(o.history.Kind, o.history.Last())
	return o.Ongoing || (hasResumed && mayResume)
}

// downtimeSince returns the seconds of the outage after a time, without its breaks.
func (o *Outage) downtimeSince(from int64) int64 {
	from = max(from, o.Since)
	seconds := o.Until - from
	versions := o.history.Versions
	for i := o.first; i < o.last; i++ {
		if !isDown(o.history.Kind, versions[i].Object) {
			seconds -= max(0, versions[i+1].At-max(versions[i].At, from))
		}
	}
	return max(0, seconds)
}

// Starting reports whether the outage is a first start, a start from zero pods or a rollout, and may still end by itself.
func (o *Outage) Starting() bool {
	return o.Seconds < startPatience && o.isStart()
}

// isStart reports whether the outage began with a start, and the workload has not failed after it.
func (o *Outage) isStart() bool { return o.beganWithStart() && !o.hasFailedAfterStart() }

// hasFailedAfterStart reports whether the present specification had a ready pod during the outage, and has lacked one for
// the usual patience since.
func (o *Outage) hasFailedAfterStart() bool {
	generation := metricsOf(o.history.Kind).generation
	present := o.history.Last().Resource.Value(generation)
	for _, v := range o.history.Versions[o.first:o.last] {
		wasReady := needsPods(o.history.Kind, v.Object) && !isDown(o.history.Kind, v.Object)
		if wasReady && v.Object.Resource.Value(generation) == present {
			return o.downtimeSince(v.At) >= outagePatience
		}
	}
	return false
}

func (o *Outage) beganWithStart() bool {
	versions := o.history.Versions
	if o.first == 0 {
		oldest := versions[0].Object
		// The start may have ended before the history begins.
		wasComplete := oldest.Resource.Value("kube_deployment_status_condition", "status", "true", "reason", "NewReplicaSetAvailable") == 1
		isNew := o.Since-oldest.Created < startPatience
		return (isNew && !wasComplete) || o.beganInRollout()
	}
	before := versions[o.first-1].Object
	if before == nil {
		return true
	}
	// A new DaemonSet also begins without desired pods.
	readiness := OfWorkload(o.history.Kind, before)
	return readiness == nil || readiness.Desired == 0 || o.beganInRollout()
}

// beganInRollout reports whether a rollout was in progress at the start of the outage. A controller may report it a moment later.
func (o *Outage) beganInRollout() bool {
	versions := o.history.Versions[o.first:]
	for _, v := range versions {
		if v.At > versions[0].At+maxBreak {
			break
		}
		if v.Object != nil && o.isRollingOut(v.Object.Resource) {
			return true
		}
	}
	return false
}

func (o *Outage) isRollingOut(r *state.Resource) bool {
	switch o.history.Kind {
	case state.KindDeployment:
		isProgressing := slices.ContainsFunc([]string{"NewReplicaSetCreated", "FoundNewReplicaSet", "ReplicaSetUpdated"}, func(reason string) bool {
			return r.Value("kube_deployment_status_condition", "condition", "Progressing", "status", "true", "reason", reason) == 1
		})
		// With the strategy Recreate, the condition changes only after the old pods have ended, and not at all for a rollback.
		endsOldPods := r.Value("kube_deployment_status_replicas_updated") == 0 && o.wasEdited(r)
		return mayStopAllPods(r) && (isProgressing || endsOldPods)
	case state.KindStatefulSet:
		hasUpdate := r.Label("kube_statefulset_status_update_revision", "revision") != r.Label("kube_statefulset_status_current_revision", "revision")
		// With OnDelete or a partition, the revisions differ indefinitely. A history that begins with the outage cannot show an edit.
		mayBeRecent := o.first == 0 || o.wasEdited(r)
		return hasUpdate && mayBeRecent
	default:
		return o.wasEdited(r)
	}
}

// mayStopAllPods reports whether the strategy of a Deployment allows a rollout to leave it without a ready pod.
func mayStopAllPods(r *state.Resource) bool {
	maxUnavailable, isRolling := r.Lookup("kube_deployment_spec_strategy_rollingupdate_max_unavailable")
	if !isRolling {
		return true
	}
	if r.Value("kube_deployment_spec_strategy_rollingupdate_max_surge") == 0 {
		maxUnavailable = max(maxUnavailable, 1) // as in the controller, which could otherwise replace no pod
	}
	return maxUnavailable >= r.Value("kube_deployment_spec_replicas")
}

// wasEdited reports whether a version has another specification than the workload had shortly before the outage.
func (o *Outage) wasEdited(r *state.Resource) bool {
	generation := metricsOf(o.history.Kind).generation
	for during, earlier := range o.history.States() {
		if during.To > o.Since-startPatience {
			return earlier.Resource.Value(generation) != r.Value(generation)
		}
	}
	return false
}

// NoReadyPod returns the sentence about an outage. name may include the namespace.
func NoReadyPod(kind state.Kind, name string) string {
	return "No pod of " + string(kind) + " " + name + " is ready."
}
