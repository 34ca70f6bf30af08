package snapshot

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// stats summarizes a view.
type stats struct {
	nodes     map[coverage.Outcome]int
	pods      int
	bytes     int // of chunks
	largest   int // bytes of the largest node's chunks
	locations int
	gone      int
	oldest    *OldestNode
}

func (s *stats) add(x *nodeState, a *scrape) {
	if a != nil && a.slot != 0 && (s.oldest == nil || a.slot < s.oldest.Slot.Unix()) {
		s.oldest = &OldestNode{x.name, time.Unix(a.slot, 0).UTC()}
	}
	if s.nodes == nil {
		s.nodes = map[coverage.Outcome]int{}
	}
	outcome := coverage.OK
	if x.missing != nil {
		outcome = x.missing.Outcome
	}
	s.nodes[outcome]++
	if x.scrape != nil {
		s.pods += len(x.scrape.pods)
		s.bytes += x.scrape.size
		s.largest = max(s.largest, x.scrape.size)
	}
}

// A Status is the state of the snapshot, as JSON.
type Status struct {
	obs.Problems `json:"problems"`
	// Slot is the slot of the current view, or nil before the first request. If it
	// precedes Due, the next request starts or joins a round.
	Slot *time.Time `json:"slot,omitempty"`
	Due  time.Time  `json:"due"`
	// Expected is the number of nodes that are expected now. Nodes counts the view's nodes
	// by outcome.
	Expected int                      `json:"expected"`
	Nodes    map[coverage.Outcome]int `json:"nodes"`
	// Oldest is the node whose newest sample is the oldest, among all that have ever
	// responded. The sample may be too old to serve.
	Oldest *OldestNode `json:"oldest,omitempty"`
	// Pods is the number of pods with values. Bytes is the size of all chunks, and
	// LargestNode that of the largest node's. An agent's response is limited to 1 MiB.
	Pods        int `json:"pods"`
	Bytes       int `json:"bytes"`
	LargestNode int `json:"largestNodeBytes"`
	// Directory is the number of pod and node pairs in the index. Gone is how many of them
	// are of ended pods, and Namespaces is the number of their namespaces.
	Directory  int `json:"directory"`
	Gone       int `json:"gone"`
	Namespaces int `json:"namespaces"`
	// Round describes the running round, if any.
	Round *RoundStatus `json:"asking,omitempty"`
	// Missing lists the first 100 nodes without values for the slot, sorted by name.
	Missing []MissingNode `json:"missing"`
}

// A RoundStatus describes a running round.
type RoundStatus struct {
	Since time.Time `json:"since"`
	Slot  time.Time `json:"slot"`
	Nodes int       `json:"nodes"`
}

// An OldestNode is a node, and the slot of its newest sample.
type OldestNode struct {
	Node string    `json:"node"`
	Slot time.Time `json:"slot"`
}

// A MissingNode is a node without values for the slot. AgeSeconds is the age of the values
// that are served instead.
type MissingNode struct {
	Node       string           `json:"node"`
	Outcome    coverage.Outcome `json:"outcome"`
	AgeSeconds int              `json:"ageSeconds,omitempty"`
	Error      string           `json:"error,omitempty"`
}

// Status returns the state of the snapshot for /debug/snapshot. It queries no node.
func (s *Snapshot) Status() Status {
	s.mu.Lock()
	f := s.round
	s.mu.Unlock()
	v := s.current.Load()
	due := time.Unix(s.shown(), 0).UTC()
	st := Status{
		Due: due, Expected: len(s.expected.Nodes()), Nodes: v.stats.nodes, Pods: v.stats.pods, Bytes: v.stats.bytes, LargestNode: v.stats.largest,
		Directory: v.stats.locations, Gone: v.stats.gone, Namespaces: len(v.pods), Oldest: v.stats.oldest, Missing: []MissingNode{},
	}
	if v.slot != 0 {
		st.Slot = new(time.Unix(v.slot, 0).UTC())
	}
	if f != nil {
		st.Round = &RoundStatus{Since: f.began, Slot: time.Unix(f.slot, 0).UTC(), Nodes: len(f.nodes)}
	}
	for _, x := range v.nodes {
		if x != nil && x.missing != nil {
			m := x.missing
			st.Missing = append(st.Missing, MissingNode{m.Node, m.Outcome, int(m.Age / time.Second), m.Err})
		}
	}
	slices.SortFunc(st.Missing, func(a, b MissingNode) int { return strings.Compare(a.Node, b.Node) })
	st.Problems = st.problems()
	st.Missing = st.Missing[:min(len(st.Missing), coverage.MaxListed)]
	return st
}

// problems describes the nodes that are missing from the current view.
func (st *Status) problems() obs.Problems {
	if st.Slot == nil || len(st.Missing) == 0 {
		return obs.Problems{}
	}
	var names []string
	for _, m := range st.Missing {
		names = append(names, fmt.Sprintf("%s (%s)", m.Node, m.Outcome))
	}
	return obs.Problems{fmt.Sprintf("%d of %s had no values of %s: %s. See their errors below, and the debug pages of the reachable agents.",
		len(names), obs.Count(st.Expected, "node"), st.Slot.Format(time.RFC3339), obs.Some(names, len(names)))}
}
