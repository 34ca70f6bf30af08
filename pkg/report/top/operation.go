package top

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An Operation is one node's part of a ranking.
type Operation struct {
	Request
	// Curves requests the curves of nodes, pods and containers. Groups always have theirs.
	Curves bool `json:"curves,omitempty"`
	// Only, if not empty, is the sorted list of the pods to read, as namespace/name.
	Only []string `json:"only,omitempty"`
	// Bounds requests the bounds of the groups' buckets. Agents of 52dc209 and ddd9cfb ignore it.
	Bounds bool `json:"bounds,omitempty"`
	// Synopses requests synopses of the groups instead of their curves and bounds. It needs Bounds. MaximaOf lists the
	// metrics whose maxima they have, as in [Probe.Metric]. Agents of earlier releases ignore both.
	Synopses bool  `json:"synopses,omitempty"`
	MaximaOf []int `json:"maximaOf,omitempty"`
	// Groups, if not empty, is the sorted list of the groups to read, as namespace or namespace/name. The node's sum then
	// has no curves. Agents of earlier releases ignore it.
	Groups []string `json:"groups,omitempty"`
	// Probes, if not empty, requests the sums of single slots instead of summaries.
	Probes []Probe `json:"probes,omitempty"`
}

// Run yields the records for [Rank]: the node's best items, those of which other nodes may have parts,
// and its sum. If some samples are unreadable, it yields the records and then returns the error.
func (o *Operation) Run(s *state.Source, f *state.Filter, yield func([]byte) error) error {
	if err := o.validate(); err != nil {
		return err
	}
	if err := o.validateProbes(); err != nil {
		return err
	}
	n := node{Operation: o, name: s.Node, buckets: o.buckets(), workloads: map[key]state.Owner{}, parts: map[key]*part{}, groups: map[key]*group{}}
	if err := n.readLog(s); err != nil {
		return err
	}
	mayHaveSamples := s.Node != "" && o.From <= o.End && (o.Selection == nil || len(n.selected) > 0)
	if len(o.Probes) > 0 {
		if !mayHaveSamples {
			return nil
		}
		return n.runProbes(s, f, yield)
	}
	var unreadable error
	if mayHaveSamples {
		unreadable = n.readSamples(s, f)
	}
	var b []byte
	for _, item := range n.summaries() {
		b = o.appendRecord(b[:0], item)
		if err := yield(b); err != nil {
			return err
		}
	}
	return unreadable
}

// A node holds the state of one run of an operation.
type node struct {
	*Operation
	name    string
	buckets grid
	// workloads and selected are keyed by pod.
	workloads map[key]state.Owner
	selected  map[string]bool
	// timeline holds the slots in which the node itself has samples.
	timeline period.Set
	// newest is the last of those slots.
	newest period.Period
	parts  map[key]*part
	groups map[key]*group
	sum    summary
}

// A part is the node itself, a pod or a container.
type part struct {
	summary
	// group is the namespace or workload that the pod counts for, if those are ranked.
	group *group
	// unborn holds the slots before the first sample, if that is of something that started in the period.
	unborn period.Period
}

// keyOf returns the key of the item that a pod counts for, without a container.
func (n *node) keyOf(pod key) key {
	switch w, known := n.workloads[pod]; {
	case n.Of == Namespaces:
		return key{name: pod.namespace}
	case n.Of != Workloads:
		return pod
	case known:
		return key{namespace: pod.namespace, name: w.Name, kind: w.Kind}
	default:
		return key{namespace: pod.namespace, name: cmp.Or(strings.TrimSuffix(workload.PatternOf(pod.name, n.name).Prefix, "-"), pod.name)}
	}
}

// wants reports whether a pod matches the filters of the operation.
func (n *node) wants(pod key) bool {
	if _, found := slices.BinarySearch(n.Only, pod.text()); !found && len(n.Only) > 0 {
		return false
	}
	if len(n.Groups) > 0 {
		if _, found := slices.BinarySearch(n.Groups, n.keyOf(pod).text()); !found {
			return false
		}
	}
	return (n.Selection == nil || n.selected[pod.text()]) && (n.Text == "" || strings.Contains(n.keyOf(pod).text(), n.Text))
}

func (n *node) part(pod key, container string) *part {
	k := pod
	if n.Of == Containers {
		k.container = container
	}
	p := n.parts[k]
	if p != nil {
		return p
	}
	p = &part{summary: summary{key: k, workload: n.workloads[pod]}}
	n.parts[k] = p
	if !n.Of.grouped() {
		p.use = new(usage.Use)
		return p
	}
	p.group = n.group(n.keyOf(pod))
	return p
}

func (n *node) group(k key) *group {
	if n.groups[k] == nil {
		n.groups[k] = newGroup(k, n.buckets, n.End)
	}
	return n.groups[k]
}

// readLog selects the pods, and counts their restarts.
func (n *node) readLog(s *state.Source) error {
	if n.Selection != nil {
		n.selected = map[string]bool{}
		if err := n.Selection.Run(s, func(pod []byte) error { n.selected[string(pod)] = true; return nil }); err != nil {
			return err
		}
	}
	var lives []workload.Life
	for i := range s.Log.Histories {
		// A pod that has left the log of unscheduled pods counts on its node.
		if l, ok := workload.LifeOf(&s.Log.Histories[i], n.Period); ok && (s.Node != "" || l.End == 0) {
			lives = append(lives, l)
		}
	}
	slices.SortStableFunc(lives, func(a, b workload.Life) int { return cmp.Compare(a.Created, b.Created) })
	for _, l := range lives {
		n.workloads[key{namespace: l.Namespace, name: l.Name}] = l.Workload(l.Name)
	}
	for _, l := range lives {
		pod := key{namespace: l.Namespace, name: l.Name}
		if !l.Overlaps() || !n.wants(pod) {
			continue
		}
		for _, c := range l.Pod.Spec.Containers {
			p := n.part(pod, c.Name)
			p.restarts, p.exists = p.restarts+l.Restarts(c.Name), p.exists || l.End == 0 && c.Role != state.Init
			for _, t := range l.Terminations(c.Name) {
				if t.Reason == state.OOMKilled {
					p.oomKills++
				}
			}
		}
	}
	return nil
}

// finish determines when a part did not exist. A slot in which the whole node has no sample says nothing
// about that, unless the node has been silent for too long at the end of the period.
func (n *node) finish(p *part) {
	newest := n.newest.From
	if n.newest.To+model.StaleSlots*(n.newest.To-n.newest.From) <= n.End {
		newest = n.End
	}
	for m := range p.tracks {
		t := &p.tracks[m]
		t.hasLast = len(t.sampled) > 0 && t.sampled.Bounds().To > newest
		if t.hasLast {
			p.current = 1
		} else {
			t.last = 0
		}
	}
	sampled := p.sampled()
	if len(sampled) == 0 {
		return
	}
	p.absent = n.timeline.Subtract(sampled)
	if !p.unborn.Empty() {
		p.absent = p.absent.Union(period.Set{p.unborn})
	}
}

// summaries returns what the node sends.
func (n *node) summaries() (all []*summary) {
	var own []*summary
	for _, p := range n.parts {
		n.finish(p)
		for m := range p.tracks {
			n.sum.tracks[m].sampled = n.sum.tracks[m].sampled.Union(p.tracks[m].sampled)
		}
		switch {
		case p.group != nil:
			p.group.merge(&p.summary, false)
		case n.Of.spansNodes(p.key, n.name):
			all = append(all, &p.summary)
		case n.listed(&p.summary):
			p.score, own = n.score(&p.summary), append(own, &p.summary)
		}
	}
	for _, g := range n.groups {
		g.finish(n.Bounds)
		all = append(all, &g.summary)
		if n.Step > 0 && len(n.Groups) == 0 {
			for m := range g.tracks {
				n.sum.tracks[m].curve.merge(&g.tracks[m].curve, false)
			}
		}
		if n.Synopses {
			n.toSynopsis(&g.summary)
		}
	}
	if n.Bounds && !n.Synopses {
		limitBounds(n.groups)
	}
	best, others := n.best(own)
	n.sum.current = len(others)
	if len(n.parts) == 0 {
		return nil
	}
	return append(append(all, best...), &n.sum)
}
