package events

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxCutKeys limits the keys in the record of a node, which take about 20 bytes each.
const maxCutKeys = 2000

// A List holds the newest events of some logs.
type List struct {
	// Events is sorted by time, newest first.
	Events []Event `json:"events"`
	// Total counts the events before the limit was applied.
	Total int `json:"total"`

	// unassigned has the keys of the warnings that are in a log without a node.
	unassigned map[uint64]bool
}

// A record is the result of a [Request] on one log.
//
// A warning may be in two logs: a new aggregator lists the API server's events again, and cannot assign those of
// deleted pods and Nodes to the log of a node.
type record struct {
	List
	// Cut has the keys of the warnings that the limit has removed.
	Cut []uint64 `json:"cut,omitempty"`
	// Unassigned is set if the log is not that of a node.
	Unassigned bool `json:"unassigned,omitempty"`
}

// newRecord returns the record for the events of a log. node is empty for a log without a node.
func newRecord(node string, all []Event, limit int) record {
	r := record{List: List{Events: all, Total: len(all)}, Unassigned: node == ""}
	r.Cut = keysOf(r.cut(limit))
	if !r.Unassigned {
		r.Cut = r.Cut[:min(len(r.Cut), maxCutKeys)]
	}
	return r
}

// Add merges a record of [Request.Run] into the list, and keeps the newest events up to limit. The logs without
// a node must come first, or Total may count a warning twice.
func (l *List) Add(encoded []byte, limit int) error {
	var more record
	if err := json.Unmarshal(encoded, &more); err != nil {
		return fmt.Errorf("decode events: %w", err)
	}
	l.Total += more.Total
	known := len(l.Events)
	for _, e := range more.Events {
		i, found := slices.BinarySearchFunc(l.Events[:known], e, compare)
		if !found || e.Type != Warning {
			l.Events = append(l.Events, e)
			continue
		}
		l.Total--
		if e.Node != "" {
			l.Events[i] = e
		}
	}
	l.countOnce(append(more.Cut, keysOf(l.Events[known:])...), more.Unassigned)
	l.cut(limit)
	return nil
}

// countOnce remembers the keys of unassigned warnings, and corrects Total if a node has them too.
func (l *List) countOnce(keys []uint64, unassigned bool) {
	for _, key := range keys {
		switch {
		case unassigned:
			if l.unassigned == nil {
				l.unassigned = map[uint64]bool{}
			}
			l.unassigned[key] = true
		case l.unassigned[key]:
			l.Total--
		}
	}
}

// cut keeps the newest events up to limit, and returns the others.
func (l *List) cut(limit int) (removed []Event) {
	slices.SortFunc(l.Events, compare)
	kept := min(len(l.Events), limit)
	removed = l.Events[kept:]
	l.Events = l.Events[:kept]
	return removed
}

// keysOf returns a hash of each warning about a pod or a Node. All processes compute the same hash.
func keysOf(all []Event) (keys []uint64) {
	for _, e := range all {
		if e.Type == Warning && (e.Kind == state.KindPod || e.Kind == state.KindNode) {
			hash := fnv.New64a()
			_, _ = fmt.Fprintln(hash, e.Time, e.Kind, e.Namespace, e.Name, e.Container, e.Reason, e.Message) // cannot fail
			keys = append(keys, hash.Sum64())
		}
	}
	return keys
}
