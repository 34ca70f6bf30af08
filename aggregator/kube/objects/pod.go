package objects

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// pod converts a Pod.
func (c *converter) pod(p *corev1.Pod) *state.Object {
	pod := &state.Pod{
		Node: c.str(p.Spec.NodeName), Spec: c.spec(p),
		// The kubelet sets this annotation to the UID that it reports for a static pod.
		KubeletUID: p.Annotations[corev1.MirrorPodAnnotationKey],
		Phase:      c.str(string(p.Status.Phase)), Reason: c.str(p.Status.Reason), IP: p.Status.PodIP, HostIP: c.str(p.Status.HostIP),
	}
	if p.Status.StartTime != nil {
		pod.Started = seconds(p.Status.StartTime.Time)
	}
	for _, cond := range p.Status.Conditions {
		if cond.Type == corev1.PodScheduled || cond.Type == corev1.PodReady || cond.Type == corev1.DisruptionTarget {
			pod.Conditions = append(pod.Conditions, c.condition(string(cond.Type), cond.Status, cond.Reason, cond.LastTransitionTime))
		}
	}
	pod.Conditions = sorted(pod.Conditions)
	pod.Containers = slices.Grow(pod.Containers, len(p.Status.InitContainerStatuses)+len(p.Status.ContainerStatuses))
	for _, all := range [][]corev1.ContainerStatus{p.Status.InitContainerStatuses, p.Status.ContainerStatuses} {
		for i := range all {
			status := c.status(&all[i])
			status.Probing = isProbing(p, &all[i])
			pod.Containers = append(pod.Containers, status)
		}
	}
	o := c.metadata(p)
	o.Pod = pod
	return o
}

func (c *converter) spec(p *corev1.Pod) *state.PodSpec {
	s := &state.PodSpec{
		HostNetwork: p.Spec.HostNetwork, PriorityClass: c.str(p.Spec.PriorityClassName),
		RestartPolicy: c.str(string(p.Spec.RestartPolicy)), QOS: c.str(string(p.Status.QOSClass)), Overhead: c.amounts(p.Spec.Overhead),
	}
	s.LowPriority = p.Spec.Priority != nil && *p.Spec.Priority < 0
	hasOwnScheduler := p.Spec.SchedulerName != "" && p.Spec.SchedulerName != corev1.DefaultSchedulerName
	s.CustomScheduling = hasOwnScheduler || p.Spec.SchedulingGroup != nil
	s.ClaimsDevices = len(p.Spec.ResourceClaims) > 0
	for i := range p.Spec.InitContainers {
		container, role := &p.Spec.InitContainers[i], state.Init
		if container.RestartPolicy != nil && *container.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			role = state.Sidecar
		}
		s.Containers = append(s.Containers, c.container(container, role, p.Status.InitContainerStatuses))
	}
	for i := range p.Spec.Containers {
		s.Containers = append(s.Containers, c.container(&p.Spec.Containers[i], state.Main, p.Status.ContainerStatuses))
	}
	if r := p.Spec.Resources; r != nil {
		s.Resources = c.podResources(r, p.Status.Resources)
	}
	for i := range p.Spec.Volumes {
		switch v := &p.Spec.Volumes[i]; {
		case v.PersistentVolumeClaim != nil:
			s.Claims = append(s.Claims, state.Claim{Volume: c.str(v.Name), Name: v.PersistentVolumeClaim.ClaimName, ReadOnly: v.PersistentVolumeClaim.ReadOnly})
		case v.Ephemeral != nil:
			s.Claims = append(s.Claims, state.Claim{Volume: c.str(v.Name), Ephemeral: true})
		}
	}
	if len(s.Claims) > 0 { // Each pod of a StatefulSet has its own claims, but the same containers.
		s.Containers = c.containers.equal(s.Containers)
	}
	return c.specs.equal(s)
}

// container converts the specification of a container, with the resources that are in force.
func (c *converter) container(spec *corev1.Container, role state.Role, statuses []corev1.ContainerStatus) state.Container {
	requests, limits := spec.Resources.Requests, spec.Resources.Limits
	for i := range statuses {
		// Kubelets without in-place resize report no resources.
		if r := statuses[i].Resources; statuses[i].Name == spec.Name && r != nil && len(r.Requests)+len(r.Limits) > 0 {
			requests, limits = inForce(requests, r.Requests), inForce(limits, r.Limits)
		}
	}
	return state.Container{
		Name: c.str(spec.Name), Role: role, Image: c.str(spec.Image),
		Resources: state.Resources{Requests: c.amounts(requests), Limits: c.amounts(limits)},
	}
}

// podResources converts the resources of a pod as a whole. The status also lists amounts that are only
// the sum of the containers', so it counts only for those that the pod sets itself.
func (c *converter) podResources(spec, status *corev1.ResourceRequirements) state.Resources {
	r := spec.DeepCopy()
	if status != nil {
		for _, lists := range [][2]corev1.ResourceList{{r.Requests, status.Requests}, {r.Limits, status.Limits}} {
			for name := range lists[0] {
				if applied, ok := lists[1][name]; ok {
					lists[0][name] = applied
				}
			}
		}
	}
	return state.Resources{Requests: c.amounts(r.Requests), Limits: c.amounts(r.Limits)}
}

// inForce returns spec with the CPU and memory that the kubelet has applied. Nothing else can be resized.
func inForce(spec, applied corev1.ResourceList) corev1.ResourceList {
	list := corev1.ResourceList{}
	maps.Copy(list, spec)
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if q, ok := applied[name]; ok {
			list[name] = q
		} else {
			delete(list, name)
		}
	}
	return list
}

func (c *converter) status(s *corev1.ContainerStatus) state.ContainerStatus {
	status := state.ContainerStatus{
		Name: c.str(s.Name), ID: s.ContainerID, Image: c.str(s.Image), ImageID: c.str(s.ImageID), Ready: s.Ready, Restarts: s.RestartCount,
		Last: c.termination(s.LastTerminationState.Terminated),
	}
	switch {
	case s.State.Running != nil:
		status.Running = max(1, seconds(s.State.Running.StartedAt.Time)) // 0 would mean that it is not running
	case s.State.Terminated != nil:
		status.Terminated = c.termination(s.State.Terminated)
	case s.State.Waiting != nil:
		status.Waiting = c.str(cmp.Or(s.State.Waiting.Reason, "Unknown"))
	}
	return status
}

// isProbing reports whether a container runs, and waits for its startup probe.
func isProbing(p *corev1.Pod, s *corev1.ContainerStatus) bool {
	hasStarted := s.Started == nil || *s.Started
	if s.State.Running == nil || hasStarted {
		return false
	}
	hasProbe := func(c corev1.Container) bool { return c.Name == s.Name && c.StartupProbe != nil }
	return slices.ContainsFunc(p.Spec.Containers, hasProbe) || slices.ContainsFunc(p.Spec.InitContainers, hasProbe)
}

func (c *converter) termination(t *corev1.ContainerStateTerminated) *state.Termination {
	if t == nil {
		return nil
	}
	return &state.Termination{Reason: c.str(t.Reason), ExitCode: t.ExitCode, Started: seconds(t.StartedAt.Time), Finished: seconds(t.FinishedAt.Time)}
}
