package fleet

import (
	"cmp"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Direct describes the nodes whose kubelets the aggregator reads itself. *direct.Reader implements it.
type Direct interface {
	// Reads reports whether a node's kubelet is being read.
	Reads(node string) bool
	// Known returns the nodes that are or were read.
	Known() []string
	// Unkept returns the time in which a node had no agent, and of which no samples are in memory.
	Unkept(node string) period.Set
	// Skewed returns the parts of p in which a node's measurements are dated too far from their slots.
	// until is the last time that the query evaluates, in Unix seconds.
	Skewed(node string, p period.Period, until int64) []coverage.Absence
}

// skewedAt returns the absences of the node periods whose measurements of a slot are dated too far from it.
func (p topology) skewedAt(slot int64, nodePeriods []NodePeriod) (all []coverage.Absence) {
	if p.direct == nil {
		return nil
	}
	for _, t := range nodePeriods {
		if t.dated {
			all = append(all, p.direct.Skewed(t.Node, periodOf(slot, slot), cmp.Or(t.until, time.Now().Unix()))...)
		}
	}
	return all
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
	retention := p.inventory.Register.Retention()
	return unkept.Within(period.Period{From: time.Now().Unix() - retention, To: register.Forever})
}
