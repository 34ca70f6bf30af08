package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"iter"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/index"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A View holds the newest values of all nodes for one slot, and the pod index as of that
// slot. It is immutable.
type View struct {
	*index.Index

	slot       int64 // Unix seconds
	oldest     int64 // slot of the oldest values, in Unix seconds
	resolution time.Duration
	expected   []string         // sorted
	states     []nodeState      // parallel to expected
	byName     map[string]int32 // indexes into states
	nodes      []*nodeState     // by number, pointing into states; nil if the number is free
	pods       index.Pods
	ok         int       // number of complete nodes
	whole      bool      // every node has responded or failed
	retry      time.Time // when a failed node may be retried; zero if none failed
	tag        string
	stats      stats
}

// A nodeState is one node's part of a view.
type nodeState struct {
	name    string
	scrape  *scrape           // nil if the node has no values to serve
	missing *coverage.Missing // nil if the node is complete
	queried bool
	last    *scrape    // the last usable scrape, even if it is too old to serve; may be nil
	past    period.Set // the time that the node's [past] covers
	// pending reports whether the node's response for the view's slot is outstanding.
	pending bool
	// current reports whether the node sent a complete response for the view's slot.
	current bool
}

// view builds a view from the node table. The caller holds s.mu.
func (s *Snapshot) view(f *round) *View {
	v := &View{slot: f.slot, oldest: f.slot, resolution: s.resolution, expected: f.expected, pods: s.pods, nodes: make([]*nodeState, len(s.nodes.all)), whole: true}
	v.states, v.byName = make([]nodeState, len(f.expected)), make(map[string]int32, len(f.expected))
	names := fnv.New64a() // of the complete nodes
	torn := false
	indexed := make([]index.Node, len(v.nodes))
	for i, name := range f.expected {
		n := s.nodes.of(name)
		x := &v.states[i]
		*x = v.stateOf(n)
		n.trackOutage(x, f.slot)
		v.nodes[n.number], v.byName[name] = x, int32(i)
		indexed[n.number] = n.indexed(x.current && x.missing == nil)
		v.whole = v.whole && n.tried == f.slot
		if a := x.scrape; a != nil {
			v.oldest = min(v.oldest, a.slot)
		}
		if x.missing == nil {
			v.ok++
			_, _ = names.Write([]byte(name))
			if a := x.scrape; a.slot != v.slot { // the node has another sampling interval
				_, _ = fmt.Fprint(names, a.slot)
			}
		} else if retry := n.retry(f.slot); !retry.IsZero() && (v.retry.IsZero() || retry.Before(v.retry)) {
			v.retry = retry
		}
		torn = torn || x.scrape != nil && x.scrape.torn
		v.stats.add(x, n.scrape)
	}
	v.Index = index.New(v.pods, indexed, s.keptNamespaces(f.slot))
	v.stats.locations, v.stats.gone = v.pods.Count()
	if !torn {
		v.tag = fmt.Sprintf("%d-%d-%x", v.slot, v.ok, names.Sum64())
	}
	return v
}

// outageGap is the longest time between two views that continue an outage, in seconds. Without
// queries there are no views, and the node may have been up in between. Alerts are evaluated more
// often than this.
const outageGap = 300

// trackOutage updates n.downSince from the node's state in the view of a slot, and reports it in
// that state. An outstanding response does not begin an outage.
func (n *node) trackOutage(x *nodeState, slot int64) {
	up := x.scrape != nil || x.missing == nil
	if up || slot-n.downSeen > outageGap {
		n.downSince = 0
	}
	if up {
		return
	}
	if !x.pending {
		n.downSince, n.downSeen = cmp.Or(n.downSince, slot), slot
	}
	x.missing.DownSince = n.downSince
}

// errNotYet is the error of a node whose response is outstanding.
var errNotYet = errors.New("it has not responded yet")

// stateOf returns a node's values and outcome for the view's slot.
func (v *View) stateOf(n *node) nodeState {
	x := nodeState{name: n.name, last: n.scrape, past: n.past.periods, queried: n.tried == v.slot && n.result.Asked}
	a := n.scrape
	slot := v.slot // the node's own slot that is due
	if a != nil {
		x.current = a.responded == v.slot
		x.queried = x.queried || x.current
		slot = due(v.slot, v.resolution, a.resolution)
		if a.shown(slot) {
			x.scrape = a
		}
	}
	result, tried := n.result, n.tried == v.slot
	if !tried {
		x.pending = !x.current
		result.Outcome, result.Err = coverage.Timeout, errNotYet
		if x.current { // it has responded, but the round is still running
			result.Outcome, result.Err = coverage.OK, nil
		}
	}
	m := coverage.Missing{Node: n.name, Outcome: result.Outcome, Elapsed: result.Elapsed, Err: result.Reason()}
	_, m.WrongClock = errors.AsType[query.ClockError](result.Err)
	switch {
	case result.Outcome == coverage.OK && a.slot == 0:
		m.Outcome, m.Err = coverage.NoSamples, cmp.Or(a.kubeletFailure, "its agent has no sample yet; see its /debug/summary")
	case result.Outcome == coverage.OK && a.slot >= slot:
		return x
	case x.scrape != nil && a.slot >= slot: // a partial scrape
	case x.scrape != nil, result.Outcome == coverage.OK:
		m.Age = time.Duration(slot-a.slot) * time.Second
		switch {
		case m.Err != "":
			m.Err = fmt.Sprintf("%s: %s", result.Outcome, m.Err)
		case a.kubeletFailure != "":
			m.Err = a.kubeletFailure
		case x.scrape != nil:
			m.Err = "it has no newer sample"
		default:
			m.Err = fmt.Sprintf("its newest sample is %v older than this slot, too old to be shown", m.Age)
		}
		m.Outcome = coverage.Stale
	}
	x.missing = &m
	return x
}

// retryDue reports whether failed nodes should be queried again.
func (v *View) retryDue(now time.Time) bool { return !v.retry.IsZero() && !now.Before(v.retry) }

// Tag identifies the slot and the set of complete nodes. Views of finished rounds with the
// same tag have the same samples, even in different processes. The tag is empty if some
// samples are unreadable.
func (v *View) Tag() string { return v.tag }

// Slot returns the view's slot in Unix seconds, or 0 before the first round.
func (v *View) Slot() int64 { return v.slot }

// Oldest returns the slot of the view's oldest samples. It precedes Slot if a node is
// stale or has a longer sampling interval.
func (v *View) Oldest() int64 { return v.oldest }

// Coverage returns the coverage of nodes, or of all expected nodes if nodes is nil. It omits
// nodes that are not in the view.
func (v *View) Coverage(nodes []string) coverage.Coverage {
	if nodes == nil {
		nodes = v.expected
	}
	c := coverage.Coverage{Nodes: nodes}
	for _, name := range nodes {
		x, ok := v.On(name)
		if !ok {
			continue
		}
		c.Expected++
		if x.queried {
			c.Asked++
		}
		if x.missing == nil {
			c.Answered++
			continue
		}
		c.Missing = append(c.Missing, *x.missing)
	}
	return c
}

// Nodes yields the newest samples of a node itself. If node is empty, it yields those of
// all expected nodes, sorted by name.
func (v *View) Nodes(node string) iter.Seq2[*query.Part, error] {
	return func(yield func(*query.Part, error) bool) {
		for i := range v.states {
			x := &v.states[i]
			if x.scrape == nil || (node != "" && node != x.name) {
				continue
			}
			for _, b := range x.scrape.own {
				p := query.Part{Node: x.name}
				var err error
				if p.Chunk, err = query.Parse(b, false); !yield(&p, err) {
					return
				}
			}
		}
	}
}

// Pods yields the newest samples of pods, sorted by namespace and name. An empty pod
// selects the whole namespace, and an empty namespace selects all pods. A non-empty node
// restricts the result to that node.
func (v *View) Pods(namespace, pod, node string) iter.Seq2[*query.Part, error] {
	return func(yield func(*query.Part, error) bool) {
		var p query.Part
		for _, ns := range v.pods.Find(namespace, pod) {
			for _, at := range ns.Locations {
				n := NodeView{v.nodes[at.Node]}
				if at.Gone != 0 || n.nodeState == nil || (node != "" && node != n.name) {
					continue
				}
				for _, b := range n.Pods(ns.Name, at.Pod) {
					var err error
					p.Node = n.name
					if p.Chunk, err = chunk.ParseOf(b, ns.Name, at.Pod); !yield(&p, err) {
						return
					}
				}
			}
		}
	}
}
