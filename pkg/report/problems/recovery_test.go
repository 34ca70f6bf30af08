package problems

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestAlertsAfterARecovery(t *testing.T) {
	ready := func(pods float64) func(*Facts) {
		return func(f *Facts) {
			f.Workloads = append(f.Workloads, historyOf(cart.Kind, cart.Name, now-10,
				state.Sample{Metric: "kube_statefulset_replicas", Value: 2}, state.Sample{Metric: "kube_statefulset_status_replicas_ready", Value: pods}))
		}
	}
	runs := func(f *Facts) { f.pod("cart-0", status{Name: "app", Running: now - 30, Ready: true}) }
	isCreated := func(f *Facts) { f.waiting("cart-0", 10, "", status{Name: "app", Waiting: "ContainerCreating"}) }
	hasNoNode := func(f *Facts) { f.waiting("cart-0", 10, "Unschedulable") }
	nothing := func(*Facts) {}
	watchFails := func(f *Facts) { f.PodsAreCurrent = false }

	workload := state.Ref{Kind: cart.Kind, Namespace: "shop", Name: cart.Name}
	pod := state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "cart-0"}
	namespace := state.Ref{Namespace: "shop"}
	for name, tt := range map[string]struct {
		alert    string
		object   state.Ref
		arrange  func(*Facts)
		isListed bool
	}{
		"one pod is ready again":      {WorkloadDownAlert, workload, ready(1), false},
		"no pod is ready":             {WorkloadDownAlert, workload, ready(0), true},
		"the workload is not watched": {WorkloadDownAlert, workload, nothing, true},
		"all pods are ready again":    {"StatefulSetReplicasMissing", workload, ready(2), false},
		"a pod is still missing":      {"StatefulSetReplicasMissing", workload, ready(1), true},
		"the container has started":   {"ContainerCannotStart", pod, runs, false},
		"the container still waits":   {"ContainerCannotStart", pod, isCreated, true},
		"the pod is gone":             {"ContainerCrashLooping", pod, nothing, false},
		"the pod is unknown":          {"ContainerCrashLooping", pod, watchFails, true},
		"all pods have nodes":         {"PodsUnschedulable", namespace, runs, false},
		"a pod has no node":           {"PodsUnschedulable", namespace, hasNoNode, true},
		"the API server is back":      {"APIServerDown", state.Ref{}, nothing, false},
		"the watches still fail":      {"APIServerDown", state.Ref{}, watchFails, true},
		"ready, but not available":    {"DeploymentReplicasMissing", workload, ready(2), true},
	} {
		t.Run(name, func(t *testing.T) {
			// A user's rule of the same name may mean anything, so its alert is always listed.
			for isBuiltin, want := range map[bool]bool{true: tt.isListed, false: true} {
				f := &Facts{Now: now, Pods: map[Name]*state.Object{}, PodsAreCurrent: true}
				f.Alerts = []Firing{{Name: tt.alert, Object: tt.object, Builtin: isBuiltin}}
				tt.arrange(f)
				listed := Find(f, 10).Problems
				isListed := slices.ContainsFunc(listed, func(p Problem) bool { return slices.Contains(p.Alerts, tt.alert) })
				if isListed != want {
					t.Errorf("built in: %t; listed: %t, want %t; the list is %+v", isBuiltin, isListed, want, listed)
				}
			}
		})
	}
}
