package search

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A Gap is a part of the cluster in which a query may have missed a problem. The zero Gap may be anywhere.
type Gap struct {
	// Failed is set if the query has no result at all.
	Failed bool
	// Node is empty if the gap may be on any node.
	Node string
	// Target is set if only the scrapes of that target are missing.
	Target coverage.Target
	// Why is set if a source or a target was not collected. It names no node.
	Why string
	// Off is set if that source is turned off.
	Off bool
}

// OfTarget reports whether the gap concerns only the scrapes of a target.
func (g Gap) OfTarget() bool { return g.Target != coverage.Target{} }

// Gaps is empty for a result that is whole.
type Gaps []Gap

// GapsOf returns the gaps of a result. It omits the gaps that had ended by some time, and the nodes whose newest values are
// still served. resolution is the sampling interval.
func GapsOf(c *coverage.Coverage, since time.Time, resolution time.Duration) (all Gaps) {
	if c.Expected-c.Answered > len(c.Missing) {
		all = append(all, Gap{})
	}
	for _, m := range c.Missing {
		all = append(all, Gap{Node: m.Node})
	}
	for _, m := range c.Behind {
		if m.Age > model.StaleSlots*resolution {
			all = append(all, Gap{Node: m.Node})
		}
	}
	for _, m := range c.Gaps {
		if m.GapEnd == 0 || m.GapEnd > since.Unix() {
			all = append(all, Gap{Node: m.Node})
		}
	}
	for _, a := range slices.Concat(c.Lost, c.Unwatched) {
		if a.To > since.Unix() {
			all = append(all, Gap{Node: a.Node})
		}
	}
	for _, a := range c.Uncollected {
		if a.To > since.Unix() {
			all = append(all, Gap{Node: a.Node, Target: a.Target, Why: a.Why, Off: a.Off})
		}
	}
	return all
}

// HasFailed reports whether a query has no result.
func (all Gaps) HasFailed() bool {
	return slices.ContainsFunc(all, func(g Gap) bool { return g.Failed })
}

// Outcome returns the outcome for a subject on a node, given that the result does not contain it.
func (all Gaps) Outcome(node string) Outcome {
	if slices.ContainsFunc(all, func(g Gap) bool { return g.Node == "" || g.Node == node }) {
		return Unknown
	}
	return NotFound
}
