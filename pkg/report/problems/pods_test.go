package problems

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestVanishedContainerIsNoCrashLoop(t *testing.T) {
	unknown := &state.Termination{Reason: state.StatusUnknown, ExitCode: 137}
	o := &state.Object{Pod: &state.Pod{Spec: &state.PodSpec{}}}
	for name, tt := range map[string]struct {
		status state.ContainerStatus
		want   bool
	}{
		"vanished":   {state.ContainerStatus{Terminated: unknown, Restarts: 2}, false},
		"restarted":  {state.ContainerStatus{Running: 995, Last: unknown, Restarts: 2}, false},
		"one exit":   {state.ContainerStatus{Waiting: "CrashLoopBackOff", Last: unknown}, false},
		"in backoff": {state.ContainerStatus{Waiting: "CrashLoopBackOff", Last: unknown, Restarts: 2}, true},
	} {
		if got := crashLooping(1000, o, &tt.status); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
