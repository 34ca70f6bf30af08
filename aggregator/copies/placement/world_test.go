package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	hour = 3600
	// ringBytes is the size of every history in a world, and defaultBudget has room for many.
	ringBytes, defaultBudget = 1000, 100 * ringBytes
)

// A world is a model of a fleet: agents that obey orders, and a register that is always right.
type world struct {
	now       time.Time
	retention int64 // in seconds; 0 means the default
	machines  map[string]*machine
	sampled   map[string]period.Set // the register; a living node's last period is open
	change    func(*input)          // if not nil, edits the input of each round
}

// A machine is a node and its agent.
type machine struct {
	Node
	ring                     period.Set // open-ended
	budget                   int64
	stopping, full, released bool
	down                     bool // the node is expected, but its agent is not in the roster
	stuck                    bool // its transfers make no progress
	copies                   map[string]*stored
	rejected                 []string
}

// A stored is a copy on a machine.
type stored struct {
	periods           period.Set
	issued, keptUntil time.Time
	following         bool
	evictedBefore     int64
	from              []string
}

// newWorld returns a world in which the nodes have run for two hours.
func newWorld(nodes ...string) *world {
	w := &world{now: time.Unix(1_800_000_000, 0), machines: map[string]*machine{}, sampled: map[string]period.Set{}}
	for _, name := range nodes {
		w.join(name, 2*hour)
	}
	return w
}

// ago returns the period between two times before now, in seconds.
func (w *world) ago(from, to int64) period.Set {
	return period.Set{{From: w.now.Unix() - from, To: w.now.Unix() - to}}
}

func (w *world) join(name string, age int64) *machine {
	m := &machine{
		Node: Node{Name: name, Created: w.now.Add(-time.Duration(age) * time.Second)}, budget: defaultBudget,
		ring: period.Set{{From: w.now.Unix() - age, To: register.Forever}}, copies: map[string]*stored{},
	}
	w.machines[name], w.sampled[name] = m, w.sampled[name].Union(m.ring)
	return m
}

// remove deletes a node with its disk.
func (w *world) remove(name string) {
	delete(w.machines, name)
	w.sampled[name] = w.past(w.sampled[name])
	for _, m := range w.machines {
		if c := m.copies[name]; c != nil && c.following {
			c.periods, c.following = w.past(c.periods), false
		}
	}
}

func (w *world) past(s period.Set) period.Set { return s.Within(period.Period{To: w.now.Unix()}) }

// give puts complete copies of a node on the holders, and returns the last. A node that has never
// run departed an hour ago.
func (w *world) give(node string, holders ...string) (c *stored) {
	if w.sampled[node] == nil {
		w.sampled[node] = w.ago(2*hour, hour)
	}
	for _, holder := range holders {
		c = &stored{periods: w.sampled[node], issued: w.now.Add(-time.Minute), following: w.machines[node] != nil}
		w.machines[holder].copies[node] = c
	}
	return c
}

// lapse makes all grants older than any aggregator leaves those that it wants.
func (w *world) lapse() {
	for _, m := range w.machines {
		for _, c := range m.copies {
			c.issued = w.now.Add(-lapseAfter)
		}
	}
}

func (w *world) report(m *machine) *inventory.Agent {
	a := &inventory.Agent{
		Name: m.Name, Alive: !m.down, At: w.now, Ring: m.ring, Newest: w.now.Unix(), RingFull: m.full, RingBytes: ringBytes,
		Budget: m.budget, Stopping: m.stopping, Rejected: slices.Clone(m.rejected),
	}
	for _, node := range slices.Sorted(maps.Keys(m.copies)) {
		c := m.copies[node]
		size := ringBytes * int64(min(1, len(c.periods)))
		a.Used += size
		a.Copies = append(a.Copies, &inventory.Copy{
			Node: node, Holder: m.Name, Periods: c.periods.Intersect(w.sampled[node]), Reported: w.past(c.periods), Issued: c.issued,
			Bytes: size, Following: c.following, Kept: w.now.Before(c.keptUntil), EvictedBefore: c.evictedBefore,
		})
	}
	return a
}

func (w *world) reports() (all []*inventory.Agent) {
	for _, m := range w.machines {
		all = append(all, w.report(m))
	}
	return all
}

// input returns the input of an aggregator that has run for an hour.
func (w *world) input(want int, reports []*inventory.Agent) input {
	var known []*register.Node
	for name, periods := range w.sampled {
		known = append(known, &register.Node{Name: name, Periods: periods, Retention: w.retention, Open: w.machines[name] != nil})
	}
	in := input{
		now: w.now, started: w.now.Add(-time.Hour), copies: want, holders: labels.Everything(), nodes: map[string]Node{}, listed: true,
		view: inventory.NewView(register.NewView(0, known), reports...),
	}
	for name, m := range w.machines {
		in.nodes[name] = m.Node
	}
	if w.change != nil {
		w.change(&in)
	}
	return in
}

// obey applies orders as an agent does.
func (w *world) obey(m *machine, o *copies.Orders) {
	for _, node := range o.Keep {
		if c := m.copies[node]; c != nil {
			c.keptUntil = w.now.Add(copies.KeepFor)
		}
	}
	for _, node := range o.Drop {
		if c := m.copies[node]; c == nil || !w.now.Before(c.keptUntil) {
			delete(m.copies, node)
			m.rejected = slices.DeleteFunc(m.rejected, func(n string) bool { return n == node })
		}
	}
	for _, h := range o.Hold {
		if m.copies[h.Node] == nil && len(h.From) > 0 {
			m.copies[h.Node] = &stored{}
		}
		if c := m.copies[h.Node]; c != nil {
			if c.issued = w.now; len(h.From) > 0 {
				c.from = h.From
			}
		}
	}
	m.released = m.released || o.Release
}

// pass finishes the transfers, and advances the time.
func (w *world) pass(d time.Duration) {
	for _, name := range slices.Sorted(maps.Keys(w.machines)) {
		m := w.machines[name]
		for node, c := range m.copies {
			if m.stuck {
				break
			}
			for _, from := range c.from {
				if source := w.machines[from]; source != nil {
					if theirs := source.copies[node]; theirs != nil {
						c.periods = c.periods.Union(w.past(theirs.periods))
					}
					if from == node {
						c.periods, c.following = c.periods.Union(source.ring), true
					}
				}
			}
			c.from = nil
		}
	}
	w.now = w.now.Add(d)
}

// holders returns the agents that have a copy of a node, separated by spaces.
func (w *world) holders(node string) string {
	var holders []string
	for _, name := range slices.Sorted(maps.Keys(w.machines)) {
		if w.machines[name].copies[node] != nil {
			holders = append(holders, name)
		}
	}
	return strings.Join(holders, " ")
}

// ordersFor formats the orders that concern a node, except renewals.
func ordersFor(node string, orders map[string]*copies.Orders) (lines []string) {
	for _, agent := range slices.Sorted(maps.Keys(orders)) {
		o := orders[agent]
		for _, h := range o.Hold {
			if h.Node == node && len(h.From) > 0 {
				lines = append(lines, fmt.Sprintf("%s holds from %s", agent, strings.Join(h.From, " ")))
			}
		}
		if slices.Contains(o.Keep, node) {
			lines = append(lines, agent+" keeps")
		}
		if slices.Contains(o.Drop, node) {
			lines = append(lines, agent+" drops")
		}
		if o.Release && agent == node {
			lines = append(lines, agent+" exits")
		}
	}
	return lines
}
