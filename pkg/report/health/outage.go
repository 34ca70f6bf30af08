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
}

// LastOutage returns the most recent outage in the history of a workload, or nil.
func LastOutage(h *state.History, now int64) *Outage {
	spell, found := lastSpell(h, now, func(o *state.Object) bool {
		r := OfWorkload(h.Kind, o)
		return r.Lacks() && r.Ready == 0 && o.Deleting == 0
	})
	if !found {
		return nil
	}
	return &Outage{spell, h}
}

// Overdue reports whether the outage is ongoing, and has lasted too long.
func (o *Outage) Overdue() bool {
	return o.Ongoing && o.Seconds >= outagePatience && !o.Starting()
}

// Starting reports whether the outage is a first start, a start from zero pods or a rollout, and may still end by itself.
func (o *Outage) Starting() bool {
	if o.Seconds >= startPatience {
		return false
	}
	versions := o.history.Versions
	if o.first == 0 {
		return o.Since-versions[0].Object.Created < startPatience || o.beganInRollout()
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
		// With the strategy Recreate, the condition changes only after the old pods have ended.
		return isProgressing || (r.Value("kube_deployment_status_replicas_updated") == 0 && o.wasEdited(r))
	case state.KindStatefulSet:
		return r.Label("kube_statefulset_status_update_revision", "revision") != r.Label("kube_statefulset_status_current_revision", "revision")
	default:
		return o.wasEdited(r)
	}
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
