package health

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Workload holds the current objects of a workload. Its methods judge by the pods, because a controller's status may be stale.
type Workload struct {
	Kind state.Kind
	// Controller is nil unless the kind is among [Kinds], and is watched.
	Controller *state.Object
	// Pods omits the pods that have finished or are being deleted.
	Pods []*state.Object
	// ReplicaSets holds the ReplicaSets for which [OwnerOfReplicaSet] returns the workload.
	ReplicaSets []*state.History
}

// OwnerOfReplicaSet returns the workload whose desired pods a ReplicaSet states: its custom owner, or else the ReplicaSet
// itself. It reports false if the ReplicaSet wants no pod, or belongs to a Deployment.
func OwnerOfReplicaSet(h *state.History) (state.Ref, bool) {
	o := h.Last()
	owner := state.Owner{Kind: h.Kind, Name: h.Name}
	if len(o.Owners) > 0 {
		owner = o.Owners[0]
	}
	counts := IsCountedByPods(owner.Kind) && o.Deleting == 0 && desiredBy(h) > 0
	return state.Ref{Kind: owner.Kind, Namespace: h.Namespace, Name: owner.Name}, counts
}

func desiredBy(replicaSet *state.History) int {
	return int(replicaSet.Last().Resource.Value("kube_replicaset_spec_replicas"))
}

// Readiness returns the ready and the desired pods, or nil if they are unknown. Jobs and CronJobs have none.
func (w *Workload) Readiness() *Readiness {
	if IsCountedByPods(w.Kind) {
		return w.readinessWithoutStatus()
	}
	if w.Controller == nil {
		return nil
	}
	r := OfWorkload(w.Kind, w.Controller)
	if r == nil {
		return nil
	}
	var ready, unknown int
	for _, o := range w.Pods {
		if pod := OfPod(o); pod != nil {
			ready += pod.Ready
		} else {
			unknown++
		}
	}
	r.Ready = min(max(r.Ready, ready), ready+unknown) // The status decides only about pods that report no readiness.
	return r
}

func (w *Workload) readinessWithoutStatus() *Readiness {
	r := OfPods(w.Pods)
	if !w.isOfReplicaSets() {
		if r != nil {
			r.DesiredUnknown = w.Kind != state.KindPod
		}
		return r
	}
	if r == nil && len(w.Pods) > 0 {
		return nil
	}
	var sum Readiness
	if r != nil {
		sum.Ready = r.Ready
	}
	for _, h := range w.ReplicaSets {
		sum.Desired += desiredBy(h)
	}
	return &sum
}

// isOfReplicaSets reports whether known ReplicaSets state all pods that the workload should have.
func (w *Workload) isOfReplicaSets() bool {
	return len(w.ReplicaSets) > 0 && all(w.Pods, func(pod *state.Object) bool { return replicaSetOf(pod) != "" })
}

// replicaSetOf returns the name of a pod's ReplicaSet, or "".
func replicaSetOf(pod *state.Object) string {
	if len(pod.Owners) == 0 || pod.Owners[0].Kind != state.KindReplicaSet {
		return ""
	}
	return pod.Owners[0].Name
}

// IsOutageImpending reports whether the workload has no ready pod, and will be reported as down unless that changes.
func (w *Workload) IsOutageImpending() bool {
	r := w.Readiness()
	if !r.Lacks() || r.Ready > 0 {
		return false
	}
	if len(w.Pods) > 0 && all(w.Pods, mayWaitForever) {
		return false
	}
	if isBoundToNodes(w.Kind) && len(w.Pods) > 0 && all(w.Pods, isOnLostNode) {
		return false
	}
	if w.Controller != nil {
		neverStarts := len(w.Pods) == 0 && isPaused(w.Controller) && StatusOf(w.Kind, w.Controller).Existing == 0
		return w.Controller.Deleting == 0 && !neverStarts
	}
	runsForever := func(pod *state.Object) bool { return pod.Pod.Spec.RestartPolicy == "Always" }
	return w.Kind != state.KindPod && (w.isOfReplicaSets() || slices.ContainsFunc(w.Pods, runsForever))
}

// isOnLostNode reports whether a pod is not ready although its containers are, as the node controller leaves it.
func isOnLostNode(pod *state.Object) bool {
	isUnready := func(c state.ContainerStatus) bool { return !c.Ready }
	return len(pod.Pod.Containers) > 0 && !slices.ContainsFunc(pod.Pod.Containers, isUnready)
}

// mayWaitForever reports whether a pod has no node because it is a placeholder, or is held back.
func mayWaitForever(pod *state.Object) bool {
	return IsHeldBack(pod) || (pod.Pod.Node == "" && pod.Pod.Spec.LowPriority)
}

// A Schedule is the state of a CronJob. Its times are in Unix seconds, or 0.
type Schedule struct {
	Suspended   bool  `json:"suspended,omitempty"`
	LastSuccess int64 `json:"lastSuccess,omitempty"`
	// NextRun is in the past if that run has not started.
	NextRun int64 `json:"nextRun,omitempty"`
}

// ScheduleOf returns the state of a CronJob.
func ScheduleOf(cronJob *state.Object) *Schedule {
	r := cronJob.Resource
	return &Schedule{
		Suspended:   r.Value("kube_cronjob_spec_suspend") == 1,
		LastSuccess: int64(r.Value("kube_cronjob_status_last_successful_time")),
		NextRun:     int64(r.Value("kube_cronjob_next_schedule_time")),
	}
}
