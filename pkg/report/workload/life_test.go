package workload

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestRestartsOfVanishedContainers(t *testing.T) {
	type status = state.ContainerStatus
	in := func(phase string, c status) *state.Object {
		c.Name = "app"
		return &state.Object{Pod: &state.Pod{Phase: phase, Started: 900, Containers: []status{c}}}
	}
	unknown := &state.Termination{Reason: state.StatusUnknown, ExitCode: 137}
	crash := &state.Termination{Reason: "Error", ExitCode: 1, Started: 940, Finished: 950}
	running := in("Running", status{Running: 900})
	missing := in("Running", status{Waiting: "ContainerCreating", Last: unknown, Restarts: 1})
	restarted := in("Running", status{Running: 990, Last: unknown, Restarts: 1})
	evicted := in("Failed", status{Terminated: unknown, Last: unknown, Restarts: 1})
	evictedAfterCrashes := in("Failed", status{Terminated: unknown, Last: crash, Restarts: 3})
	for name, tt := range map[string]struct {
		states []*state.Object // every 100 s from the time 1000 on
		from   int64
		want   int
	}{
		"evicted":                          {[]*state.Object{running, missing, evicted}, 1, 0},
		"first seen evicted":               {[]*state.Object{evicted}, 1, 0},
		"first seen evicted after crashes": {[]*state.Object{evictedAfterCrashes}, 1, 3},
		"evicted after crashes":            {[]*state.Object{in("Running", status{Running: 960, Last: crash, Restarts: 2}), evictedAfterCrashes}, 1, 2},
		"evicted after a restart":          {[]*state.Object{running, restarted, evicted}, 1, 1},
		"restarted":                        {[]*state.Object{running, missing, restarted}, 1, 1},
		"vanished before the period":       {[]*state.Object{missing, restarted}, 1050, 1},
		"first seen restarted":             {[]*state.Object{restarted}, 950, 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := state.History{Ref: state.Ref{Kind: state.KindPod}}
			for i, o := range tt.states {
				h.Versions = append(h.Versions, state.Version{Serial: uint64(i), At: 1000 + 100*int64(i), Object: o})
			}
			life, _ := LifeOf(&h, period.Period{From: tt.from, To: 2000})
			if got := life.Restarts("app"); got != tt.want {
				t.Errorf("got %d restarts, want %d", got, tt.want)
			}
		})
	}
}
