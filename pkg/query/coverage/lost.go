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
	NoRoom:      "there was no room for its copies",
	Expired:     "it expired under a shorter retention",
	NoAgent:     "the kubelet is read directly, and only recent samples are kept",
	WrongClock:  "its clock was wrong, so samples are missing or misplaced",
}

// LostNodes returns the number of nodes that have a lost period, also after [Coverage.HideNodes].
func (c *Coverage) LostNodes() int { return len(c.lostNodes()) }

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

// LostText counts the nodes with lost samples, and names the first three periods. It is empty if there are none.
func (c *Coverage) LostText() string {
	if len(c.Lost) == 0 {
		return ""
	}
	var some []string
	for _, a := range c.Lost[:min(maxDescribed, len(c.Lost))] {
		text := fmt.Sprintf("%s from %s to %s: %s", a.Node, formatTime(a.From), formatTime(a.To), a.Why)
		if a.Err != "" {
			text += " (" + a.Err + ")"
		}
		some = append(some, strings.TrimSpace(text)) // The name may be hidden.
	}
	if len(some) < len(c.Lost) {
		some = append(some, "…")
	}
	list := strings.Join(some, ", ")
	if OnlyUnkept(c.Lost) {
		return fmt.Sprintf("the result lacks earlier samples of %d of %d nodes: %s (%s)", c.LostNodes(), c.Expected, c.Lost[0].Reason(), list)
	}
	if c.Misplaced() {
		return fmt.Sprintf("samples of %d of %d nodes are lost or misplaced (%s)", c.LostNodes(), c.Expected, list)
	}
	return fmt.Sprintf("samples of %d of %d nodes are lost, and are not in the result (%s)", c.LostNodes(), c.Expected, list)
}
