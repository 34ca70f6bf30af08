package dashboard

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
)

// A window caches the recent samples of a namespace's pods, or of the nodes. It has data
// only from the nodes that requests have needed.
type window struct {
	cache     *cache
	namespace string // empty: nodes
	used      time.Time
	users     int

	mu      sync.Mutex
	sources map[string]*source
	// subjects maps the name of a pod or node to its data on each node. Only a pod that
	// has moved has several entries.
	subjects map[string][]*subject
	served   int64 // the last slot served, in Unix seconds
	tracks   atomic.Int64
	dropped  bool // evicted; late responses are discarded
}

// A source is the state of one node in a window.
type source struct {
	last  int64  // cached up to this slot, in Unix seconds; 0 if nothing is cached
	fetch *fetch // running, or nil
	// failed is the last time that a fetch failed although the node was healthy.
	failed time.Time
	// lost is the last slot of a period for which the node returned partial data, in Unix
	// seconds, or 0.
	lost int64
	why  error // the cause of failed or lost, or nil
	// missed is the last slot that was served without the node because it had failed, in
	// Unix seconds.
	missed int64
}

// retryAfter is the delay before a failed fetch is repeated.
const retryAfter = 5 * time.Second

// waitFor limits the slots that are withheld for a pending node. Pages refresh every 5 to
// 30 s, which is two slots and the start of a third.
const waitFor = 3

// A fetch is a query to some nodes for their history.
type fetch struct {
	nodePeriods []fleet.NodePeriod
	done        chan struct{}
}

// A participant is a node of a request, with its state in the view and in the window.
type participant struct {
	node   snapshot.NodeView
	source *source
}

// loaded describes a window that is ready to be rendered.
type loaded struct {
	// edge is the last slot to serve, in Unix seconds.
	edge int64
	// late is set if a pending node lacks more than the newest slot. whole is set if no
	// served data is missing.
	late, whole bool
}

// load brings the window up to the view's slot for the node periods. The last slot to serve is
// the view's, or an earlier one if a healthy node has not delivered it yet. load does not
// wait for failed nodes, or after ctx ends. A slot that was served is not withdrawn when a
// failed node recovers without it.
func (w *window) load(ctx context.Context, view *snapshot.View, nodePeriods []fleet.NodePeriod) loaded {
	nodes, next, fetches := w.update(view, nodePeriods)
	if len(next.nodePeriods) > 0 {
		w.cache.start(w, next)
		fetches = append(fetches, next)
	}
	for _, f := range fetches {
		select {
		case <-f.done:
		case <-ctx.Done():
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	b := w.edge(view.Slot(), nodes)
	w.served = max(w.served, b.edge)
	oldest := w.cache.oldest(b.edge)
	b.whole = !slices.ContainsFunc(nodes, func(n participant) bool {
		newest, _ := n.node.Newest()
		return n.node.Missing() != nil || n.source.last < min(b.edge, newest) || n.source.lost > oldest
	})
	return b
}

// edge determines the last slot to serve, and whether a node is late. newest is the view's
// slot. The caller holds w.mu.
func (w *window) edge(newest int64, nodes []participant) loaded {
	resolution := w.cache.resolution()
	b := loaded{edge: newest}
	for _, n := range nodes {
		s := n.source
		_, answered := n.node.Newest()
		switch {
		case s.last == 0 && s.missed == 0 && w.served >= newest:
			// The slot was already served without this node, which has no data here yet.
		case n.node.Pending() || s.fetch != nil:
			had := max(s.last, s.missed)
			b.late = b.late || n.node.Pending() && had < newest-resolution
			if had < newest-waitFor*resolution { // there was no request in the last slots
				had = newest - resolution
			}
			b.edge = min(b.edge, had)
		case !answered:
			s.missed = max(s.missed, newest)
		case s.last == newest-resolution && s.missed < newest:
			b.edge = min(b.edge, s.last)
		}
	}
	return b
}

// update appends the view's newest values to each node's cached data, if they follow it
// directly. next is the fetch for the remaining data, and may have no node periods. fetches are
// the running fetches that the nodes wait for.
func (w *window) update(view *snapshot.View, nodePeriods []fleet.NodePeriod) (nodes []participant, next *fetch, fetches []*fetch) {
	resolution := w.cache.resolution()
	oldest := w.cache.oldest(view.Slot())
	now := time.Now()
	nodes = make([]participant, 0, len(nodePeriods))
	next = &fetch{done: make(chan struct{})}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range nodePeriods {
		s := w.source(t.Node)
		n, expected := view.On(t.Node)
		newest, answered := t.Copied, false // a node that has failed or departed is read from a copy
		if expected {
			nodes = append(nodes, participant{n, s})
			if slot, ok := n.Newest(); ok || n.Pending() {
				newest, answered = slot, ok
			}
		}
		switch {
		case s.last >= newest, !answered && (newest < oldest || expected && n.Pending()): // it has nothing new
		case s.fetch != nil:
			if !slices.Contains(fetches, s.fetch) {
				fetches = append(fetches, s.fetch)
			}
		case answered && s.last != 0 && s.last == newest-resolution && w.store(s, w.newest(n), newest, newest, nil) == nil:
		case now.Sub(s.failed) < retryAfter:
		default:
			s.fetch = next
			t.From, t.To = max(oldest, s.last+resolution), newest
			next.nodePeriods = append(next.nodePeriods, t)
		}
	}
	return nodes, next, fetches
}

// source returns the state of a node, and creates it if needed. The caller holds w.mu.
func (w *window) source(node string) *source {
	s := w.sources[node]
	if s == nil {
		s = &source{}
		w.sources[node] = s
	}
	return s
}

// arrived stores a page of node period i, or its error. It reports whether to continue.
func (w *window) arrived(f *fetch, i int, p fleet.Page) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.sources[f.nodePeriods[i].Node]
	if w.dropped || s == nil || s.fetch != f {
		return false
	}
	err := p.Err
	if err == nil || p.Partial {
		err = w.store(s, p.Reply, p.From, p.To, err)
	}
	if err != nil {
		s.failed, s.why = time.Now(), err
	}
	if err != nil || p.To == f.nodePeriods[i].To {
		s.fetch = nil
	}
	return err == nil
}

// empty reports whether the window has no nodes.
func (w *window) empty() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.sources) == 0
}
