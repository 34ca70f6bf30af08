package problems

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestExplain(t *testing.T) {
	f := &Facts{Pods: map[Name]*state.Object{}, Nodes: map[string]*state.Object{}}
	kill := ended(state.OOMKilled, 137, 30, 20)
	unready := f.pod("a", status{Name: "app", Restarts: 5, Last: kill})
	unready.Pod.Conditions = []state.Condition{{Type: "Ready", Status: "False", Since: now - 500}}
	longUnready := f.pod("a", status{Name: "app", Restarts: 3, Last: ended("Error", 1, 5, 20)})
	longUnready.Pod.Conditions = unready.Pod.Conditions
	unlimited := f.pod("a", status{Name: "app", Terminated: kill, Last: ended(state.OOMKilled, 137, 30, 900)})
	unlimited.Pod.Spec.Containers[1].Limits = nil
	throttled := f.pod("a")
	throttled.Pod.Spec.Limits = state.Amounts{{Resource: "cpu", Value: 0.25}}
	noImage := status{Name: "app", Waiting: "ErrImagePull"}
	for name, tt := range map[string]struct {
		alert  string
		object *state.Object
		want   Explanation
	}{
		"a loop of kills": {
			"ContainerCrashLooping", unready,
			Explanation{Text: "It keeps being killed for lack of memory. Its memory limit is currently 1000 bytes.", Since: now - 500},
		},
		"a second kill": {"ContainerOOMKilled", unlimited, Explanation{Fallback: "It has no memory limit.", Since: now - 20}},
		"a loop in a pod that was already unready": {
			"ContainerCrashLooping", longUnready, Explanation{Text: "It keeps exiting with code 1.", Since: now - 20},
		},
		"a command that does not exist": {
			"ContainerCrashLooping", f.pod("a", status{Name: "app", Last: ended("StartError", 128, 0, 20)}),
			Explanation{Text: "It keeps failing to start (its events have the cause).", Since: now - 20},
		},
		"an image that never worked": {
			"ContainerCannotStart", f.pod("a", noImage), Explanation{Text: "Its image cart:2 is not available.", Since: now - 3600},
		},
		"an image after a long init container": {
			"ContainerCannotStart", f.pod("a", status{Name: "init", Terminated: ended("Completed", 0, 3000, 400)}, noImage),
			Explanation{Text: "Its image cart:2 is not available.", Since: now - 400},
		},
		"an init container that hangs": {
			"PodStuckStarting", f.pod("a", status{Name: "init", Running: 1}), Explanation{Text: "The pod is waiting for its init container init.", Since: now - 3600},
		},
		"the limit of the pod": {"ContainerCPUThrottled", throttled, Explanation{Text: "Its pod's CPU limit is 250m."}},
		"no status":            {"ContainerCrashLooping", f.pod("a"), Explanation{}},
		"a dead node":          {"NodeNotReady", f.node("n1", "Unknown", 200), Explanation{Text: "Its kubelet has stopped reporting to Kubernetes.", Since: now - 200}},
		"a rollout": {
			"DeploymentRolloutStuck", &state.Object{Resource: &state.Resource{Images: []string{"cart:2", "proxy:1"}}},
			Explanation{Text: "The images of the new pods are cart:2, proxy:1."},
		},
	} {
		if got := Explain(tt.alert, []*state.Object{tt.object}, "app"); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
