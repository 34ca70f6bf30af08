package placement

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// Each case changes the agent that would otherwise be the best for the cluster log.
func TestClusterHolders(t *testing.T) {
	const last, never = 3, -1
	for name, c := range map[string]struct {
		change func(in *input, best *inventory.Agent)
		rank   int
	}{
		"nothing":   {func(*input, *inventory.Agent) {}, 0},
		"stopping":  {func(_ *input, a *inventory.Agent) { a.Stopping = true }, last},
		"cordoned":  {func(in *input, a *inventory.Agent) { in.nodes[a.Name] = Node{Leaving: "cordoned"} }, last},
		"no budget": {func(_ *input, a *inventory.Agent) { a.Budget = 0 }, last},
		"another has the file": {func(in *input, a *inventory.Agent) {
			others := slices.DeleteFunc(slices.Clone(in.view.Agents()), func(o *inventory.Agent) bool { return o == a })
			others[0].Cluster = []copies.ClusterFile{{Name: "f"}}
		}, 1},
		"of a release": {func(_ *input, a *inventory.Agent) { a.Cluster = nil }, never},
		"not expected": {func(in *input, a *inventory.Agent) { delete(in.nodes, a.Name) }, never},
		"excluded": {func(in *input, a *inventory.Agent) {
			in.holders, _ = labels.Parse("!tenant")
			in.nodes[a.Name] = Node{Labels: labels.Set{"tenant": "shop"}}
		}, never},
		"labels are unknown": {func(in *input, _ *inventory.Agent) {
			in.holders, _ = labels.Parse("!tenant")
			in.listed = false
		}, never},
	} {
		w := newWorld("a", "b", "c", "d")
		in := w.input(0, w.reports())
		for _, a := range in.view.Agents() {
			a.Cluster = []copies.ClusterFile{}
		}
		best := plan(in, memory{}).status.ClusterHolders[0]
		c.change(&in, in.view.Agent(best))
		if got := plan(in, memory{}).status.ClusterHolders; slices.Index(got, best) != c.rank {
			t.Errorf("%s: the holders are %v, want %s at the index %d", name, got, best, c.rank)
		}
	}
}
