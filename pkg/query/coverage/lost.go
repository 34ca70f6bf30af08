package coverage

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A Cause classifies why history is lost.
type Cause string

const (
	// NoCopy means that the samples were not copied before the node's disk was gone.
	NoCopy Cause = "no_copy"
	// HoldersGone means that the agents that held copies are gone too.
	HoldersGone Cause = "holders_gone"
	// NoRoom means that the holders had no disk space for the samples.
	NoRoom Cause = "no_room"
	// NoAgent means that the node had no agent. The aggregator keeps the samples of such a node only in
	// memory: since its own start, for a short time, and while it reads the node's kubelet.
	NoAgent Cause = "no_agent"
)

// Text returns the cause as a clause for messages.
func (c Cause) Text() string {
	switch c {
	case NoCopy:
		return "it was not copied"
	case HoldersGone:
		return "the nodes with its copies are gone"
	case NoRoom:
		return "there was no room for its copies"
	case NoAgent:
		return "the kubelet is read directly, and only recent samples are kept"
	}
	return string(c)
}

// A Lost is a period that a node sampled and that no agent has any longer, or one that was not kept
// because of [NoAgent]. Unlike the samples of a [Missing] node, a retry does not return it.
type Lost struct {
	Node string `json:"node"`
	// From and To are in Unix seconds. To is not part of the period.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	Why  Cause `json:"why"`
}

// MergeLost returns the periods sorted by node and time. It joins those that have the same node
// and cause, and overlap or touch.
func MergeLost(all []Lost) (merged []Lost) {
	periods := map[Lost][]period.Period{}
	for _, l := range all {
		key := Lost{Node: l.Node, Why: l.Why}
		periods[key] = append(periods[key], period.Period{From: l.From, To: l.To})
	}
	for key, list := range periods {
		for _, p := range period.Of(list...) {
			merged = append(merged, Lost{key.Node, p.From, p.To, key.Why})
		}
	}
	slices.SortFunc(merged, func(x, y Lost) int {
		return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.From, y.From), cmp.Compare(x.Why, y.Why))
	})
	return merged
}

// LostNodes returns the number of nodes that have a lost period, also after [Coverage.HideNodes].
func (c *Coverage) LostNodes() int { return len(c.lostNodes()) }

// OnlyUnkept reports whether there are lost periods, and all have the cause [NoAgent]. Nothing has
// failed then, so messages avoid the word "lost".
func OnlyUnkept(all []Lost) bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(l Lost) bool { return l.Why != NoAgent })
}

func (c *Coverage) lostNodes() map[string]bool {
	nodes := map[string]bool{}
	for _, l := range cmp.Or(c.named, c).Lost {
		nodes[l.Node] = true
	}
	return nodes
}

// Incomplete returns the number of nodes that lack samples or have a lost or uncollected period, also
// after [Coverage.HideNodes].
func (c *Coverage) Incomplete() int {
	nodes := c.lostNodes()
	for _, u := range cmp.Or(c.named, c).Uncollected {
		nodes[u.Node] = true
	}
	for _, m := range cmp.Or(c.named, c).Lacking() {
		nodes[m.Node] = true
	}
	return len(nodes)
}

// Covered returns the number of expected nodes that responded in full and have no lost,
// unwatched or uncollected period.
func (c *Coverage) Covered() int {
	if len(c.Lost)+len(c.Unwatched)+len(c.Uncollected) == 0 {
		return c.Answered
	}
	lost := c.lostNodes()
	for _, u := range cmp.Or(c.named, c).Unwatched {
		if u.Node != "" {
			lost[u.Node] = true
		}
	}
	for _, u := range cmp.Or(c.named, c).Uncollected {
		lost[u.Node] = true
	}
	for _, m := range cmp.Or(c.named, c).Missing {
		delete(lost, m.Node)
	}
	return max(0, c.Answered-len(lost))
}
