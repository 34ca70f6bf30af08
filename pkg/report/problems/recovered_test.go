package problems

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestRecoveredAgreesWithTheList(t *testing.T) {
	ready := func(pods float64) func(*Facts) {
		return func(f *Facts) {
			f.Workloads = append(f.Workloads, historyOf(cart.Kind, cart.Name, now-10,
				state.Sample{Metric: "kube_statefulset_replicas", Value: 2}, state.Sample{Metric: "kube_statefulset_status_replicas_ready", Value: pods}))
		}
	}
	stillCrashes := func(f *Facts) {
		ready(1)(f)
		f.pod("cart-0", status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 3})
	}
	nodeReturns := func(f *Facts) {
		f.Nodes = map[string]*state.Object{"n1": {Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Status: "True", Since: now - 5}}}}}
	}
	isUnreachable := func(f *Facts) { f.APIServer.UnreachableSince = now - 300 }
	nothing := func(*Facts) {}

	workload := state.Ref{Kind: cart.Kind, Namespace: "shop", Name: cart.Name}
	for name, tt := range map[string]struct {
		alert   string
		object  state.Ref
		arrange func(*Facts)
		want    bool
	}{
		"a pod is ready":           {WorkloadDownAlert, workload, ready(1), true},
		"no pod is ready":          {WorkloadDownAlert, workload, ready(0), false},
		"a crash loop is listed":   {WorkloadDownAlert, workload, stillCrashes, false},
		"the workload is unknown":  {WorkloadDownAlert, workload, nothing, false},
		"the node has returned":    {"NodeNotReady", state.Ref{Kind: state.KindNode, Name: "n1"}, nodeReturns, true},
		"the API server is back":   {"APIServerDown", state.Ref{}, nothing, true},
		"the API server is down":   {"APIServerDown", state.Ref{}, isUnreachable, false},
		"the alert is about usage": {"ContainerNearMemoryLimit", workload, ready(2), false},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Now: now, Pods: map[Name]*state.Object{}, PodsAreCurrent: true}
			f.Alerts = []Firing{{Name: tt.alert, Object: tt.object, Builtin: true}}
			tt.arrange(f)
			isListed := slices.ContainsFunc(Find(f, 10).Problems, func(p Problem) bool { return slices.Contains(p.Alerts, tt.alert) })
			if got := f.Recovered()[0]; got != tt.want || got == isListed {
				t.Errorf("recovered: %t, want %t; listed: %t", got, tt.want, isListed)
			}
		})
	}
}
