package problems

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestAlerts(t *testing.T) {
	pod := func(name string) state.Ref { return state.Ref{Kind: state.KindPod, Namespace: "shop", Name: name} }
	const looping, waiting = "critical crash_loop cart-0 1 []", "warning pending cart-2 1 []"
	for name, c := range map[string]struct {
		alerts []Firing
		want   []string
	}{
		"none": {nil, []string{looping, waiting}},
		"the same problem, in two pods of a workload": {
			[]Firing{{Name: "KubePodCrashLooping", Object: pod("cart-0"), Container: "app"}, {Name: "KubePodCrashLooping", Object: pod("cart-1")}},
			[]string{"critical crash_loop cart-0 1 [KubePodCrashLooping]", waiting},
		},
		"its effect on the workload": {
			[]Firing{{Name: "StatefulSetReplicasMissing", Object: state.Ref{Kind: cart.Kind, Namespace: "shop", Name: cart.Name}}},
			[]string{"critical crash_loop cart-0 1 [StatefulSetReplicasMissing]", waiting},
		},
		"another container": {
			[]Firing{{Name: "ContainerCrashLooping", Object: pod("cart-0"), Container: "proxy"}},
			[]string{looping, waiting, "warning alert cart-0 1 [ContainerCrashLooping]"},
		},
		"another problem of the same pod": {
			[]Firing{{Name: "Slow", Object: pod("cart-0")}, {Name: "Slow", Object: pod("till"), Critical: true}},
			[]string{looping, "critical alert cart-0 2 [Slow]", waiting},
		},
		"a total of the namespace": {
			[]Firing{{Name: "PodsUnschedulable", Object: state.Ref{Namespace: "shop"}, Critical: true}},
			[]string{looping, "critical pending cart-2 1 [PodsUnschedulable]"},
		},
		"no object": {
			[]Firing{{Name: "PendingOrders", Object: state.Ref{Namespace: "shop"}}, {Name: "PodsUnschedulable", Object: state.Ref{Namespace: "web"}}},
			[]string{looping, waiting, "warning alert  1 [PendingOrders]", "warning alert  1 [PodsUnschedulable]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Alerts: c.alerts}
			f.pod("cart-0", status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 5})
			f.pod("cart-1")
			f.waiting("cart-2", 3600, "Unschedulable")
			var got []string
			for _, p := range Find(f, 10).Problems {
				got = append(got, fmt.Sprint(p.Severity, " ", p.Type, " ", p.Name, " ", p.Count, " ", p.Alerts))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestEntriesOfAlerts(t *testing.T) {
	notReady := func(node string) Firing {
		return Firing{Name: "NodeNotReady", Critical: true, Object: state.Ref{Kind: state.KindNode, Name: node}, Since: now - 600, Text: "It is not ready."}
	}
	kept := Firing{Name: "SiteDown", Critical: true, Text: "Site a is down.", Kept: true}
	silenced := Firing{Name: "SiteDown", Text: "Site a is down.", Silenced: true}
	for name, c := range map[string]struct {
		alerts []Firing
		want   []string
	}{
		"no annotations": {
			[]Firing{{Name: "SiteDown", Labels: `instance="a"`}, {Name: "SiteDown", Labels: `instance="b"`}},
			[]string{`warning 2: SiteDown is firing for instance="a".`},
		},
		"no labels either": {[]Firing{{Name: "SiteDown"}}, []string{"warning 1: SiteDown is firing."}},
		"kept":             {[]Firing{kept}, []string{"critical 1: Not seen in the last evaluation, but not resolved yet: Site a is down."}},
		"held": {
			[]Firing{{Name: "SiteDown", Text: "Site a is down.", Held: true}},
			[]string{"warning 1: Held: for lack of data, it is unknown whether this has ended. Site a is down."},
		},
		"only one is kept": {
			[]Firing{kept, {Name: "SiteDown", Critical: true, Text: "Site b is down."}},
			[]string{"critical 2: Site b is down."},
		},
		"silenced": {[]Firing{silenced}, []string{"warning 1: Silenced: Site a is down."}},
		"only one is silenced": {
			[]Firing{silenced, {Name: "SiteDown", Text: "Site b is down."}},
			[]string{"warning 2: Site b is down."},
		},
		"requests have recovered":     {[]Firing{{Name: RequestsFailingAlert, Critical: true, Kept: true}}, nil},
		"the API server has returned": {[]Firing{{Name: "APIServerDown", Critical: true, Kept: true}}, nil},
		"the node has returned":       {[]Firing{notReady("returned")}, nil},
		"the node's state is too old": {[]Firing{notReady("outdated")}, []string{"critical 1: It is not ready."}},
		"the node is unknown":         {[]Firing{notReady("unknown")}, []string{"critical 1: It is not ready."}},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Now: now, Nodes: map[string]*state.Object{}, Alerts: c.alerts}
			f.node("returned", "True", 30)
			f.node("outdated", "True", 9000)
			var got []string
			for _, p := range Find(f, 10).Problems {
				got = append(got, fmt.Sprintf("%s %d: %s", p.Severity, p.Count, p.Detail))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestAlertIsNotAssignedByItsWords(t *testing.T) {
	pod := state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "cart-0"}
	for name, want := range map[string]bool{"KubePodCrashLooping": true, "CrashReportsQueued": false} {
		if got := reports(Firing{Name: name, Object: pod}, Problem{Type: CrashLoop, Kind: state.KindPod}); got != want {
			t.Errorf("%s reports a crash loop: %t, want %t", name, got, want)
		}
	}
}
