package fleet

import (
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Lost returns, by node, how many seconds of a period were sampled and are no longer on any agent. It
// queries no agent, and omits expired time and the nodes without other such time. undecided lists the nodes whose history is lost
// unless an agent that has not reported has a copy.
// Both are empty until the inventory is ready, so the caller must wait for that.
func (f *Fleet) Lost(p period.Period) (lost map[string]int64, undecided []string) {
	if !f.Inventory.View().Ready {
		return nil, nil
	}
	lost = map[string]int64{}
	known := f.current()
	for n := range known.inventory.Register.Overlapping(p) {
		node := known.replicas(n.Name)
		rest := node.Rest(p, nil)
		if rest.Undecided {
			undecided = append(undecided, n.Name)
		}
		for _, l := range rest.Lost {
			if l.Why != coverage.Expired {
				lost[n.Name] += l.To - l.From
			}
		}
	}
	return lost, undecided
}
