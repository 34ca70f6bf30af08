package replicas

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// startDelay is the time that a new Node may take to its first sample, in seconds. It needs its network and the agent's
// image first.
const startDelay = 5 * 60

// ReadCreation records when the current Node of an expected node was created. created returns that in Unix
// seconds, or 0 if it is unknown. It is not called if the register has the Node and its running agent.
func (n *Node) ReadCreation(created func(node string) int64) {
	isRecorded := !n.opaque() && n.entry.Open && n.entry.Listed.Bounds().To == register.Forever
	if n.expected && !isRecorded {
		n.created = min(created(n.name), time.Now().Unix()) // The API server's clock may be ahead.
	}
}

// sinceCreation returns the part of p from the creation of the current Node on, or all of p if that is unknown.
func (n *Node) sinceCreation(p period.Period) period.Period {
	if n.created != 0 {
		p.From = max(p.From, n.created)
	}
	return p
}

// isNew reports whether the current Node is the first trace of its name. Otherwise the name was reused, or the
// Node was created again while its agent ran.
func (n *Node) isNew() bool {
	if n.created == 0 {
		return false
	}
	r := n.registered()
	if r == nil {
		return true
	}
	before := period.Period{From: always.From, To: n.created}
	return len(r.Periods.Within(before))+len(r.Listed.Within(before)) == 0
}

// unlisted returns the time in which Kubernetes is known to have had no Node of this name, and no earlier agent can
// have sampled unnoticed.
func (n *Node) unlisted() period.Set {
	if n.isNew() {
		return period.Set{{From: always.From, To: n.created}}
	}
	r := n.registered()
	if r == nil || len(r.Listed) == 0 {
		return nil
	}
	known := r.Listed.Bounds()
	if len(r.Listed) == 1 && known.To >= n.created { // the usual case
		return nil
	}
	known.To = max(known.To, n.created)
	return period.Set{known}.Subtract(r.Listed)
}

// Absent reports whether the node is known not to have existed at any time in p: it had no Node, and neither the
// register nor its agent has data of that time.
func (n *Node) Absent(p period.Period) bool {
	unlisted := n.unlisted()
	if len(unlisted) == 0 || !unlisted.Contains(period.Set{p}) {
		return false
	}
	return n.lacksData(p)
}

func (n *Node) lacksData(p period.Period) bool {
	return len(n.Needed(p))+len(n.Unsampled(p))+len(n.own.stored.Within(p)) == 0
}

// CreatedAfter reports whether the first Node in the register was created after p, and the node has no data of p.
func (n *Node) CreatedAfter(p period.Period) bool {
	r := n.registered()
	return r != nil && len(r.Listed) > 0 && r.Listed[0].From >= p.To && n.lacksData(p)
}

// HasPeriods reports whether the register or the node's response shows when it has sampled.
func (n *Node) HasPeriods() bool { return !n.opaque() || len(n.own.stored) > 0 }

// Existed reports whether the node counts as a node of p. An expected node does, unless it is [Node.Absent] or
// is known to have taken its first sample after p.
func (n *Node) Existed(p period.Period) bool {
	switch {
	case !n.expected:
		return len(n.Needed(p)) > 0 || len(n.Unsampled(p)) > 0
	case n.Absent(p):
		return false
	case n.opaque() || n.entry.Periods[0].From < p.To:
		return true
	}
	hasEarlierSamples := len(n.own.stored) > 0 && n.own.stored[0].From < p.To
	return hasEarlierSamples || len(n.Unsampled(p)) > 0
}

// IsSteady reports whether an expected node has sampled throughout p, with a right clock, and none of that has expired. The same then
// holds for each part of p.
func (n *Node) IsSteady(p period.Period) bool {
	if !n.expected || n.opaque() {
		return false
	}
	return n.Needed(p).Contains(period.Set{p}) && len(n.Expired(p))+len(n.Skewed(p)) == 0
}

// whileListed returns the gaps without the time between two Nodes of this name. The first Node ends with its last
// sample, as it did before its name was reused. The start of the second counts only if it exceeds [startDelay].
func (n *Node) whileListed(gaps []query.Gap, resolution time.Duration) []query.Gap {
	if len(gaps) == 0 {
		return gaps
	}
	unlisted := n.unlisted()
	slot := int64(resolution / time.Second)
	var listed []query.Gap
	for _, g := range gaps {
		whole := period.Set{{From: g.From, To: g.To + slot}}
		parts := whole.Subtract(unlisted)
		if slices.Equal(parts, whole) {
			listed = append(listed, g)
			continue
		}
		for _, part := range parts {
			endsWithDeletion := part.To < g.To+slot
			if !endsWithDeletion && part.To-part.From > startDelay+slot {
				listed = append(listed, query.Gap{From: part.From, To: part.To - slot})
			}
		}
	}
	return listed
}
