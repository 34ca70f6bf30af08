package inventory

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Retention returns the longest retention of any node, and [Inventory.Oldest].
func (inv *Inventory) Retention() (length time.Duration, oldest int64) {
	return time.Duration(inv.View().Register.Retention()) * time.Second, inv.Oldest()
}

// HistoryStart returns a time before which no agent has data, in Unix seconds.
func (inv *Inventory) HistoryStart() int64 { return inv.View().Register.CertainStart() }

// Oldest returns the first time within its retention at which a node sampled. That is in Unix seconds, or 0 if no agent
// has reported samples.
func (inv *Inventory) Oldest() (oldest int64) {
	for _, n := range inv.View().Register.Nodes() {
		sampled := n.Within(period.Period{To: register.Forever})
		if !n.Unreported && len(sampled) > 0 && (oldest == 0 || sampled[0].From < oldest) {
			oldest = sampled[0].From
		}
	}
	return oldest
}
