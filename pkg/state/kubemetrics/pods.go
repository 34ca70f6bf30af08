package kubemetrics

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

var pods = subject{state.KindPod, "kube_pod", identity{namespaceLabel, "pod", "uid"}}

// otherReason replaces a reason that is not in one of the next two lists.
const otherReason = "Other"

var (
	podReasons = []string{
		"Evicted", "NodeAffinity", "NodeLost", "PreemptionByScheduler", "SchedulingGated", "Shutdown", "TerminationByKubelet", "UnexpectedAdmissionError",
	}
	disruptionReasons = []string{"DeletionByPodGC", "DeletionByTaintManager", "EvictionByEvictionAPI", "PreemptionByScheduler", "TerminationByKubelet"}
)

func podFamilies() []*Family {
	return []*Family{
		pods.created(), pods.deleting(), pods.labels(), pods.owner(),
		pods.family("_info", "node host_ip pod_ip created_by_kind created_by_name priority_class host_network", "1 for each pod.", func(e *emitter, o *state.Object) {
			p, owner := o.Pod, controller(o)
			e.add(1, nodeLabel, p.Node, "host_ip", p.HostIP, "pod_ip", p.IP, "created_by_kind", string(owner.Kind), "created_by_name", owner.Name,
				"priority_class", p.Spec.PriorityClass, "host_network", strconv.FormatBool(p.Spec.HostNetwork))
		}),
		pods.family("_restart_policy", "type", "1, with the pod's restart policy.", func(e *emitter, o *state.Object) {
			e.add(1, "type", o.Pod.Spec.RestartPolicy)
		}),
		pods.family("_start_time", "", "When the kubelet accepted the pod, in Unix seconds.", func(e *emitter, o *state.Object) { e.time(o.Pod.Started) }),
		pods.family("_completion_time", "", "The latest end of a main container that is terminated, in Unix seconds.", func(e *emitter, o *state.Object) {
			var last int64
			for _, c := range containers(o.Pod, false) {
				if c != nil && c.Terminated != nil {
					last = max(last, c.Terminated.Finished)
				}
			}
			e.time(last)
		}),
		pods.family("_status_phase", "phase", "1 for the pod's phase, 0 for the others.", func(e *emitter, o *state.Object) {
			e.oneOf("phase", o.Pod.Phase, "Pending", "Running", "Succeeded", "Failed", "Unknown")
		}),
		pods.family("_status_qos_class", "qos_class", "1 for the pod's quality of service class, 0 for the others.", func(e *emitter, o *state.Object) {
			e.oneOf("qos_class", o.Pod.Spec.QOS, "BestEffort", "Burstable", "Guaranteed")
		}),
		pods.family("_status_reason", "reason", "1 for each reason why the pod was stopped or cannot start, such as Evicted.", reasons),
		podCondition("DisruptionTarget", "_status_disruption_reason", "reason", "1, with the reason why the pod is about to be stopped.", func(e *emitter, c state.Condition) {
			if !slices.Contains(disruptionReasons, c.Reason) {
				c.Reason = otherReason
			}
			e.add(1, "reason", c.Reason)
		}),
		podCondition("Ready", "_status_ready", "condition", "1 for the status of the condition Ready, 0 for the others.", conditionStatus),
		podCondition("Ready", "_status_ready_time", "", "When a ready pod became ready, in Unix seconds.", conditionSince("True")),
		podCondition("PodScheduled", "_status_scheduled", "condition", "1 for the status of the condition PodScheduled, 0 for the others.", conditionStatus),
		podCondition("PodScheduled", "_status_scheduled_time", "", "When the pod was scheduled, in Unix seconds.", conditionSince("True")),
		podCondition("PodScheduled", "_status_unscheduled_time", "", "Since when the pod cannot be scheduled, in Unix seconds.", conditionSince("False")),
		podCondition("PodScheduled", "_status_unschedulable", "", "1 for each pod that cannot be scheduled.", func(e *emitter, c state.Condition) {
			if c.Status == "False" {
				e.add(1)
			}
		}),
		podClaims("info", "1 for each volume that a claim provides.", func(state.Claim) bool { return true }),
		podClaims("readonly", "1 if the pod mounts the claim read-only, otherwise 0.", func(c state.Claim) bool { return c.ReadOnly }),
	}
}

// reasons adds the known reasons in a pod's status, its conditions and its terminated containers.
func reasons(e *emitter, o *state.Object) {
	known := func(reason string) bool {
		ok := slices.Contains(podReasons, reason)
		if ok {
			e.add(1, "reason", reason)
		}
		return ok
	}
	if !known(o.Pod.Reason) && o.Pod.Reason != "" {
		e.add(1, "reason", otherReason)
	}
	for _, c := range o.Pod.Conditions {
		known(c.Reason)
	}
	for _, c := range containers(o.Pod, false) {
		if c != nil && c.Terminated != nil {
			known(c.Terminated.Reason)
		}
	}
}

// podCondition returns a family of the pods that have a condition.
func podCondition(condition, suffix, labels, help string, of func(*emitter, state.Condition)) *Family {
	return pods.family(suffix, labels, help, func(e *emitter, o *state.Object) {
		for _, c := range o.Pod.Conditions {
			if c.Type == condition {
				of(e, c)
			}
		}
	})
}

func conditionStatus(e *emitter, c state.Condition) { e.status("condition", c.Status, "", "") }

func conditionSince(status string) func(*emitter, state.Condition) {
	return func(e *emitter, c state.Condition) {
		if c.Status == status {
			e.time(c.Since)
		}
	}
}

func podClaims(suffix, help string, is func(state.Claim) bool) *Family {
	return pods.family("_spec_volumes_persistentvolumeclaims_"+suffix, "volume persistentvolumeclaim ephemeral", help, func(e *emitter, o *state.Object) {
		for _, c := range o.Pod.Spec.Claims {
			if c.Ephemeral {
				c.Name = e.ref.Name + "-" + c.Volume
			}
			e.add(number(is(c)), "volume", c.Volume, "persistentvolumeclaim", c.Name, "ephemeral", strconv.FormatBool(c.Ephemeral))
		}
	})
}

// ruleFamilies returns the recording rules of kubernetes-mixin that follow from one pod.
func ruleFamilies() []*Family {
	rule := subject{state.KindPod, "namespace_workload_pod:kube_pod_owner:relabel", identity{namespace: namespaceLabel, name: "pod"}}
	workload := rule.family("", "workload workload_type", "1, with the workload that the pod belongs to.", func(e *emitter, o *state.Object) {
		kind, name := Workload(e.ref.Name, o)
		e.add(1, "workload", name, "workload_type", kind)
	})
	workload.Job = ""
	return []*Family{
		workload,
		active("cpu", "requests", "CPU request", requests), active("cpu", "limits", "CPU limit", limits),
		active("memory", "requests", "Memory request", requests), active("memory", "limits", "Memory limit", limits),
	}
}

// Workload returns the labels workload_type and workload of a pod, as the recording rules of
// kubernetes-mixin set them.
func Workload(pod string, o *state.Object) (kind, name string) {
	switch of := o.Workload(pod); of.Kind {
	case state.KindPod:
		return "barepod", pod
	case state.KindStaticPod:
		return "staticpod", pod
	default:
		return cmp.Or(workloadTypes[of.Kind], string(of.Kind)), of.Name
	}
}

var workloadTypes = map[state.Kind]string{
	state.KindDeployment: "deployment", state.KindDaemonSet: "daemonset", state.KindStatefulSet: "statefulset",
	state.KindJob: "job", state.KindReplicaSet: "replicaset",
}

// active returns the rule for the requests or limits of one resource.
func active(resource, suffix, what string, of func(*state.Container) state.Amounts) *Family {
	rule := subject{state.KindPod, "cluster:namespace:pod_" + resource + ":active:kube_pod_container_resource_", pods.identity}
	return rule.family(suffix, amountLabels, what+" of a container whose pod is pending or running.", func(e *emitter, o *state.Object) {
		if o.Pod.Phase != "Pending" && o.Pod.Phase != "Running" {
			return
		}
		for c := range containers(o.Pod, false) {
			for _, a := range of(c) {
				if a.Resource == resource {
					e.amount(o.Pod, c, a)
				}
			}
		}
	})
}

const amountLabels = "container node resource unit"

// amount adds a request or a limit of a container.
func (e *emitter) amount(p *state.Pod, c *state.Container, a state.Amount) {
	unit := unitOf(a.Resource)
	if unit == "" {
		return
	}
	if a.Resource != "cpu" {
		a.Value = math.Ceil(a.Value)
	}
	e.add(a.Value, "container", c.Name, nodeLabel, p.Node, "resource", sanitize(a.Resource), "unit", unit)
}

// fromPods returns a family of owners that reads the owners of pods instead of its own kind. Each
// pod yields the series again.
func fromPods(f *Family) *Family {
	of := subject{state.KindPod, f.Name, identity{namespace: namespaceLabel}}
	return of.family("", f.identity.name+" owner_kind owner_name owner_is_controller", f.Help, func(e *emitter, o *state.Object) {
		if len(o.Owners) > 1 && o.Owners[0].Kind == f.Kind {
			e.add(1, f.identity.name, o.Owners[0].Name, "owner_kind", string(o.Owners[1].Kind), "owner_name", o.Owners[1].Name, "owner_is_controller", "true")
		}
	})
}
