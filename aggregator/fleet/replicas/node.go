// Package replicas decides which agents serve the history of a node, and what none of them can. A replica is
// the node's own ring, or a copy on a holder.
//
// The register gives the time that a query needs of a node. Each agent has a claim: the time for
// which it has every sample that the node took. Claims come from the inventory, which is up to a
// minute old, and are corrected by the periods that each response lists.
//
// [Node.Choose] divides the needed time among the claims, so that each second has one replica. After
// a failure or a correction, the caller chooses again. [Node.Rest] explains the remaining time: it
// is missing if an unreachable agent may have it, and otherwise lost.
//
// Change logs and labelled series are read from the same agents. They merge without conflicts, so
// [Node.Supplements] adds any agent that has more of them.
//
// The package does no I/O. Times are Unix seconds.
package replicas

import (
	"cmp"
	"hash/crc32"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A Node holds what one query has found out about the replicas of one node. It is not safe for
// concurrent use.
type Node struct {
	name     string
	expected bool
	view     *inventory.View
	entry    *register.Node // nil if the register has no periods of the node
	kinds    []copies.Kind  // that the query reads besides samples
	created  int64          // of the current Node; 0 if it is unknown or not needed

	own     observation
	holders map[string]observation
}

// An observation is the result of the requests to one agent.
type observation struct {
	stored    period.Set // the periods that its last response listed
	responded bool       // stored is set
	failed    bool
}

// Of returns the replicas of a node, for a query of samples and some other kinds.
func Of(view *inventory.View, name string, expected bool, kinds ...copies.Kind) Node {
	n := Node{name: name, expected: expected, view: view, kinds: kinds}
	if entry := view.Register.Node(name); entry != nil && len(entry.Periods) > 0 {
		n.entry = entry
	}
	return n
}

// Name returns the name of the node.
func (n *Node) Name() string { return n.name }

// SetKinds replaces the kinds that the query reads besides samples.
func (n *Node) SetKinds(kinds []copies.Kind) { n.kinds = kinds }

// Observe records the periods that an agent has listed in a response.
func (n *Node) Observe(agent string, stored period.Set) {
	n.record(agent, observation{stored: stored, responded: true})
}

// Fail records that an agent did not deliver. It is not chosen again.
func (n *Node) Fail(agent string) {
	o := n.observed(agent)
	o.failed = true
	n.record(agent, o)
}

func (n *Node) observed(agent string) observation {
	if agent == n.name {
		return n.own
	}
	return n.holders[agent]
}

func (n *Node) record(agent string, o observation) {
	switch {
	case agent == n.name:
		n.own = o
	case n.holders == nil:
		n.holders = map[string]observation{agent: o}
	default:
		n.holders[agent] = o
	}
}

// Needed returns the part of p in which the node may have taken samples. An expected node should be
// sampling now, whatever the register says. That assumption does not reach before the creation of its Node,
// unless an agent that does not report its ring had the name earlier.
func (n *Node) Needed(p period.Period) period.Set {
	if n.opaque() && n.expected {
		if n.entry == nil || n.isNew() {
			p = n.sinceCreation(p)
		}
		return period.Set{p}.Within(p)
	}
	if n.entry == nil {
		return nil
	}
	needed := n.entry.Within(p)
	if end := n.entry.Periods.Bounds().To; n.expected && end < p.To {
		needed = needed.Union(period.Of(n.sinceCreation(period.Period{From: max(end, p.From), To: p.To})))
	}
	return needed
}

// Choose returns the pieces in which p is to be read, or none if no agent has any of it.
//
// If one agent has all the needed time that is available, it gets the whole of p, so that it can run
// the operation. The node's own agent is preferred.
func (n *Node) Choose(p period.Period) []agents.Piece {
	needed := n.Needed(p)
	var offers []offer
	if n.hasAgent() && !n.own.failed {
		claim := n.ownClaim()
		if claim.Contains(needed) {
			return []agents.Piece{{Agent: n.name, Period: p}} // the usual case
		}
		offers = append(offers, offer{n.name, claim.Intersect(needed)})
	}
	for _, c := range n.usable() {
		offers = append(offers, offer{c.Holder, n.copyClaim(c).Intersect(needed)})
	}
	return divide(p, offers)
}

// An offer is the needed time that one agent can serve.
type offer struct {
	agent   string
	periods period.Set
}

// divide returns the pieces for offers, which are in order of preference.
func divide(p period.Period, offers []offer) []agents.Piece {
	var left period.Set
	for _, o := range offers {
		left = left.Union(o.periods)
	}
	var pieces []agents.Piece
	for len(left) > 0 {
		best := slices.MaxFunc(offers, func(a, b offer) int { // the first of equals
			return cmp.Compare(a.periods.Intersect(left).Seconds(), b.periods.Intersect(left).Seconds())
		})
		if len(pieces) == 0 && best.periods.Contains(left) {
			return []agents.Piece{{Agent: best.agent, Period: p}}
		}
		for _, part := range best.periods.Intersect(left) {
			pieces = append(pieces, agents.Piece{Agent: best.agent, Period: part})
		}
		left = left.Subtract(best.periods)
	}
	slices.SortFunc(pieces, func(a, b agents.Piece) int { return cmp.Compare(a.From, b.From) })
	joined := pieces[:0]
	for _, piece := range pieces {
		if last := len(joined) - 1; last >= 0 && joined[last].Agent == piece.Agent {
			joined[last].To = piece.To // no other agent has the time between them
		} else {
			joined = append(joined, piece)
		}
	}
	return joined
}

// Served returns the time that the agents of pieces serve, as far as their claims are known now.
func (n *Node) Served(pieces []agents.Piece) (served period.Set) {
	for _, piece := range pieces {
		if part := n.claim(piece.Agent).Within(piece.Period); served == nil {
			served = part
		} else {
			served = served.Union(part)
		}
	}
	return served
}

// Suffice reports whether pieces, which were chosen for p, still serve all that a new choice would.
// Their responses are usable only then.
func (n *Node) Suffice(p period.Period, pieces []agents.Piece) bool {
	left := n.Needed(p).Subtract(n.Served(pieces))
	return len(left) == 0 || len(left.Intersect(n.Served(n.Choose(p)))) == 0
}

// HasCopies reports whether a copy on another agent may still be queried.
func (n *Node) HasCopies() bool { return len(n.usable()) > 0 }

// Holder returns an agent with a usable copy that has samples of a namespace, or "".
func (n *Node) Holder(namespace string) string {
	for _, c := range n.usable() {
		if slices.Contains(c.Namespaces, namespace) {
			return c.Holder
		}
	}
	return ""
}

// copies returns all copies of the node, including a restored one.
func (n *Node) copies() []*inventory.Copy { return n.view.Copies(n.name) }

// usable returns the copies on other agents that may be queried. The order depends on the node, which
// spreads the requests over the holders. For series, the holders that can read all sources come first.
func (n *Node) usable() []*inventory.Copy {
	all := slices.DeleteFunc(slices.Clone(n.copies()), func(c *inventory.Copy) bool {
		return c.Holder == n.name || !n.alive(c.Holder) || n.holders[c.Holder].failed
	})
	if len(all) < 2 {
		return all
	}
	at := crc32.ChecksumIEEE([]byte(n.name)) % uint32(len(all))
	var able, others []*inventory.Copy
	for _, c := range slices.Concat(all[at:], all[:at]) {
		if n.view.Agent(c.Holder).ServesScraped && slices.Contains(n.kinds, copies.Series) {
			able = append(able, c)
		} else {
			others = append(others, c)
		}
	}
	return append(able, others...)
}

func (n *Node) alive(agent string) bool {
	a := n.view.Agent(agent)
	return a != nil && a.Alive
}
