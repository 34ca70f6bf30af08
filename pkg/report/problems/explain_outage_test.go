package problems

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestExplainOutage(t *testing.T) {
	refusal := state.Sample{Metric: "kube_deployment_status_condition", Value: 1, Labels: state.Labels{{"condition", "ReplicaFailure"}, {"status", "true"}}}
	crashes := status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 1, Last: ended("Error", 3, 5, 10)}
	unready := status{Name: "app", Running: now - 300}
	for name, tt := range map[string]struct {
		containers []status // of one pod each
		nodeReady  string
		samples    []state.Sample
		want       string
	}{
		"a crash":       {containers: []status{unready, crashes}, nodeReady: "True", want: "Container app of pod b keeps exiting with code 3"},
		"an image":      {containers: []status{{Name: "app", Waiting: "ImagePullBackOff"}}, nodeReady: "True", want: "cart:2"},
		"a dead node":   {containers: []status{crashes}, nodeReady: "Unknown", want: "Pod a is on node n1, which is not ready."},
		"a refusal":     {samples: []state.Sample{refusal}, want: podsRefused},
		"no pods":       {want: "It has no pods."},
		"a probe fails": {containers: []status{unready}, nodeReady: "True", want: "Container app of pod a runs, but is not ready."},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Pods: map[Name]*state.Object{}, Nodes: map[string]*state.Object{}}
			f.node("n1", tt.nodeReady, 600)
			pods := map[string]*state.Object{}
			for i, c := range tt.containers {
				pod := string(rune('a' + i))
				pods[pod] = f.pod(pod, c)
			}
			workload := &state.Object{Resource: &state.Resource{Samples: tt.samples}}
			got := ExplainOutage(workload, pods, func(node string) *state.Object { return f.Nodes[node] })
			if !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q in it", got, tt.want)
			}
		})
	}
}
