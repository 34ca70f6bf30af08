package problems

import (
	"slices"
	"strings"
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
	progressing := func(status string) func(*Facts) {
		return func(f *Facts) {
			condition := state.Sample{Metric: "kube_deployment_status_condition", Labels: state.Labels{{"condition", "Progressing"}, {"status", status}}, Value: 1}
			f.Workloads = append(f.Workloads, historyOf(state.KindDeployment, "web", now-10, condition))
		}
	}
	succeeded := func(secondsAgo float64) func(*Facts) {
		return func(f *Facts) {
			success := state.Sample{Metric: "kube_cronjob_status_last_successful_time", Value: now - secondsAgo}
			f.CronJobs = map[Name]*state.Object{{"shop", "backup"}: {Resource: &state.Resource{Samples: []state.Sample{success}}}}
		}
	}
	nodeWith := func(name, ready string) func(*Facts) {
		return func(f *Facts) {
			f.Nodes = map[string]*state.Object{name: {Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Status: ready}}}}}
		}
	}
	lacksOneDaemon := func(nodeIsReady string) func(*Facts) {
		return func(f *Facts) {
			nodeWith("node-1", nodeIsReady)(f)
			f.Pods[Name{"shop", "logs-1"}] = &state.Object{Owners: []state.Owner{{Kind: state.KindDaemonSet, Name: "logs"}}, Pod: &state.Pod{Node: "node-1", Spec: &state.PodSpec{}}}
			f.Workloads = append(f.Workloads, historyOf(state.KindDaemonSet, "logs", now-10,
				state.Sample{Metric: "kube_daemonset_status_desired_number_scheduled", Value: 2}, state.Sample{Metric: "kube_daemonset_status_number_ready", Value: 1}))
		}
	}
	checked := func(lacks ...RequestLack) func(*Facts) {
		return func(f *Facts) {
			f.RequestsAreChecked = true
			f.RequestLacks = lacks
		}
	}

	deployment := state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "web"}
	daemonSet := state.Ref{Kind: state.KindDaemonSet, Namespace: "shop", Name: "logs"}
	cronJob := state.Ref{Kind: state.KindCronJob, Namespace: "shop", Name: "backup"}
	node := state.Ref{Kind: state.KindNode, Name: "node-1"}
	workload := state.Ref{Kind: cart.Kind, Namespace: "shop", Name: cart.Name}
	pod := state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "cart-0"}
	namespace := state.Ref{Namespace: "shop"}
	for name, tt := range map[string]struct {
		alert    string
		object   state.Ref
		arrange  func(*Facts)
		isListed bool
	}{
		"one pod is ready again":       {WorkloadDownAlert, workload, ready(1), false},
		"no pod is ready":              {WorkloadDownAlert, workload, ready(0), true},
		"the workload is not watched":  {WorkloadDownAlert, workload, nothing, true},
		"all pods are ready again":     {"StatefulSetReplicasMissing", workload, ready(2), false},
		"a pod is still missing":       {"StatefulSetReplicasMissing", workload, ready(1), true},
		"the container has started":    {"ContainerCannotStart", pod, runs, false},
		"it has started and ended":     {"ContainerCannotStart", pod, func(f *Facts) { f.pod("cart-0", status{Terminated: ended("Error", 1, 1, 20)}) }, false},
		"its successor has no image":   {"ContainerCrashLooping", pod, func(f *Facts) { f.waiting("cart-0", 10, "", status{Waiting: "ErrImagePull"}) }, false},
		"the container still waits":    {"ContainerCannotStart", pod, isCreated, true},
		"the pod is gone":              {"ContainerCrashLooping", pod, nothing, false},
		"the pod is unknown":           {"ContainerCrashLooping", pod, watchFails, true},
		"all pods have nodes":          {"PodsUnschedulable", namespace, runs, false},
		"a pod has no node":            {"PodsUnschedulable", namespace, hasNoNode, true},
		"the API server is back":       {"APIServerDown", state.Ref{}, nothing, false},
		"the watches still fail":       {"APIServerDown", state.Ref{}, watchFails, true},
		"ready, but not available":     {"DeploymentReplicasMissing", workload, ready(2), true},
		"the rollout goes on":          {"DeploymentRolloutStuck", deployment, progressing("true"), false},
		"the rollout is stuck":         {"DeploymentRolloutStuck", deployment, progressing("false"), true},
		"a run has just succeeded":     {CronJobFailingAlert, cronJob, succeeded(30), false},
		"the last success is older":    {CronJobFailingAlert, cronJob, succeeded(300), true},
		"requests succeed again":       {RequestsFailingAlert, workload, checked(RequestLack{Type: FailingRequests, Namespace: "bank"}), false},
		"requests are unknown":         {RequestsFailingAlert, workload, checked(RequestLack{Type: FailingRequests, Namespace: "shop"}), true},
		"requests are not checked":     {RequestsFailingAlert, workload, nothing, true},
		"the node is deleted":          {"NodeNotReady", node, nodeWith("node-2", "True"), false},
		"nodes are unknown":            {"NodeNotReady", node, nothing, true},
		"only a lost node lacks a pod": {"DaemonSetPodsMissing", daemonSet, lacksOneDaemon("Unknown"), false},
		"a ready node lacks a pod":     {"DaemonSetPodsMissing", daemonSet, lacksOneDaemon("True"), true},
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

func TestEntriesAreHeldWhileStatesAreOutdated(t *testing.T) {
	workload := state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "web"}
	crashes := func(f *Facts) { f.pod("cart-0", status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 3}) }
	fires := func(alert string) func(*Facts) {
		return func(f *Facts) { f.Alerts = []Firing{{Name: alert, Object: workload, Builtin: true}} }
	}
	for name, tt := range map[string]struct {
		arrange          func(*Facts)
		outdated, isHeld bool
	}{
		"a crash loop":              {crashes, true, true},
		"a crash loop that is seen": {crashes, false, false},
		"requests that are unknown": {func(f *Facts) { f.Failures = []Failure{{Workload: cart, Held: true}} }, false, true},
		"an alert about states":     {fires(WorkloadDownAlert), true, true},
		"its kind is not watched": {func(f *Facts) {
			fires(WorkloadDownAlert)(f)
			f.UnwatchedKinds = []state.Kind{workload.Kind}
		}, false, true},
		"an alert about unknown requests": {func(f *Facts) {
			fires(RequestsFailingAlert)(f)
			f.RequestLacks = []RequestLack{{Type: FailingRequests}}
		}, false, true},
		"an alert about samples": {fires("VolumeAlmostFull"), true, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Now: now, Pods: map[Name]*state.Object{}, StatesAreOutdated: tt.outdated}
			tt.arrange(f)
			listed := Find(f, 10).Problems
			if len(listed) != 1 || strings.HasPrefix(listed[0].Detail, "Held:") != tt.isHeld {
				t.Errorf("got %+v, want one entry that is held: %t", listed, tt.isHeld)
			}
		})
	}
}
