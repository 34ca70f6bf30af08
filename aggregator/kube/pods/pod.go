package pods

import (
	"cmp"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A Pod holds the fields of a Kubernetes Pod that Rollcall uses. It is immutable; an update
// creates a new Pod. Each takes 112 bytes, and a large cluster has 150,000.
type Pod struct {
	Namespace, Name string
	// UID is the UID that the kubelet reports. For a static pod, it is a hash of the
	// manifest and differs from the UID of the mirror pod in the API server.
	UID string
	// Node is the name of the pod's node.
	Node string
	// Labels is shared by pods with equal labels. It is nil if the pod has none.
	Labels *Labels
	// Containers lists the running containers according to the API server, sorted and
	// separated by commas. It excludes ephemeral containers.
	Containers string
	// Idle is the API server's reason why no container is running, such as
	// "CrashLoopBackOff". It is empty if one is running.
	Idle string
	// Ended is the last time a container terminated, in Unix seconds, or 0 if none has.
	Ended uint32
	// Created is when the pod was created, and Started when the youngest of Containers started, in Unix seconds.
	Created, Started uint32
	// Ready is its condition of that name. Deleting is set while it terminates.
	Ready, Deleting bool
	// Stateful is set if a StatefulSet controls it.
	Stateful bool

	// running is false for a pod that is pending or finished. Only its names and its node are set.
	running bool
}

// HasEnded reports whether a container that is not in p.Containers has terminated. start is
// the container's start time in Unix seconds. A container that started after the last known
// termination counts as running, although the API server does not list it yet.
func (p *Pod) HasEnded(start int64) bool { return p.Ended != 0 && start <= int64(p.Ended) }

// uidOf returns a pod's UID as the kubelet reports it. The mirror of a static pod has its
// own UID, and holds the static pod's in an annotation (applyDefaults and CreateMirrorPod in
// Kubernetes' pkg/kubelet).
func uidOf(p *corev1.Pod) string {
	return cmp.Or(p.Annotations[corev1.MirrorPodAnnotationKey], string(p.UID))
}

// isStateful computes Pod.Stateful.
func isStateful(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	return owner != nil && owner.Kind == "StatefulSet"
}

// isReady computes Pod.Ready.
func isReady(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// runningIn computes Pod.Containers. It includes sidecars but no other init containers.
// Those have finished, or are running again after the loss of the sandbox, when nothing else
// in the pod runs.
func runningIn(p *corev1.Pod) string {
	var names []string
	for i := range p.Status.ContainerStatuses {
		if c := &p.Status.ContainerStatuses[i]; c.State.Running != nil {
			names = append(names, c.Name)
		}
	}
	for i := range p.Status.InitContainerStatuses {
		c := &p.Status.InitContainerStatuses[i]
		if c.State.Running != nil && slices.ContainsFunc(p.Spec.InitContainers, func(spec corev1.Container) bool {
			return spec.Name == c.Name && spec.RestartPolicy != nil && *spec.RestartPolicy == corev1.ContainerRestartPolicyAlways
		}) {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}

// idleIn computes Pod.Idle for a pod without running containers.
func idleIn(p *corev1.Pod) string {
	var reasons []string
	for i := range p.Status.ContainerStatuses {
		switch state := &p.Status.ContainerStatuses[i].State; {
		case state.Waiting != nil && state.Waiting.Reason != "":
			reasons = append(reasons, state.Waiting.Reason)
		case state.Terminated != nil && state.Terminated.Reason != "":
			reasons = append(reasons, state.Terminated.Reason)
		}
	}
	slices.Sort(reasons)
	return strings.Join(slices.Compact(reasons), ", ")
}

// endedIn computes Pod.Ended.
func endedIn(p *corev1.Pod) (last uint32) {
	for _, all := range [][]corev1.ContainerStatus{p.Status.ContainerStatuses, p.Status.InitContainerStatuses, p.Status.EphemeralContainerStatuses} {
		for i := range all {
			for _, t := range []*corev1.ContainerStateTerminated{all[i].State.Terminated, all[i].LastTerminationState.Terminated} {
				if t != nil {
					last = max(last, seconds(&t.FinishedAt))
				}
			}
		}
	}
	return last
}

// startedIn computes Pod.Started.
func startedIn(p *corev1.Pod) (last uint32) {
	for _, all := range [][]corev1.ContainerStatus{p.Status.ContainerStatuses, p.Status.InitContainerStatuses} {
		for i := range all {
			if running := all[i].State.Running; running != nil {
				last = max(last, seconds(&running.StartedAt))
			}
		}
	}
	return last
}

// seconds returns t in Unix seconds, clamped to the years 1970 to 2106.
func seconds(t *metav1.Time) uint32 { return uint32(min(max(0, t.Unix()), math.MaxUint32)) }

// compare orders by namespace, then by name.
func (p *Pod) compare(namespace, name string) int {
	if c := strings.Compare(p.Namespace, namespace); c != 0 {
		return c
	}
	return strings.Compare(p.Name, name)
}
