package problems

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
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
	second := f.pod("cart-1", status{Name: "app", Waiting: "CrashLoopBackOff"})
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

func TestLeaks(t *testing.T) {
	const hour = 3600
	for name, tt := range map[string]struct {
		started, since, fullAt int64 // relative to now
		limit                  uint64
		want                   string
	}{
		"steady":           {-3 * hour, -2 * hour, 2*hour + 500, 1000, "The memory of container app grows by 100 bytes an hour, and reaches its limit of 1000 bytes in about 2 h 10 min."},
		"seen too briefly": {-hour, -hour / 2, hour, 1000, ""},
		"far ahead":        {-3 * hour, -2 * hour, 7 * hour, 1000, ""},
		"restarted since":  {-60, -2 * hour, hour, 1000, ""},
		"resized since":    {-3 * hour, -2 * hour, hour, 500, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Now: now, Pods: map[Name]*state.Object{}}
			f.pod("cart-0", status{Name: "app", Running: now + tt.started})
			g := growth.Growth{PerHour: 100, Since: now + tt.since, FullAt: now + tt.fullAt}
			f.Growing = []growth.Container{{Namespace: "shop", Pod: "cart-0", Name: "app", Limit: tt.limit, Growth: g}}
			got := ""
			for _, p := range Find(f, 100).Problems {
				got += p.Detail
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
