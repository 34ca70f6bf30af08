package roster

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// joined is the event of a member that was not alive before.
const joined = "join"

// A table builds snapshots from memberlist's events. Events arrive under memberlist's
// lock, thousands at a time when a fleet starts. Each event therefore copies only one
// member, and publish builds the snapshots asynchronously.
type table struct {
	self    identity.Peer
	metrics *metrics
	news    func()        // called for each event
	met     atomic.Bool   // another member has been seen
	dirty   chan struct{} // holds one token if something has changed
	current atomic.Pointer[Snapshot]

	firstAgent chan netip.AddrPort // receives the gossip address of the first agent that is seen
	metAgent   atomic.Bool

	mu sync.Mutex
	// entries is sorted by peer and start time. For each peer it holds the newest process,
	// preceded by older ones that still count as alive. Those are agents that have handed
	// over their history, or killed processes that are not yet declared dead.
	entries []*entry
	changes uint64 // events so far
}

func newTable(self identity.Peer, m *metrics, news func()) *table {
	t := &table{self: self, metrics: m, news: news, dirty: make(chan struct{}, 1), firstAgent: make(chan netip.AddrPort, 1)}
	t.current.Store(&Snapshot{next: make(chan struct{})})
	return t
}

// NotifyJoin is called for this process, too.
func (t *table) NotifyJoin(n *memberlist.Node) { t.put(n, joined, Alive) }

// NotifyUpdate is called when a member's metadata changes, after an undetected restart or
// when it announces its leave.
func (t *table) NotifyUpdate(n *memberlist.Node) { t.put(n, "update", Alive) }

// NotifyLeave is called for both a death and a leave, and the node's state is not set.
// Only the leaving flag in the metadata distinguishes them.
func (t *table) NotifyLeave(n *memberlist.Node) {
	m, err := decodeMeta(n.Meta)
	if err == nil && m.leaving {
		t.put(n, "leave", Left)
		return
	}
	t.put(n, "dead", Dead)
}

func (t *table) put(n *memberlist.Node, event string, state State) {
	e, err := entryOf(n)
	if err != nil {
		return // NotifyAlive has already rejected it
	}
	e.state, e.Stopping = state, e.leaving && state == Alive
	if state != Alive {
		e.at = time.Now()
	}
	t.metrics.events.WithLabelValues(event).Inc()
	t.news()
	if e.Peer() != t.self {
		t.met.Store(true)
	}
	if e.Role == identity.Agent && t.metAgent.CompareAndSwap(false, true) {
		t.firstAgent <- e.gossip
	}
	t.mu.Lock()
	t.insert(e, event)
	t.changes++
	t.mu.Unlock()
	select {
	case t.dirty <- struct{}{}:
	default:
	}
}

// insert records an event about one process of a member. Events may arrive in any order.
// The caller must hold mu.
func (t *table) insert(e *entry, event string) {
	from, _ := slices.BinarySearchFunc(t.entries, e.Peer(), compareEntry)
	to := from
	for to < len(t.entries) && t.entries[to].Peer() == e.Peer() {
		to++
	}
	known, lives := false, make([]*entry, 0, to-from+1)
	for _, o := range t.entries[from:to] {
		if o.start == e.start {
			known = true
		} else {
			lives = append(lives, o)
		}
	}
	if !known && event != joined && to > from {
		return // a late event about an earlier process
	}
	at := slices.IndexFunc(lives, func(o *entry) bool { return o.start > e.start })
	if at < 0 {
		at = len(lives)
	}
	lives = slices.Insert(lives, at, e)
	last := lives[len(lives)-1]
	lives = slices.DeleteFunc(lives, func(o *entry) bool { return o != last && (o.state != Alive || o.leaving) })
	t.entries = slices.Replace(t.entries, from, to, lives...)
}

// entryOf copies the needed fields of a node, which memberlist owns.
func entryOf(n *memberlist.Node) (*entry, error) {
	l, _ := parseGossipName(n.Name)
	m, err := decodeMeta(n.Meta)
	if err != nil {
		return nil, err
	}
	addr, _ := netip.AddrFromSlice(n.Addr)
	addr = addr.Unmap()
	return &entry{
		Member: Member{
			Name:         l.Name,
			Role:         l.Role,
			Addr:         addr,
			PeerPort:     m.peerPort,
			Version:      m.version,
			Start:        m.start,
			Capabilities: m.can,
		},
		start:   l.start,
		leaving: m.leaving,
		gossip:  netip.AddrPortFrom(addr, n.Port),
	}, nil
}

// publish builds a snapshot after each change, at most once per Timing.Coalesce. It
// returns when ctx ends.
func (t *table) publish(ctx context.Context, timing Timing) {
	forget := time.NewTicker(timing.Forget/24 + 1)
	defer forget.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.dirty:
			t.swap()
		case <-forget.C:
			if t.forget(time.Now().Add(-timing.Forget)) {
				t.swap()
			}
			continue
		}
		sleep.For(ctx, timing.Coalesce)
	}
}

// swap installs a new snapshot and then wakes the goroutines that wait for it.
func (t *table) swap() {
	t.mu.Lock()
	entries := newest(t.entries)
	t.mu.Unlock()
	t.metrics.count(entries)
	old := t.current.Swap(&Snapshot{entries: entries, next: make(chan struct{})})
	close(old.next)
}

// newest returns one entry for each peer. It prefers a live process to a leaving one, and
// a leaving one to a departed one. Among equals, it picks the one that started last.
func newest(all []*entry) []*entry {
	entries := make([]*entry, 0, len(all))
	for _, e := range all {
		n := len(entries)
		switch {
		case n == 0 || entries[n-1].Peer() != e.Peer():
			entries = append(entries, e)
		case e.presence() >= entries[n-1].presence():
			entries[n-1] = e
		}
	}
	return entries
}

// presence ranks a process as departed (0), leaving (1) or live (2).
func (e *entry) presence() int {
	switch {
	case e.state != Alive:
		return 0
	case e.leaving:
		return 1
	}
	return 2
}

// forget removes members that departed before a time, and reports whether there were any.
func (t *table) forget(before time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := len(t.entries)
	t.entries = slices.DeleteFunc(t.entries, func(e *entry) bool {
		return e.state != Alive && e.at.Before(before)
	})
	return len(t.entries) < n
}

// alive returns the gossip addresses of the live members. It does not lag like a
// snapshot.
func (t *table) alive() map[netip.AddrPort]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := make(map[netip.AddrPort]bool, len(t.entries))
	for _, e := range t.entries {
		if e.state == Alive {
			known[e.gossip] = true
		}
	}
	return known
}

// departed returns the gossip addresses of the aggregators that have died or left.
func (t *table) departed() map[netip.AddrPort]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	gone := map[netip.AddrPort]bool{}
	for _, e := range t.entries {
		if e.Role == identity.Aggregator && e.state != Alive {
			gone[e.gossip] = true
		}
	}
	return gone
}

// countAlive returns the number of live members.
func (t *table) countAlive() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.entries {
		if e.state == Alive {
			n++
		}
	}
	return n
}

// countChanges returns the number of events so far.
func (t *table) countChanges() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changes
}

// aggregators returns the gossip addresses of the other live aggregators, and the number
// of events so far. It does not lag like a snapshot.
func (t *table) aggregators() (known []netip.AddrPort, changes uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.entries {
		if e.Role == identity.Aggregator && e.state == Alive && e.Peer() != t.self {
			known = append(known, e.gossip)
		}
	}
	return known, t.changes
}
