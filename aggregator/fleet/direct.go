package fleet

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Direct describes the nodes whose kubelets the aggregator reads itself. *direct.Reader implements it.
type Direct interface {
	// Reads reports whether a node's kubelet is being read.
	Reads(node string) bool
	// Known returns the nodes that are or were read.
	Known() []string
	// Unkept returns the time in which a node had no agent, and of which no samples are in memory.
	Unkept(node string) period.Set
}

// unkept returns the time of [Direct.Unkept] for which an agent would still have samples.
func (p topology) unkept(node string) period.Set {
	if p.direct == nil {
		return nil
	}
	unkept := p.direct.Unkept(node)
	if len(unkept) == 0 {
		return nil
	}
	retention := register.DefaultRetention
	if p.inventory != nil {
		retention = p.inventory.Register.Retention()
	}
	return unkept.Within(period.Period{From: time.Now().Unix() - retention, To: register.Forever})
}
