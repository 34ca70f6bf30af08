package fleet

import (
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// readersOf returns those of some nodes that may have read any of the sources during a period. The failure of
// any other node cannot change a result about these sources.
func (p topology) readersOf(sources []labelled.Source, nodes []string, during period.Period, resolution time.Duration) []string {
	usual := sync.OnceValue(func() bool { return p.anyAgentReads(sources) })
	mayHaveRead := func(node string) bool {
		// The register lacks the sources of a process that has not reported. While it runs, its response shows them.
		a := p.inventory.Agent(node)
		isUnknown := a != nil && a.UnreportedSince != 0 && a.UnreportedSince < during.To
		if isUnknown && (a.Alive || usual()) {
			return true
		}
		n := p.replicas(node)
		if !n.HasReported() { // A new agent is likely to have the flags of the others.
			hasAgent := p.direct == nil || !p.direct.Reads(node)
			return hasAgent && usual()
		}
		return slices.ContainsFunc(sources, func(s labelled.Source) bool { return n.MayHaveRead(string(s), during, resolution) })
	}
	var readers []string
	for _, node := range nodes {
		if mayHaveRead(node) {
			readers = append(readers, node)
		}
	}
	return readers
}

// anyAgentReads reports whether a running agent reads any of the sources.
func (p topology) anyAgentReads(sources []labelled.Source) bool {
	for _, n := range p.inventory.Register.Nodes() {
		for _, source := range sources {
			if n.Open && n.Enabled(string(source)).Bounds().To == register.Forever {
				return true
			}
		}
	}
	return false
}
