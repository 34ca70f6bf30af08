package changelog

import (
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// nodesPatience is how long updates wait for the list of Nodes after that of Pods, in seconds.
const nodesPatience = 30

// A delivery tracks which changes of a node's log its agent has stored. Changes and updates
// are numbered in one sequence, from 1.
type delivery struct {
	changes uint64
	// confirmed is the last update that the agent has stored, and sending the one in flight. Each
	// is zero if there is none.
	confirmed, sending receipt
	// receipts lists the confirmed updates whose history is still in memory, oldest first.
	receipts []receipt
}

// A receipt describes an update.
type receipt struct {
	change uint64 // its number; it has the changes with lower ones
	until  int64  // the end of its watched time
	// The agent has every change before the time complete. It is less than until if a later
	// change has an earlier time.
	complete int64
	at       int64 // when it was confirmed
}

// changed notes a change with a time, and returns its number.
func (d *delivery) changed(at int64) uint64 {
	d.sending.complete = min(d.sending.complete, at)
	for i := len(d.receipts) - 1; i >= 0 && d.receipts[i].complete > at; i-- {
		d.receipts[i].complete = at
	}
	d.changes++
	return d.changes
}

// reset forgets what the agent has confirmed, so that the next update is whole.
func (d *delivery) reset() { *d = delivery{changes: d.changes} }

// confirm notes that the agent has stored the update with a number, unless that was given up.
func (d *delivery) confirm(number uint64, now int64) {
	if d.sending.change == number {
		d.sending.at = now
		d.confirmed, d.receipts, d.sending = d.sending, append(d.receipts, d.sending), receipt{}
	}
}

// behind reports whether the agent lacks a change.
func (d *delivery) behind() bool { return d.confirmed.until == 0 || d.confirmed.change < d.changes }

// overstated reports whether the agent lacks a change in the time that it has stored as watched. An update covers
// all of the second in which it is sent.
func (d *delivery) overstated() bool {
	if len(d.receipts) == 0 {
		return false
	}
	last := d.receipts[len(d.receipts)-1]
	return last.complete < last.until
}

// release removes the receipts up to a time. The agent has every change before the time that it returns.
func (d *delivery) release(until int64) (complete int64) {
	for len(d.receipts) > 0 && d.receipts[0].at <= until {
		complete, d.receipts = d.receipts[0].complete, d.receipts[1:]
	}
	return complete
}

// deliverable reports whether the logs of nodes may be sent. An update states that it has all pods and
// the Node for its watched time, so it waits for their lists and while the watch of Pods fails.
func (r *Recorder) deliverable() bool {
	listed := r.nodesListed()
	r.mu.RLock()
	defer r.mu.RUnlock()
	pods := r.kinds[state.KindPod]
	return !r.cfg.Off && listed && pods.since != 0 && pods.status.Failing == ""
}

// nodesListed reports whether the wait for the first list of Nodes is over.
func (r *Recorder) nodesListed() bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	pods, nodes := r.kinds[state.KindPod], r.kinds[state.KindNode]
	return !nodes.pending() || pods.since != 0 && time.Now().Unix() >= pods.since+nodesPatience
}

// IsDelivered reports whether the agent of a node has confirmed all its changes, and memory has its pods throughout a period.
func (r *Recorder) IsDelivered(node string, p period.Period) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.nodes[node]
	if l == nil || l.delivery.behind() {
		return false
	}
	// The agent reads its log at its last watched second, so the watches must not have failed since then.
	watched := r.nodesWatched(timeless(nil).Kinds)
	sinceUpdate := period.Period{From: min(p.From, l.delivery.confirmed.until-1), To: p.To}
	return p.From >= l.floor && watched.Contains(period.Set{sinceUpdate})
}

// withDelivery calls do with the delivery of a node, if the node has a log.
func (r *Recorder) withDelivery(node string, do func(*delivery)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.nodes[node]; l != nil {
		do(&l.delivery)
	}
}

// nextUpdate returns the update for a node's agent and its number, and notes that it is in flight.
func (r *Recorder) nextUpdate(node string) (state.Update, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.nodes[node]
	if l == nil {
		return state.Update{}, 0
	}
	u := r.tail(l, timeless(nil), false)
	until := u.Watched.Bounds().To
	l.delivery.changes++
	l.delivery.sending = receipt{change: l.delivery.changes, until: until, complete: until}
	return u, l.delivery.changes
}

// Unchanged returns the time in which a node's pods were watched since the last second that its agent has confirmed. It
// returns nil if the agent lacks a change.
func (r *Recorder) Unchanged(node string) period.Set {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.nodes[node]
	if l == nil || l.delivery.behind() {
		return nil
	}
	joint := l.delivery.confirmed.until - 1
	watched := r.kinds[state.KindPod].watched.Within(untilNow(period.Period{From: joint, To: math.MaxInt64}))
	if watched.Bounds().From != joint {
		return nil
	}
	return watched
}
