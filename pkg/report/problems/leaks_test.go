package problems

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const hour = 3600

func TestLeaks(t *testing.T) {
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
			f.pod("cart-0", status{Name: "app", Running: now + tt.started, Last: ended(state.OOMKilled, 137, 4*hour, 3*hour)})
			g := growth.Growth{PerHour: 100, Since: now + tt.since, FullAt: now + tt.fullAt}
			f.Growing = []Leak{{Container: growth.Container{Namespace: "shop", Pod: "cart-0", Name: "app", Limit: tt.limit, Growth: g}}}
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

func TestLeakNeedsMoreThanGrowth(t *testing.T) {
	replica := func(f *Facts, reason string, length int64) *state.Object {
		return f.pod("cart-1", status{Name: "app", Running: now - hour, Last: ended(reason, 137, length, hour)})
	}
	killed := func(f *Facts) *state.Object { return replica(f, state.OOMKilled, 4*hour) }
	for name, tt := range map[string]struct {
		setUp func(*Facts)
		want  int
	}{
		"below the limit":           {func(f *Facts) { f.use("cart-0", "app", 899) }, 0},
		"near the limit":            {func(f *Facts) { f.use("cart-0", "app", 900) }, 1},
		"a replica was killed":      {func(f *Facts) { killed(f) }, 1},
		"killed at its start":       {func(f *Facts) { replica(f, state.OOMKilled, 60) }, 0},
		"another failure":           {func(f *Facts) { replica(f, "Error", 4*hour) }, 0},
		"killed at a lower limit":   {func(f *Facts) { killed(f).Pod.Spec.Containers[1].Resources = memory(500) }, 0},
		"killed with another image": {func(f *Facts) { killed(f).Pod.Spec.Containers[1].Image = "cart:1" }, 0},
		"another workload":          {func(f *Facts) { killed(f).Owners = nil }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Now: now, Pods: map[Name]*state.Object{}}
			f.pod("cart-0", status{Name: "app", Running: now - 3*hour})
			g := growth.Growth{PerHour: 100, Since: now - 2*hour, FullAt: now + hour}
			f.Growing = []Leak{{Container: growth.Container{Namespace: "shop", Pod: "cart-0", Name: "app", Limit: 1000, Growth: g}}}
			tt.setUp(f)
			if got := Find(f, 100).Counts[MemoryLeak]; got != tt.want {
				t.Errorf("got %d leaks, want %d", got, tt.want)
			}
		})
	}
}

func TestOnlyLimitsAtRiskAreSearched(t *testing.T) {
	f := Facts{Pods: map[Name]*state.Object{}}
	for name, last := range map[string]*state.Termination{
		"calm":   nil,
		"near":   nil,
		"killed": {Reason: state.OOMKilled, Started: 1, Finished: 1 + shortestLeak},
	} {
		app := state.Container{Name: "app", Resources: state.Resources{Limits: state.Amounts{{Resource: "memory", Value: 100}}}}
		f.Pods[Name{"shop", name}] = &state.Object{Pod: &state.Pod{
			Phase: "Running", Spec: &state.PodSpec{Containers: []state.Container{app}},
			Containers: []state.ContainerStatus{{Name: "app", Running: 2000, Last: last}},
		}}
	}
	f.Memory = []Memory{{Pod: Name{"shop", "near"}, Container: "app", Slot: 3000, Bytes: 95}}
	limitOf := f.LimitsAtRisk()
	for name, want := range map[string]float64{"calm": 0, "near": 100, "killed": 100, "gone": 0} {
		if got := limitOf(Name{"shop", name}, "app"); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
