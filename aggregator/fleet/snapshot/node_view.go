package snapshot

import (
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A NodeView is one node's part of a [View]. It is immutable.
type NodeView struct{ *nodeState }

// On returns a node's part of the view. ok is false if the node is not expected.
func (v *View) On(node string) (n NodeView, ok bool) {
	i, ok := v.byName[node]
	if !ok {
		return n, false
	}
	return NodeView{&v.states[i]}, true
}

// Expected returns the names of the view's nodes, sorted. The caller must not modify them.
func (v *View) Expected() []string { return v.expected }

// Name returns the node's name.
func (n NodeView) Name() string { return n.name }

// Missing returns why the node is incomplete, or nil. An incomplete node may still have
// partial or older values.
func (n NodeView) Missing() *coverage.Missing { return n.missing }

// Newest returns the slot of the node's newest scrape in Unix seconds, or 0 if it has none
// that is recent enough to serve. ok is false unless the node sent a complete response for
// the view's slot.
func (n NodeView) Newest() (slot int64, ok bool) {
	if n.scrape == nil {
		return 0, n.current
	}
	return n.scrape.slot, n.current
}

// Local returns the slot of the node's values if this aggregator has read its kubelet itself, and
// otherwise 0. Other aggregators have then read other measurements for that slot.
func (n NodeView) Local() (slot int64) {
	if n.scrape == nil || !n.scrape.local {
		return 0
	}
	return n.scrape.slot
}

// Pending reports whether the node's response for the view's slot is outstanding.
func (n NodeView) Pending() bool { return n.pending }

// Indexed returns the time of the node's history that the index accounts for: it has the node's pods
// of that time, or treats the node as one that may have any. The rest is lost, or only in a copy.
func (n NodeView) Indexed() period.Set {
	a := n.last
	if a == nil || a.listed == 0 || !a.hasIndexed {
		return period.Set{{To: math.MaxInt64}}
	}
	since := a.responded
	if len(a.indexed) > 0 && a.kubeletFailure != "" { // The kubelet has failed, so nothing was sampled since.
		since = min(since, a.indexed.Bounds().To)
	}
	older := n.past.Union(a.stored).Within(period.Period{To: a.horizon()})
	return older.Union(a.indexed).Union(period.Set{{From: since, To: math.MaxInt64}})
}

// Stored returns the periods that the node's agent has listed with its values, and whether it has listed any.
func (n NodeView) Stored() (_ period.Set, listed bool) {
	if n.scrape == nil {
		return nil, false
	}
	return n.scrape.periods, n.scrape.hasPeriods
}

// Resolution returns the sampling interval of the node's values, or 0 if it has none.
func (n NodeView) Resolution() time.Duration {
	if n.scrape == nil {
		return 0
	}
	return n.scrape.resolution
}

// Chunks returns the single-slot chunks of the node itself and of all its pods. The caller must not modify them.
func (n NodeView) Chunks() (own, pods [][]byte) {
	if n.scrape == nil {
		return nil, nil
	}
	return n.scrape.own, n.scrape.pods
}

// Own returns the single-slot chunk of the node itself, or nil.
func (n NodeView) Own() []byte {
	if n.scrape == nil || len(n.scrape.own) == 0 {
		return nil
	}
	return n.scrape.own[0]
}

// In returns the single-slot chunks of a namespace's pods, sorted by name.
func (n NodeView) In(namespace string) [][]byte { return n.scrape.find(namespace, "") }

// Pods returns the single-slot chunks of a pod, one for each UID that has this name.
func (n NodeView) Pods(namespace, name string) [][]byte {
	if name == "" {
		return nil
	}
	return n.scrape.find(namespace, name)
}
