package register

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Forever is the end of a period that is still open, in Unix seconds. Adding a duration to it does
// not overflow.
const Forever int64 = 1 << 60

// DefaultRetention is the retention of a node whose agent has reported none, in seconds. It is the
// agents' default.
const DefaultRetention int64 = 24 * 60 * 60

// A Node is a node name that has had an agent during the retention.
type Node struct {
	Name string
	// Periods is the time that the node has sampled, or may have sampled shortly before it was
	// noticed to be gone. If Open is set, the last period ends at [Forever]. Periods may begin
	// before the retention; see [Node.Within].
	Periods period.Set
	// Open is set until an aggregator notices that the node's agent is gone.
	Open bool
	// Unreported is set if the node's agent does not report its ring, as older agents do not.
	// Its history may then begin before Periods, and may have gaps.
	Unreported bool
	// Retention is how long the node's history is kept, in seconds.
	Retention int64
	// Copied is set if another agent has held a copy of the node.
	Copied bool
	// EvictedBefore is the latest time before which a holder has deleted blocks for lack of room,
	// in Unix seconds, or 0.
	EvictedBefore int64
	// ExpiredBefore is the time before which the node's history had expired when its retention was last
	// raised, in Unix seconds, or 0.
	ExpiredBefore int64
	// Machine is nil without Kubernetes.
	Machine *Machine
	// Address is the node's internal IP address, or empty.
	Address string
	// Machines lists the machines that have had this name, oldest first. It is empty if there was only one.
	Machines []MachineEra
	// Listed is the time in which Kubernetes is known to have had a Node of this name.
	Listed period.Set
	// Unsampled is the time outside Periods for which the node has labelled series, as when its kubelet hung.
	// It may omit the minute before the first recorded agent.
	Unsampled period.Set
	// Skewed is the time whose data is missing or misplaced because the node's clock was wrong. Ahead is the
	// last offset of that clock.
	Skewed period.Set
	Ahead  time.Duration
	// PowerLosses is the time for which the node's disk may have lost samples with the power. It omits the losses
	// that a holder is known to have made up for.
	PowerLosses period.Set

	sources timeline
}

// A MachineEra is the period in which a node was a machine. Machine is nil if it is unknown.
type MachineEra struct {
	period.Period
	Machine *Machine
}

// Enabled returns the time in which a source of labelled series is known to have been on.
func (n *Node) Enabled(source string) period.Set {
	return n.sources.where(func(names string) bool { return hasSource(names, source) })
}

// Disabled returns the time in which a source is recorded as off. An agent that no aggregator has seen
// may still have read it then. The time before the first recorded source is neither enabled nor disabled.
func (n *Node) Disabled(source string) period.Set {
	return n.sources.where(func(names string) bool { return !hasSource(names, source) })
}

// Omitted returns the time in which the node's agent has listed its sources without this one. Unlike
// [Node.Disabled], it excludes the time of an agent of 52dc209, which reads sources but lists none. The caller
// owns the result.
func (n *Node) Omitted(source string) period.Set {
	return n.sources.where(func(names string) bool { return names != "" && !hasSource(names, source) })
}

func hasSource(names, source string) bool { return slices.Contains(strings.Split(names, ","), source) }

// A Machine holds the facts that nodes of one type share.
type Machine struct {
	Zone                                       string
	System, Kernel, OS, Arch, Runtime, Kubelet string
	Capacity, Allocatable                      []hardware.Amount
}

// Within returns the part of p that the node has sampled and that has not expired yet. Whatever
// part of it no agent can serve is lost. Agents may still have older samples.
func (n *Node) Within(p period.Period) period.Set {
	p.From = max(p.From, time.Now().Unix()-n.Retention)
	return n.Periods.Within(p)
}

// A Count is the number of nodes that sampled during a period and whose names did not fit into the
// stored register. Their history is lost.
type Count struct {
	period.Period
	Nodes int `json:"nodes"`
}

// A View is the register at one time. It is immutable, and so is everything that it returns. The
// zero View is empty.
type View struct {
	nodes  []*Node // sorted by name
	bounds []period.Period
	since  int64
	// first is the earlier of since and the first data of any node.
	first     int64
	retention int64
	// shortest and longest are the extremes of the retentions that agents have reported, in seconds. longest
	// omits the nodes whose whole history has expired.
	shortest, longest int64
	unnamed           []Count
}

// NewView returns a view of the nodes, which is known since the given time in Unix seconds. A node
// without a Retention gets the default. The view owns the nodes.
func NewView(since int64, nodes []*Node, unnamed ...Count) *View {
	v := &View{nodes: nodes, since: since, first: since, unnamed: unnamed, bounds: make([]period.Period, len(nodes))}
	slices.SortFunc(nodes, func(a, b *Node) int { return byName(a, b.Name) })
	for i, n := range nodes {
		if n.Retention == 0 {
			n.Retention = DefaultRetention
		}
		v.bounds[i], v.retention = n.Periods.Bounds(), max(v.retention, n.Retention)
		if len(n.Unsampled) > 0 {
			v.bounds[i] = n.Periods.Union(n.Unsampled).Bounds()
		}
		if !v.bounds[i].Empty() {
			v.first = min(v.first, v.bounds[i].From)
		}
		if n.Unreported {
			continue
		}
		v.shortest = min(cmp.Or(v.shortest, n.Retention), n.Retention)
		if v.bounds[i].To > time.Now().Unix()-n.Retention {
			v.longest = max(v.longest, n.Retention)
		}
	}
	return v
}

func byName(n *Node, name string) int { return strings.Compare(n.Name, name) }

// Node returns the node with this name, or nil.
func (v *View) Node(name string) *Node {
	if i, ok := slices.BinarySearchFunc(v.nodes, name, byName); ok {
		return v.nodes[i]
	}
	return nil
}

// Nodes returns all nodes, sorted by name.
func (v *View) Nodes() []*Node { return v.nodes }

// Overlapping yields the nodes that have samples or series in p, sorted by name. It does not
// allocate, and reads 16 bytes for each of the other nodes.
func (v *View) Overlapping(p period.Period) iter.Seq[*Node] {
	overlaps := func(q period.Period) bool { return max(q.From, p.From) < min(q.To, p.To) }
	return func(yield func(*Node) bool) {
		for i, b := range v.bounds {
			if overlaps(b) && (slices.ContainsFunc(v.nodes[i].Periods, overlaps) || slices.ContainsFunc(v.nodes[i].Unsampled, overlaps)) && !yield(v.nodes[i]) {
				return
			}
		}
	}
}

// Unnamed returns the counts that overlap p, sorted by time. There are none unless the register
// has outgrown its store.
func (v *View) Unnamed(p period.Period) []Count {
	var counts []Count
	for _, c := range v.unnamed {
		if max(c.From, p.From) < min(c.To, p.To) {
			counts = append(counts, c)
		}
	}
	return counts
}

// Since returns the time at which the register began, in Unix seconds. A node that departed before
// that, or before the retention, may be absent.
func (v *View) Since() int64 { return v.since }

// Start returns the time before which no node has data, in Unix seconds.
func (v *View) Start() int64 { return max(v.first, time.Now().Unix()-cmp.Or(v.longest, v.Retention())) }

// CertainStart is like [View.Start], but allows for agents that have not reported how much history they have.
func (v *View) CertainStart() int64 {
	if len(v.nodes) == 0 || slices.ContainsFunc(v.nodes, func(n *Node) bool { return n.Unreported }) {
		return time.Now().Unix() - v.Retention()
	}
	return v.Start()
}

// KnownSince returns the time since which the view has all nodes, in Unix seconds, if that is after from. Otherwise it
// returns 0. Running nodes may still have data of an earlier time.
func (v *View) KnownSince(from int64) int64 {
	expired := time.Now().Unix() - cmp.Or(v.longest, v.Retention())
	switch {
	case from >= max(v.since, expired):
		return 0
	case v.since >= expired:
		return v.since
	}
	return (expired + 59) / 60 * 60 // Successive results then have the same time.
}

// Retention returns how far back any node may have history, in seconds. Unlike [View.LongestReported], it is an upper
// bound: it includes the retentions that are only assumed.
func (v *View) Retention() int64 { return cmp.Or(v.retention, DefaultRetention) }

// LongestReported returns the longest retention that the agent of a node with history has reported, in seconds, or 0.
func (v *View) LongestReported() int64 { return v.longest }

// MayHaveExpired reports whether [View.Expired] can return a part of p for any node.
func (v *View) MayHaveExpired(p period.Period) bool {
	return v.shortest < v.longest && p.From < time.Now().Unix()-v.shortest
}

// Expired returns the part of p for which a node had samples or series, and that is older than its retention but within the
// longest. A result about that time lacks the node, and may have others.
func (v *View) Expired(n *Node, p period.Period) period.Set {
	if n.Unreported || n.Retention >= v.longest {
		return nil
	}
	now := time.Now().Unix()
	p.From = max(p.From, now-v.longest)
	p.To = min(p.To, now-n.Retention)
	return n.Periods.Union(n.Unsampled).Within(p)
}
