package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The causes of lost samples.
const (
	// NoCopy means that the samples were not copied before the node's disk was gone.
	NoCopy = "no_copy"
	// HoldersGone means that the agents that held copies are gone too.
	HoldersGone = "holders_gone"
	// PowerLoss means that the node lost power before the samples had reached its disk, and that no holder has them.
	// The node may have been off for a part of the period.
	PowerLoss = "power_loss"
	// NoRoom means that the holders had no disk space for the samples.
	NoRoom = "no_room"
	// Expired means that the samples became older than the node's retention. It is reported only within the
	// longest retention of all nodes.
	Expired = "expired"
	// NoAgent means that the node had no agent. The aggregator keeps the samples of such a node only in
	// memory: since its own start, for a short time, and while it reads the node's kubelet.
	NoAgent = "no_agent"
	// WrongClock means that the node's clock was off. Its samples of the period are missing, or are those of
	// another time. [Absence.Err] has the offset.
	WrongClock = "wrong_clock"
)

var causeTexts = map[string]string{
	NoCopy:      "it was not copied",
	HoldersGone: "the nodes with its copies are gone",
	PowerLoss:   "the node lost power before it was on disk",
	NoRoom:      "there was no room for its copies",
	Expired:     "it expired under a shorter retention",
	NoAgent:     "the kubelet is read directly, and only recent samples are kept",
	WrongClock:  "its clock was wrong, so samples are missing or misplaced",
}

// LostNodes returns the number of nodes that have a lost period, also after [Coverage.HideNodes].
func (c *Coverage) LostNodes() int { return len(c.lostNodes()) }

// NamedLost returns the merged lost periods with their nodes, also after [Coverage.HideNodes].
func (c *Coverage) NamedLost() []Absence { return Merge(cmp.Or(c.named, c).Lost) }

// OnlyUnkept reports whether there are lost periods, and all have the cause [NoAgent]. Nothing has
// failed then, so messages avoid the word "lost".
func OnlyUnkept(all []Absence) bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(a Absence) bool { return a.Why != NoAgent })
}

// Misplaced reports whether the result may have samples of another time; see [WrongClock].
func (c *Coverage) Misplaced() bool {
	return slices.ContainsFunc(c.Lost, func(a Absence) bool { return a.Why == WrongClock })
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

// UnwatchedOnAllNodes reports whether the states of all nodes are unknown for some time.
func (c *Coverage) UnwatchedOnAllNodes() bool {
	return slices.ContainsFunc(c.Unwatched, func(a Absence) bool { return a.OnAllNodes })
}

// Covered returns the number of expected nodes that responded in full and have no lost,
// unwatched or uncollected period.
func (c *Coverage) Covered() int {
	if len(c.Lost)+len(c.Unwatched)+len(c.Uncollected) == 0 {
		return c.Answered
	}
	if c.UnwatchedOnAllNodes() {
		return 0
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

// lostSentences describes the lost periods of each cause.
func (c *Coverage) lostSentences() (sentences []string) {
	for _, group := range byCause(c.NamedLost(), func(a Absence) string { return a.Why }) {
		sentences = append(sentences, c.lostSentence(group))
	}
	return sentences
}

// lostSentence counts the nodes of some periods with the same cause, and names the first period of three of them. The
// periods must be sorted by node.
func (c *Coverage) lostSentence(all []Absence) string {
	firsts := slices.CompactFunc(slices.Clone(all), func(a, b Absence) bool { return a.Node == b.Node })
	described := firsts[:min(maxDescribed, len(firsts))]
	if c.named != nil {
		described = withoutNodes(described)
	}
	var examples []string
	for _, a := range described {
		text := fmt.Sprintf("%s from %s to %s: %s", a.Node, formatTime(a.From), formatTime(a.To), a.Why)
		if a.Err != "" {
			text += " (" + a.Err + ")"
		}
		examples = append(examples, strings.TrimSpace(text)) // The name may be hidden.
	}
	list := listExamples(examples, len(all))
	switch all[0].Why {
	case NoAgent:
		return fmt.Sprintf("the result lacks earlier samples of %d of %d nodes: %s (%s)", len(firsts), c.Expected, all[0].Reason(), list)
	case WrongClock:
		return fmt.Sprintf("samples of %d of %d nodes are lost or misplaced (%s)", len(firsts), c.Expected, list)
	}
	return fmt.Sprintf("samples of %d of %d nodes are lost, and are not in the result (%s)", len(firsts), c.Expected, list)
}
