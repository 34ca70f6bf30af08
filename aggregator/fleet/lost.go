package fleet

import (
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Lost returns, by node, how many seconds of a period were sampled and are no longer on any agent. It
// queries no agent, and omits the nodes without such time.
func (f *Fleet) Lost(p period.Period) map[string]int64 {
	lost := map[string]int64{}
	if f.Inventory == nil || !f.Inventory.View().Ready {
		return lost
	}
	known := topology{f.Expected.Nodes(), f.Inventory.View(), f.Direct}
	for n := range known.inventory.Register.Overlapping(p) {
		sources := known.sources(n.Name)
		for _, l := range sources.Rest(p, nil).Lost {
			lost[n.Name] += l.To - l.From
		}
	}
	return lost
}
