package pods

import (
	"log/slog"
	"reflect"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

func TestStates(t *testing.T) {
	reg := prometheus.NewRegistry()
	s := New(Config{}, watcher.NewMetrics(reg), slog.New(slog.DiscardHandler), reg)
	if s.States("") != nil {
		t.Error("there are pods before any is listed")
	}
	one, two := realistic(0, false), realistic(1, false)
	one.Status.StartTime = new(metav1.Unix(1000, 0))
	crashed := &two.Status.ContainerStatuses[0]
	crashed.Ready, crashed.RestartCount = false, 3
	crashed.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	crashed.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
		Reason: "OOMKilled", ExitCode: 137, StartedAt: metav1.Unix(2000, 0), FinishedAt: metav1.Unix(3000, 0),
	}
	var list []*Pod
	for _, p := range []*corev1.Pod{one, two, realistic(2, false), realistic(perWorkload*10, false)} {
		list = append(list, s.convert(p))
	}
	watchStore{s}.Replace(list)
	var all []*kubestate.Pod
	for p := range s.States(one.Namespace) {
		all = append(all, p)
	}
	if len(all) != 3 {
		t.Fatalf("%d pods", len(all))
	}
	app := kubestate.Container{
		Name: "app", Image: "registry.example.com/service-0000/app:v1.2.3",
		Requests: []kubestate.Amount{{Resource: "cpu", Value: .1}, {Resource: "memory", Value: 256 << 20}}, Limits: []kubestate.Amount{{Resource: "memory", Value: 512 << 20}},
	}
	if p := all[0]; p.Start != 1000 || p.Spec.Owner != (kubestate.Owner{Kind: "ReplicaSet", Name: "service-0000"}) || !reflect.DeepEqual(p.Spec.Containers[0], app) {
		t.Errorf("%+v, %+v", p, p.Spec)
	}
	want := kubestate.ContainerState{Name: "app", Waiting: "CrashLoopBackOff", LastTerminated: "OOMKilled", LastExitCode: 137, Restarts: 3, Restarted: 3000, Before: 2000}
	if all[1].Containers[0] != want {
		t.Errorf("%+v", all[1].Containers[0])
	}
	if all[0].Spec != all[2].Spec || &all[0].Containers[0] != &all[2].Containers[0] {
		t.Error("pods of a workload share nothing")
	}
	pending := realistic(3, false)
	for _, phase := range []corev1.PodPhase{corev1.PodPending, corev1.PodRunning} {
		pending.Status.Phase = phase
		watchStore{s}.Set(s.convert(pending))
		var phases []string
		for p := range s.States(pending.Namespace) {
			if p.Name == pending.Name {
				phases = append(phases, p.Phase)
			}
		}
		if _, runs := s.Get(pending.Namespace, pending.Name); len(phases) != 1 || phases[0] != string(phase) || runs != (phase == corev1.PodRunning) {
			t.Errorf("%s: %v, it runs: %v", phase, phases, runs)
		}
	}
	// The API server repeats itself.
	if s.convert(two) != s.index().get(two.Namespace, two.Name) {
		t.Error("changed though nothing has that is kept")
	}
}
