package problems

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func typesAndNames(list List) (all []string) {
	for _, p := range list.Problems {
		all = append(all, fmt.Sprint(p.Type, " ", p.Name))
	}
	return all
}

func TestSelection(t *testing.T) {
	f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Loads: []Load{{Node: "n1", CPU: 1}, {Node: "n2", CPU: 1}}}
	f.pod("cart-0", status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 9})
	second := f.pod("cart-1", status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 1})
	second.Pod.Node, second.Pod.Spec.Claims = "n2", []state.Claim{{Name: "data"}}
	f.Volumes = []Volume{{Claim: Name{"shop", "data"}, Node: "n2", Space: 0.95}}
	f.Alerts = []Firing{
		{Name: "Slow", Object: state.Ref{Kind: cart.Kind, Namespace: "shop", Name: cart.Name}},
		{Name: "Warm", Object: state.Ref{Kind: state.KindNode, Name: "n1"}},
	}
	for selection, want := range map[Selection][]string{
		{Pod: "cart-0"}: {"crash_loop cart-0"},
		{Pod: "cart-1"}: {"crash_loop cart-1", "volume_full data"},
		{Pod: "other"}:  nil,
		{Node: "n1"}:    {"crash_loop cart-0", "node_hot n1", "alert n1"},
		{Workload: state.Owner{Kind: "statefulset", Name: "cart"}}: {"crash_loop cart-0", "volume_full data", "alert cart"},
	} {
		f.Selection = selection
		if got := typesAndNames(Find(f, 100)); !slices.Equal(got, want) {
			t.Errorf("%+v: got %q, want %q", selection, got, want)
		}
	}
}
