package snapshot

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/index"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A node is the state of one node. Snapshot.mu guards it.
type node struct {
	name   string
	number int32
	scrape *scrape // the last usable one, or nil
	// tried is the slot of the last round that included the node. result is the result of
	// that request, and failed is when it was applied.
	tried  int64
	result fanout.Result
	failed time.Time
	// late is the request for that slot, while it outlasts its round.
	late *call
	// downSince is the first slot of the current run of views without values of the node, or 0.
	// downSeen is the slot of the last such view.
	downSince, downSeen int64

	expected uint64 // the table's mark when it was last expected
	ended    int    // upper bound of the node's ended pods in the index
	past     past
}

// indexed returns the node's entry in the index. complete reports whether its agent and
// its kubelet both responded in the last round.
func (n *node) indexed(complete bool) index.Node {
	x := index.Node{Name: n.name}
	if a := n.scrape; a != nil {
		x.Listed, x.Expires, x.Overflow = a.listed != 0, a.expires(n.number), a.overflow
		x.Past = n.past.indexed(a)
		if x.Listed {
			x.Reported = min(a.slot, a.responded)
		}
		if complete {
			x.Through = a.slot
		}
	}
	return x
}

// wants reports whether a round for slot should query the node.
func (n *node) wants(slot int64, now time.Time) bool {
	retry := n.retry(slot)
	return n.tried != slot || (!retry.IsZero() && !now.Before(retry))
}

// retry returns when to query a failed node again for slot, or the zero time for never. A
// node that responded without a sample of the slot is not queried again, and neither is one that may still respond.
func (n *node) retry(slot int64) time.Time {
	if n.tried != slot || n.result.Outcome == coverage.OK || n.late != nil {
		return time.Time{}
	}
	return n.failed.Add(retryAfter)
}

// A table assigns numbers to nodes, which keeps an index.Location small.
type table struct {
	all     []*node // by number; nil if the number is free
	numbers map[string]int32
	unused  []int32
	mark    uint64
}

// begin marks the expected nodes, and adds those that are new.
func (t *table) begin(expected []string) {
	t.mark++
	for _, name := range expected {
		number, ok := t.numbers[name]
		if !ok {
			if last := len(t.unused) - 1; last >= 0 {
				number, t.unused = t.unused[last], t.unused[:last]
			} else {
				number = int32(len(t.all))
				t.all = append(t.all, nil)
			}
			t.numbers[name] = number
			t.all[number] = &node{name: name, number: number}
		}
		t.all[number].expected = t.mark
	}
}

// of returns an expected node.
func (t *table) of(name string) *node { return t.all[t.numbers[name]] }

// drop removes the nodes that are no longer expected, and returns their numbers or nil.
// The caller must remove them from the index before begin reuses them.
func (t *table) drop() map[int32]bool {
	var dropped map[int32]bool
	for number, n := range t.all {
		if n == nil || n.expected == t.mark {
			continue
		}
		if dropped == nil {
			dropped = map[int32]bool{}
		}
		dropped[int32(number)] = true
		t.all[number], t.unused = nil, append(t.unused, int32(number))
		delete(t.numbers, n.name)
	}
	return dropped
}
