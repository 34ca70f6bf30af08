package inventory

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// firstBlock is how long before a report without blocks the first one may begin, in seconds.
const firstBlock = 60

// An Agent is the last report of an agent that can hold copies.
type Agent struct {
	Name string
	// Alive is set while the agent is in the roster. An agent that is not is listed as long as its
	// node is expected, because it may return with its disk.
	Alive bool
	// ServesScraped is set if it can read scraped series. An agent of 52dc209 only stores those of its copies.
	ServesScraped bool
	// At is when the request for the report was sent. It is zero if the agent has never reported.
	At time.Time
	// Stale is set if the report is not from the running process, or if the last poll failed. The
	// agent may then have other periods and copies than those listed.
	Stale bool
	// Err is the reason why the last poll failed, or empty.
	Err string
	// Ring is the time that the agent's own ring covers, without a restored copy. While the agent
	// is alive, its last period ends at [register.Forever].
	Ring period.Set
	// Newest is the end of the ring as reported, in Unix seconds, or 0 if it is empty.
	Newest int64
	// Kinds describes the agent's own blocks of other kinds, as reported.
	Kinds Kinds
	// Cluster is [copies.Report.Cluster].
	Cluster []copies.ClusterFile
	// Started is when the process that reported has started, in Unix seconds.
	Started int64
	// UnreportedSince is when the agent's latest process has started, in Unix seconds. It is 0 once that process has reported.
	UnreportedSince int64
	// RingFull is [copies.Report.RingFull].
	RingFull bool
	// RingBytes is the size of the ring, Budget the disk space for copies, and Used the size of all
	// copies, trusted or not. All are in bytes.
	RingBytes, Budget, Used int64
	// Space is [copies.Report.Space], and Retention the agent's own, in seconds.
	Space     copies.Space
	Retention int64
	// Stopping is set while the agent waits to be released.
	Stopping bool
	// Copies lists the copies with a valid grant, sorted by node.
	Copies []*Copy
	// Rejected names the nodes of the other copies, sorted.
	Rejected []string
}

// Kinds describes the blocks other than samples that an agent has of one node.
type Kinds struct {
	// Known is false if the agent does not report them.
	Known          bool
	States, Series copies.Stored
}

// Of returns the blocks of one kind.
func (k *Kinds) Of(kind copies.Kind) copies.Stored {
	if kind == copies.States {
		return k.States
	}
	return k.Series
}

// Has returns the time for which a running agent has all its own blocks of a kind. That includes those
// that it has written since its report.
func (a *Agent) Has(kind copies.Kind) period.Set {
	return growing(a.Kinds.Of(kind).Periods, a.At.Unix(), a.Started)
}

// Has is like [Agent.Has] for a copy, which grows only while it follows.
func (c *Copy) Has(kind copies.Kind) period.Set {
	reported := c.Kinds.Of(kind).Periods
	if !c.Following {
		return reported
	}
	return growing(reported, c.Reported.Bounds().To, 0)
}

// growing returns the periods of a report of some time, and the blocks that may have been written since. Those
// begin no earlier than started. All times are in Unix seconds.
func growing(reported period.Set, at, started int64) period.Set {
	from := reported.Bounds().To
	if len(reported) == 0 { // Any earlier blocks have been lost or evicted.
		from = at - firstBlock
	}
	return reported.Union(period.Set{{From: max(from, started), To: register.Forever}})
}

// A Copy is a node's history on a holder, with a valid grant. If Holder is Node, it is a restored
// copy.
type Copy struct {
	Node, Holder string
	// Periods is the part of the reported periods that the register has for the node. It may be
	// empty. While the copy is Following and the node's last period is open, it ends at
	// [register.Forever].
	Periods period.Set
	// Reported is the time that the holder has reported, without clipping or extension.
	Reported period.Set
	// Kinds describes its other blocks, as reported. It is empty if the register lacks the node.
	Kinds Kinds
	// Issued is when the grant was issued.
	Issued time.Time
	// The remaining fields are those of [copies.Copy].
	Bytes, SeriesBytes        int64
	Namespaces                []string
	Following, Followed, Kept bool
	EvictedBefore             int64
	Error                     string
}

// A View is the inventory and the register at one time. It is immutable, and so is everything that
// it returns.
type View struct {
	// Register is never nil.
	Register *register.View
	// Ready is set once the aggregator has read the stored register and polled the agents, or has
	// given up waiting for them. Until then, the view says nothing about the past.
	Ready bool
	// Awaiting is set while a new aggregator waits for the first reports of agents, which may hold any copy.
	// It waits for a minority only for a limited time.
	Awaiting bool

	agents     []*Agent       // sorted by name
	indexes    map[string]int // in agents, by name
	copies     map[string][]*Copy
	unreported int
}

// NewView returns a ready view of the agents. It uses their periods as they are, and owns the slice.
func NewView(r *register.View, agents ...*Agent) *View {
	slices.SortFunc(agents, func(a, b *Agent) int { return strings.Compare(a.Name, b.Name) })
	v := &View{Register: r, Ready: true, agents: agents, indexes: make(map[string]int, len(agents)), copies: map[string][]*Copy{}}
	for i, a := range agents {
		v.indexes[a.Name] = i
		if a.isUnreported() {
			v.unreported++
		}
		for _, c := range a.Copies {
			v.copies[c.Node] = append(v.copies[c.Node], c)
		}
	}
	return v
}

func (a *Agent) isUnreported() bool { return a.Alive && a.At.IsZero() }

// replacing is like [NewView] for the agents of v, of which some have a new entry.
func (v *View) replacing(r *register.View, changed []*Agent) *View {
	next := &View{Register: r, Ready: true, agents: slices.Clone(v.agents), indexes: v.indexes, copies: maps.Clone(v.copies), unreported: v.unreported}
	for _, a := range changed {
		old := v.Agent(a.Name)
		next.agents[v.indexes[a.Name]] = a
		if old.isUnreported() {
			next.unreported--
		}
		if a.isUnreported() {
			next.unreported++
		}
		for _, c := range old.Copies {
			next.copies[c.Node] = slices.DeleteFunc(slices.Clone(next.copies[c.Node]), func(other *Copy) bool { return other == c })
			if len(next.copies[c.Node]) == 0 {
				delete(next.copies, c.Node)
			}
		}
		for _, c := range a.Copies {
			all := append(slices.Clone(next.copies[c.Node]), c)
			slices.SortFunc(all, func(a, b *Copy) int { return strings.Compare(a.Holder, b.Holder) })
			next.copies[c.Node] = all
		}
	}
	return next
}

// Agent returns the agent of a node. It returns nil if there is none, or if it cannot hold copies,
// as older agents cannot.
func (v *View) Agent(name string) *Agent {
	if i, ok := v.indexes[name]; ok {
		return v.agents[i]
	}
	return nil
}

// Agents returns all agents, sorted by name.
func (v *View) Agents() []*Agent { return v.agents }

// Copies returns the copies of a node, sorted by holder. It includes those of holders that are not
// [Agent.Alive].
func (v *View) Copies(node string) []*Copy { return v.copies[node] }

// Unreported returns the number of live agents that have never reported. They may hold any copy.
func (v *View) Unreported() int { return v.unreported }
