// Package approximation joins the series of a source with their approximations, which stand in for them on the
// nodes and in the periods in which the source was off.
package approximation

import (
	"maps"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// endless is the end of a period that outlasts an operation.
const endless = math.MaxInt64

// OffNodes describes the nodes on which a source was off during an operation.
type OffNodes struct {
	// Always has the nodes on which it was off throughout.
	Always map[string]bool
	// Sometimes has the periods of the others, in Unix milliseconds. A period that began before the
	// operation's begins at 0, and one that outlasts it ends at math.MaxInt64.
	Sometimes map[string]period.Set
	Expected  int // the number of all nodes
}

// OffNodesOf returns the nodes on which a source was off, according to the outcome of an operation.
func OffNodesOf(op *eval.Operation, outcome *eval.Outcome, source labelled.Source) OffNodes {
	off := OffNodes{Always: map[string]bool{}, Sometimes: map[string]period.Set{}, Expected: outcome.Coverage.Expected}
	whole := op.Period()
	for node, sources := range outcome.Disabled {
		if sources[source].Contains(period.Set{whole}) {
			off.Always[node] = true
			continue
		}
		for _, p := range sources[source] {
			ms := period.Period{From: p.From * 1000, To: p.To * 1000}
			if p.From <= whole.From {
				ms.From = 0
			}
			if p.To >= whole.To {
				ms.To = endless
			}
			off.Sometimes[node] = append(off.Sometimes[node], ms)
		}
	}
	return off
}

// Nodes returns the sorted names of all nodes on which the source was off.
func (off OffNodes) Nodes() []string {
	all := slices.Collect(maps.Keys(off.Always))
	all = slices.AppendSeq(all, maps.Keys(off.Sometimes))
	slices.Sort(all)
	return all
}

// Switches returns the first and the last time at which the source was switched on any of some nodes.
func (off OffNodes) Switches(nodes ...string) (first, last int64) {
	first = endless
	for _, node := range nodes {
		for _, p := range off.Sometimes[node] {
			for _, t := range []int64{p.From, p.To} {
				if t != 0 && t != endless {
					first = min(first, t)
					last = max(last, t)
				}
			}
		}
	}
	return first, last
}
