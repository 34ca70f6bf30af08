package problems

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestAgentHasTimeToRestart(t *testing.T) {
	for name, c := range map[string]struct {
		component                    string
		created, deleting, downSince int64
		isProblem                    bool
	}{
		"the old pod stops":       {component: "agent", created: now - 9000, deleting: now + 20, downSince: now},
		"the new pod starts":      {component: "agent", created: now - 10, downSince: now - 15},
		"its response is pending": {component: "agent", created: now - 10},
		"the new pod fails":       {component: "agent", created: now - agentStart, downSince: now, isProblem: true},
		"the old pod hangs":       {component: "agent", created: now - 9000, deleting: now - agentStart, downSince: now, isProblem: true},
		"each new pod is evicted": {component: "agent", created: now - 10, downSince: now - agentStart, isProblem: true},
		"the new pod is no agent": {component: "aggregator", created: now - 10, downSince: now, isProblem: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Nodes: map[string]*state.Object{}}
			f.node("n1", "True", 9000)
			f.Missing = []coverage.Missing{{Node: "n1", Outcome: coverage.NotInRoster, DownSince: c.downSince}}
			pod := f.pod("a")
			pod.Labels = state.Labels{{"app.kubernetes.io/component", c.component}, {"app.kubernetes.io/name", "rollcall"}}
			pod.Created = c.created
			pod.Deleting = c.deleting
			if got := Find(f, 10).Counts[NodeMissing] > 0; got != c.isProblem {
				t.Errorf("the node is reported as missing: %t, want %t", got, c.isProblem)
			}
		})
	}
}

func TestStaleNodeIsMissingOnceItsAgentHasHadTime(t *testing.T) {
	for age, want := range map[time.Duration]int{45 * time.Second: 0, 12 * time.Minute: 1} {
		f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Nodes: map[string]*state.Object{}}
		f.node("n1", "True", 9000)
		f.Missing = []coverage.Missing{{Node: "n1", Outcome: coverage.Stale, Age: age}}
		if got := Find(f, 10).Counts[NodeMissing]; got != want {
			t.Errorf("with samples that are %v old, %d nodes are missing, want %d", age, got, want)
		}
	}
}
