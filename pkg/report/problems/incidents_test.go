package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func historyOf(kind state.Kind, name string, since int64, samples ...state.Sample) state.History {
	o := &state.Object{Resource: &state.Resource{Samples: samples}}
	return state.History{Ref: state.Ref{Kind: kind, Namespace: "shop", Name: name}, Versions: []state.Version{{At: since, Object: o}}}
}

// down makes the workload cart lack ready pods since some seconds.
func (f *Facts) down(seconds int64) {
	f.Workloads = append(f.Workloads, historyOf(cart.Kind, cart.Name, now-seconds,
		state.Sample{Metric: "kube_statefulset_replicas", Value: 2}, state.Sample{Metric: "kube_statefulset_status_replicas_ready"}))
}

// autoscaler adds an autoscaler of the workload cart that has had a condition for an hour.
func (f *Facts) autoscaler(conditionType, status string) {
	const prefix = "kube_horizontalpodautoscaler_"
	f.Autoscalers = append(f.Autoscalers, historyOf(state.KindAutoscaler, "by-load", now-3600,
		state.Sample{Metric: prefix + "info", Labels: state.Labels{{"scaletargetref_kind", string(cart.Kind)}, {"scaletargetref_name", cart.Name}}},
		state.Sample{Metric: prefix + "spec_max_replicas", Value: 2},
		state.Sample{Metric: prefix + "status_current_replicas", Value: 2},
		state.Sample{Metric: prefix + "status_desired_replicas", Value: 2},
		state.Sample{Metric: prefix + "status_condition", Value: 1, Labels: state.Labels{{"condition", conditionType}, {"status", status}}}))
}

func (f *Facts) failing() {
	f.Failures = []Failure{{Namespace: "shop", Workload: cart, Since: now - 200, Detail: "Requests fail."}}
}

func (f *Facts) fire(name string, kind state.Kind, object string) {
	f.Alerts = append(f.Alerts, Firing{Name: name, Object: state.Ref{Kind: kind, Namespace: "shop", Name: object}})
}

func TestIncidents(t *testing.T) {
	crashing := func(restarts int32) status {
		return status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: restarts, Last: ended("Error", 1, 1, 20)}
	}
	const (
		down        = "No pod of StatefulSet cart is ready."
		lacksMetric = "Autoscaler by-load of StatefulSet cart cannot get its metric."
	)
	for name, c := range map[string]struct {
		setUp func(*Facts)
		// want has a prefix of each entry, and text a part of the first one.
		want []string
		text string
	}{
		"a crash with all its effects": {func(f *Facts) {
			f.pod("a", crashing(4))
			f.pod("b")
			f.down(200)
			f.failing()
			f.Regressions = []Regression{{Namespace: "shop", Workload: cart, Verdict: "It is slower."}}
			f.autoscaler("ScalingActive", "false")
			f.fire("ContainerCrashLooping", state.KindPod, "a")
			f.fire(WorkloadDownAlert, cart.Kind, cart.Name)
			f.fire(RequestsFailingAlert, cart.Kind, cart.Name)
			f.fire(AutoscalerFailingAlert, cart.Kind, cart.Name)
		}, []string{
			"critical crash_loop a [no_ready_pod failing_requests bad_rollout autoscaler_failing] " +
				"[ContainerCrashLooping WorkloadDown WorkloadRequestsFailing AutoscalerFailing]",
		}, "4 times. " + down + " Requests fail. It is slower. " + lacksMetric},
		"pending pods are critical if none is ready": {func(f *Facts) {
			f.waiting("a", 900, "Unschedulable")
			f.down(900)
		}, []string{"critical pending a [no_ready_pod]"}, down},
		"failed probes": {func(f *Facts) {
			f.pod("a")
			f.down(200)
			f.failing()
		}, []string{"critical no_ready_pod cart [failing_requests]"}, down + " Requests fail."},
		"requests that can no longer be counted": {func(f *Facts) {
			f.pod("a")
			f.down(200)
			f.failing()
			f.Failures[0].Held = true
		}, []string{"critical no_ready_pod cart []", "critical failing_requests cart []"}, down},
		"an old crash of one pod hides nothing": {func(f *Facts) {
			f.pod("a", crashing(40))
			f.pod("b")
			f.failing()
			f.autoscaler("ScalingActive", "false")
			f.fire(RequestsFailingAlert, cart.Kind, cart.Name)
		}, []string{"critical crash_loop a [] []", "critical failing_requests cart [] [WorkloadRequestsFailing]", "warning autoscaler_failing cart []"}, ""},
		"a new crash of one pod": {func(f *Facts) {
			f.pod("a", crashing(4))
			f.pod("b")
			f.failing()
		}, []string{"critical crash_loop a [failing_requests]"}, "Requests fail."},
		"an autoscaler that cannot scale has another cause": {func(f *Facts) {
			f.down(200)
			f.autoscaler("AbleToScale", "false")
		}, []string{"critical no_ready_pod cart []", "warning autoscaler_failing cart []"}, down},
		"a starting workload has no metrics": {func(f *Facts) {
			f.down(400)
			f.Workloads[0].Last().Created = now - 400
			f.autoscaler("ScalingActive", "false")
		}, nil, ""},
		"a dead node": {func(f *Facts) {
			f.node("n1", "Unknown", 9000)
			f.pod("a")
			f.down(200)
			f.failing()
			f.fire(WorkloadDownAlert, cart.Kind, cart.Name)
		}, []string{"critical node_not_ready n1 [no_ready_pod failing_requests] [WorkloadDown]"}, "No pod of StatefulSet shop/cart is ready. Requests fail."},
		"a DaemonSet on a dead node": {func(f *Facts) {
			f.node("n1", "Unknown", 9000)
			f.pod("a").Owners = []state.Owner{{Kind: state.KindDaemonSet, Name: "log"}}
			f.Workloads = append(f.Workloads, historyOf(state.KindDaemonSet, "log", now-200,
				state.Sample{Metric: "kube_daemonset_status_desired_number_scheduled", Value: 1}, state.Sample{Metric: "kube_daemonset_status_number_ready"}))
		}, []string{"critical node_not_ready n1 []"}, ""},
		"a dead node explains only one pod": {func(f *Facts) {
			f.node("n1", "Unknown", 9000)
			f.pod("a")
			f.pod("b").Pod.Node = "n2"
			f.down(200)
		}, []string{"critical node_not_ready n1 []", "critical no_ready_pod cart []"}, ""},
		"the view of a workload has its autoscaler": {func(f *Facts) {
			f.Selection.Workload = cart
			f.autoscaler("ScalingLimited", "true")
			f.fire("AutoscalerAtMaximum", state.KindAutoscaler, "by-load")
		}, []string{"warning autoscaler_at_maximum cart [] [AutoscalerAtMaximum]"}, "maximum of 2 pods"},
	} {
		f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Nodes: map[string]*state.Object{}}
		c.setUp(f)
		var got []string
		for _, p := range Find(f, 10).Problems {
			got = append(got, fmt.Sprint(p.Severity, " ", p.Type, " ", p.Name, " ", p.Effects, " ", p.Alerts, " ", p.Detail))
		}
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) || (len(got) > 0 && !strings.Contains(got[0], c.text)) {
			t.Errorf("%s:\ngot  %q\nwant %q with %q", name, got, c.want, c.text)
		}
	}
}
