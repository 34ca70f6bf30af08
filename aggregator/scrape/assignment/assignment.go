// Package assignment chooses the agent for each target that has none of its own.
//
// The choice depends only on the Nodes, the roster and the targets. Aggregators that see the same therefore agree, and
// each knows where the series are. For the same reason, a target returns to an agent that has recovered, and the choice
// ignores how many series an agent has.
//
// If only one watch of one aggregator fails, that of Nodes, and a node is cordoned meanwhile, the aggregators replace each
// other's lists. Agents then mark the missed scrapes up to a minute late.
package assignment

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// hostsPerNode is the mean load from which further nodes are used. Usual exporters then take a third of a node's series.
	hostsPerNode = 8
	// minNodes is the least number of nodes that are used. Three API servers then have one each, even if a node fails.
	minNodes = 4
)

// A Node is a node of the cluster.
type Node struct {
	Name, Zone string
	// Address is its internal IP address, or empty.
	Address string
	Created time.Time
	// Leaving is set if the node is not ready, or may go soon.
	Leaving bool
	// Agentless is set if it has no agent, and is not meant to.
	Agentless bool
	// Scrapes is set if it has a live agent that accepts remote targets. Otherwise, Stopped is when such an agent has
	// left the roster in good order, or zero.
	Scrapes bool
	Stopped time.Time
}

// A Host is a pod or an address, all of whose targets get the same agent.
type Host struct {
	// Key is unique. Zone may be empty.
	Key, Zone string
	Created   time.Time
	// Interval is the shortest of its targets.
	Interval time.Duration
	// Large is set if it may have a good part of the series that an agent can hold.
	Large bool
}

// A Fleet is the state of all nodes at one time. It is immutable, and the zero value has no nodes.
type Fleet struct {
	byName map[string]*candidate
	// all omits the agentless nodes. staying also omits the leaving ones, and byZone divides it. All have the oldest first.
	all, staying []*candidate
	byZone       map[string][]*candidate
}

type candidate struct {
	Node
	hash uint64
}

// NewFleet returns the fleet of some nodes. It sorts them.
func NewFleet(nodes []Node) Fleet {
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name)) })
	f := Fleet{byName: make(map[string]*candidate, len(nodes)), byZone: map[string][]*candidate{}}
	for _, n := range nodes {
		c := &candidate{Node: n, hash: hash(n.Name)}
		f.byName[n.Name] = c
		if n.Agentless {
			continue
		}
		f.all = append(f.all, c)
		if !n.Leaving {
			f.staying = append(f.staying, c)
			f.byZone[n.Zone] = append(f.byZone[n.Zone], c)
		}
	}
	return f
}

// Addresses returns the names and the addresses of the nodes in a new set.
func (f *Fleet) Addresses() map[string]bool {
	all := make(map[string]bool, 2*len(f.byName))
	for name, c := range f.byName {
		all[name] = true
		all[cmp.Or(c.Address, name)] = true
	}
	return all
}

// Node returns a node, or the zero value if it is unknown.
func (f *Fleet) Node(name string) Node {
	if c := f.byName[name]; c != nil {
		return c.Node
	}
	return Node{}
}

// Assign returns the node of each host, by its key. It omits a host for which there is no agent. It sorts the hosts.
func (f *Fleet) Assign(hosts []Host, now time.Time) map[string]string {
	slices.SortFunc(hosts, func(a, b Host) int { return cmp.Compare(a.Key, b.Key) })
	inZone := map[string]int{}
	for _, h := range hosts {
		inZone[h.Zone]++
	}
	assigned := make(map[string]string, len(hosts))
	hasLarge := map[*candidate]bool{}
	for _, h := range hosts {
		isAvailable := func(c *candidate) bool { return c.isAvailable(h.Interval, now) }
		hasRoom := func(c *candidate) bool { return isAvailable(c) && (!h.Large || !hasLarge[c]) }
		chosen := choose(h.Key, hasRoom, f.preferred(&h, inZone[h.Zone]), f.staying)
		if chosen == nil {
			chosen = choose(h.Key, isAvailable, f.staying, f.all)
		}
		if chosen != nil {
			assigned[h.Key] = chosen.Name
			hasLarge[chosen] = hasLarge[chosen] || h.Large
		}
	}
	return assigned
}

// preferred returns the nodes for a host, given the number of hosts in its zone. They are those that are older than the host, so
// that it does not move when a node joins, but at least enough for all these hosts.
func (f *Fleet) preferred(h *Host, hosts int) []*candidate {
	needed := 1
	for needed*hostsPerNode < hosts { // It seldom changes with the number of hosts.
		needed *= 2
	}
	nodes := f.staying
	if local := f.byZone[h.Zone]; h.Zone != "" && len(local) >= needed {
		nodes = local
	}
	older, _ := slices.BinarySearchFunc(nodes, h.Created, func(c *candidate, t time.Time) int { return c.Created.Compare(t) })
	return nodes[:min(len(nodes), max(older, needed, minNodes))]
}

// isAvailable reports whether the node's agent may have a target. After a stop, another scrapes it within two intervals.
func (c *candidate) isAvailable(interval time.Duration, now time.Time) bool {
	if c.Scrapes || c.Leaving {
		return c.Scrapes
	}
	return now.Sub(c.Stopped) < min(interval-targets.DeliveredWithin, targets.RestartWithin)
}

// choose returns the best node for a key from the first list that has an acceptable one, or nil. It uses rendezvous
// hashing, so the loss of a node moves only its own hosts.
func choose(key string, accepts func(*candidate) bool, lists ...[]*candidate) (best *candidate) {
	ofKey := hash(key)
	for _, nodes := range lists {
		var highest uint64
		for _, c := range nodes {
			high, low := bits.Mul64(ofKey, c.hash)
			if score := high ^ low; score >= highest && accepts(c) {
				best = c
				highest = score
			}
		}
		if best != nil {
			return best
		}
	}
	return nil
}

// hash must be the same in all versions.
func hash(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}
