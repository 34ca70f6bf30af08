package pods

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestRunningIn(t *testing.T) {
	always := corev1.ContainerRestartPolicyAlways
	status := func(name string, runs bool) corev1.ContainerStatus {
		c := corev1.ContainerStatus{Name: name, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{}}}
		if runs {
			c.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
		}
		return c
	}
	p := &corev1.Pod{
		Spec: corev1.PodSpec{InitContainers: []corev1.Container{
			{Name: "prepare"}, {Name: "mesh", RestartPolicy: &always}, {Name: "logs", RestartPolicy: &always},
		}},
		Status: corev1.PodStatus{
			ContainerStatuses:          []corev1.ContainerStatus{status("web", true), status("crashes", false), status("app", true)},
			InitContainerStatuses:      []corev1.ContainerStatus{status("prepare", true), status("mesh", true), status("logs", false)},
			EphemeralContainerStatuses: []corev1.ContainerStatus{status("debug", true)},
		},
	}
	if got := runningIn(p); got != "app,mesh,web" {
		t.Errorf("running: %q", got)
	}
	if got := runningIn(&corev1.Pod{}); got != "" {
		t.Errorf("of a pod without a status: %q", got)
	}
}

func TestNotRunning(t *testing.T) {
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	waiting := func(reason string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
	}
	ended := func(reason string, at int64) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: reason, FinishedAt: metav1.Unix(at, 0)}}
	}
	type status = corev1.ContainerStatus
	for name, c := range map[string]struct {
		of    corev1.PodStatus
		idle  string
		ended uint32
	}{
		"no status": {},
		"runs":      {of: corev1.PodStatus{ContainerStatuses: []status{{Name: "app", State: running}}}},
		"runs again": {
			of:    corev1.PodStatus{ContainerStatuses: []status{{Name: "app", State: running, LastTerminationState: ended("Error", 70)}}},
			ended: 70,
		},
		"one of two crashes": {
			of:    corev1.PodStatus{ContainerStatuses: []status{{State: waiting("CrashLoopBackOff"), LastTerminationState: ended("Error", 70)}, {Name: "app", State: running}}},
			ended: 70,
		},
		"both crash": {
			of: corev1.PodStatus{ContainerStatuses: []status{
				{State: waiting("CrashLoopBackOff"), LastTerminationState: ended("Error", 70)},
				{State: waiting("CrashLoopBackOff"), LastTerminationState: ended("OOMKilled", 60)},
			}},
			idle: "CrashLoopBackOff", ended: 70,
		},
		"crashes beside a sidecar": {
			of: corev1.PodStatus{
				ContainerStatuses:     []status{{State: waiting("CrashLoopBackOff"), LastTerminationState: ended("Error", 70)}},
				InitContainerStatuses: []status{{Name: "mesh", State: running}},
			},
			ended: 70,
		},
		"for several reasons": {
			of:   corev1.PodStatus{ContainerStatuses: []status{{State: waiting("ImagePullBackOff")}, {State: ended("Completed", 80)}, {State: waiting("")}}},
			idle: "Completed, ImagePullBackOff", ended: 80,
		},
		"after others": {
			of: corev1.PodStatus{
				ContainerStatuses:          []status{{Name: "app", State: running}},
				InitContainerStatuses:      []status{{State: ended("Completed", 50)}},
				EphemeralContainerStatuses: []status{{State: ended("Completed", 90)}},
			},
			ended: 90,
		},
	} {
		t.Run(name, func(t *testing.T) {
			always := corev1.ContainerRestartPolicyAlways
			s := Store{interner: newInterner()}
			c.of.Phase = corev1.PodRunning
			p := s.convert(&corev1.Pod{Spec: corev1.PodSpec{InitContainers: []corev1.Container{{Name: "mesh", RestartPolicy: &always}}}, Status: c.of})
			if p.Idle != c.idle || p.Ended != c.ended {
				t.Errorf("idle %q, ended %d; want %q, %d", p.Idle, p.Ended, c.idle, c.ended)
			}
		})
	}
}
