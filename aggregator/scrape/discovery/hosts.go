package discovery

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A host is a pod, or an address without one. All its targets are in the list of one node.
type host struct {
	namespace, name string
	// home is the node of a pod, and otherwise [NoNode]. zone is set only for an address.
	home, zone string
	created    time.Time
	results    []monitor.Result
	// guessed has the results of the guesses of refused monitors.
	guessed []monitor.Result
	// on is the node whose list has the results, since the time placed. It is nil without results, and until the first assignment.
	on     *node
	placed time.Time
}

// NoNode stands for the node of an address that has no agent.
const NoNode = ""

func (h *host) isPod() bool { return h.home != NoNode }

// isAssigned reports whether the agent of another node than its own scrapes the host.
func (h *host) isAssigned() bool { return h.on != nil && h.on.name != h.home }

func (h *host) key() string { return h.namespace + "/" + h.home + "/" + h.name }

// String names the host for users.
func (h *host) String() string {
	if h.isPod() {
		return "pod " + h.namespace + "/" + h.name
	}
	return fmt.Sprintf("%.200s", h.name)
}

type node struct {
	name     string
	hosts    map[*host]bool
	revision uint64
}

// TargetsOf returns the targets of a pod, which the caller must not modify.
func (d *Discovery) TargetsOf(namespace, pod string) (all []*targets.Target) {
	d.mu.Lock()
	defer d.mu.Unlock()
	ns := d.namespaces[namespace]
	if ns == nil || ns.pods[pod] == nil {
		return nil
	}
	for _, r := range ns.pods[pod].results() {
		if r.Target != nil {
			all = append(all, r.Target)
		}
	}
	return all
}

// setResults replaces the results of a host. The caller holds d.mu.
func (d *Discovery) setResults(h *host, results []monitor.Result) {
	before := h.results
	h.results = results
	if slices.EqualFunc(before, results, sameTarget) {
		return
	}
	h.placed = time.Now()
	d.revise(h.on)
	d.count(results, 1) // first, so that the keys of a pool stay
	d.count(before, -1)
	d.classify(h)
}

// classify places a host on its own node, or leaves it to the next assignment. The caller holds d.mu.
func (d *Discovery) classify(h *host) {
	hasTarget := slices.ContainsFunc(h.results, func(r monitor.Result) bool { return r.Target != nil })
	if hasTarget && (!h.isPod() || d.fleet.Node(h.home).Agentless) {
		d.remote[h.key()] = h
		d.mustAssign = true
		return
	}
	if d.remote[h.key()] == h {
		delete(d.remote, h.key())
		d.mustAssign = true
	}
	if len(h.results) == 0 {
		d.unplace(h)
	} else {
		d.place(h, h.home)
	}
}

// place puts a host into the list of a node. The caller holds d.mu.
func (d *Discovery) place(h *host, name string) {
	if h.on != nil && h.on.name == name {
		return
	}
	d.unplace(h)
	if d.nodes[name] == nil {
		d.nodes[name] = &node{name: name, hosts: map[*host]bool{}}
	}
	h.on = d.nodes[name]
	h.placed = time.Now()
	h.on.hosts[h] = true
	d.revise(h.on)
}

func (d *Discovery) unplace(h *host) {
	if h.on == nil {
		return
	}
	d.revise(h.on)
	delete(h.on.hosts, h)
	if len(h.on.hosts) == 0 {
		delete(d.nodes, h.on.name)
	}
	h.on = nil
}

// revise begins a new revision, and gives it to a node unless that is nil. The caller holds d.mu.
func (d *Discovery) revise(n *node) {
	d.revision++
	d.revised.Notify()
	if n != nil {
		n.revision = d.revision
	}
}

func sameTarget(a, b monitor.Result) bool {
	return a.Pool == b.Pool && (a.Target == b.Target || a.Target != nil && b.Target != nil && *a.Target == *b.Target)
}

// count adds to the numbers of the targets of pools. The caller holds d.mu.
func (d *Discovery) count(results []monitor.Result, by int) {
	for _, r := range results {
		if r.Target == nil {
			continue
		}
		exceeded := d.exceedsTargetLimit(r.Pool)
		d.counts[r.Pool] += by
		if exceeded != d.exceedsTargetLimit(r.Pool) {
			d.everywhere = d.revision
		}
		switch n := d.counts[r.Pool]; {
		case n == 0:
			delete(d.counts, r.Pool)
			d.guessRevision = d.revision
		case n == 1 && by > 0:
			d.guessRevision = d.revision
			d.wantKeys(r.Pool)
		}
	}
}

func (d *Discovery) exceedsTargetLimit(p *monitor.Pool) bool {
	return p.Monitor.TargetLimit > 0 && d.counts[p] > p.Monitor.TargetLimit
}
