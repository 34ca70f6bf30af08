package fanout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// maxSlowest limits the slowest nodes in a status to one screenful.
	maxSlowest = 20
	// maxFailing limits the failing nodes in a status, as in a coverage.
	maxFailing = coverage.MaxListed
)

// A Status is the state of the fan-out, as JSON.
type Status struct {
	obs.Problems `json:"problems"`
	// Places is the concurrency limit of one query. InFlight is the number of running
	// requests of all queries.
	Places   int `json:"places"`
	InFlight int `json:"inFlight"`
	// Full is the number of running queries to many nodes, and Waiting the number of
	// queued ones.
	Full    int `json:"full"`
	Waiting int `json:"waiting"`
	// HeldBytes is the size of the responses to queries that have not ended. QueryBudget
	// and ProcessBudget are its limits.
	HeldBytes     int64 `json:"heldBytes"`
	QueryBudget   int64 `json:"queryBudget"`
	ProcessBudget int64 `json:"processBudget"`
	// Queries counts the queries since the process started, and Answers their results by
	// outcome.
	Queries uint64                      `json:"questions"`
	Answers map[coverage.Outcome]uint64 `json:"answers"`
	// Nodes is the number of nodes queried within the last hour. Failing is how many of
	// them failed their last request.
	Nodes   int `json:"nodes"`
	Failing int `json:"failing"`
	// Open, Due and HalfOpen count the failing nodes that are skipped, that the next query
	// will probe, and that passed their probe. Probing counts the queued and running
	// probes.
	Open     int `json:"open"`
	Due      int `json:"due"`
	HalfOpen int `json:"halfOpen"`
	Probing  int `json:"probing"`
	// FailingNodes lists up to 100 failing nodes, those with the most failures first.
	FailingNodes []NodeStatus `json:"failingNodes"`
	// SlowestNodes lists the 20 nodes whose last responses took longest.
	SlowestNodes []NodeStatus `json:"slowestNodes"`
}

// A NodeStatus is the result of the last request to a node.
type NodeStatus struct {
	Node      string           `json:"node"`
	Outcome   coverage.Outcome `json:"outcome"`
	At        time.Time        `json:"at"`
	LatencyMs float64          `json:"latencyMs"`
	// Failures counts the failures since the node's last response.
	Failures int `json:"failures"`
	// LastError is kept after the node recovers.
	LastError   string    `json:"lastError,omitempty"`
	LastErrorAt time.Time `json:"lastErrorAt,omitzero"`
	// Breaker is "open", "probe due" or "half open", or empty if the breaker is closed.
	// NextProbe is the earliest time of the next probe.
	Breaker   breakerState `json:"breaker,omitempty"`
	NextProbe time.Time    `json:"nextProbe,omitzero"`
}

// Status returns the state of the fan-out for /debug/fanout.
func (f *Fanout) Status() Status {
	s := f.history.status()
	s.InFlight, s.Places = int(f.inFlight.Load()), f.places
	s.Full = int(f.admission.inside.Load() + f.longAdmission.inside.Load())
	s.Waiting = int(f.admission.waiting.Load() + f.longAdmission.waiting.Load())
	s.HeldBytes, s.QueryBudget, s.ProcessBudget = f.held.Load(), f.queryBudget, f.processBudget
	s.Probing = f.prober.len()
	s.Problems = s.problems()
	return s
}

// problems describes the current problems.
func (s *Status) problems() obs.Problems {
	problems := obs.Problems{}
	if s.Failing > 0 {
		names := make([]string, 0, len(s.FailingNodes))
		for _, n := range s.FailingNodes {
			names = append(names, fmt.Sprintf("%s (%s)", n.Node, n.Outcome))
		}
		problems = append(problems, fmt.Sprintf("%d of %s failed their last request: %s. See their errors below, and check that the nodes and their agents are running. Removed nodes leave this list after an hour.",
			s.Failing, obs.Count(s.Nodes, "node"), obs.Some(names, s.Failing)))
	}
	if s.Waiting > 0 {
		problems = append(problems, fmt.Sprintf("Queries to many nodes are queued: %d waiting, %d running. If this lasts, run more aggregators, or request less data, for example with latest=true or a longer step.",
			s.Waiting, s.Full))
	}
	if s.HeldBytes > s.ProcessBudget/10*9 {
		problems = append(problems, fmt.Sprintf("Responses use %s of their %s budget, and results that do not fit lack nodes. Request less data, or raise --process-budget and the memory limit.",
			obs.Bytes(s.HeldBytes), obs.Bytes(s.ProcessBudget)))
	}
	return problems
}

func (h *history) status() Status {
	now := time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	s := Status{
		Queries: h.queries, Answers: maps.Clone(h.answers),
		FailingNodes: []NodeStatus{}, SlowestNodes: []NodeStatus{},
	}
	for node, r := range h.nodes {
		if r.outcome == "" {
			continue // no result is attributable to the node yet
		}
		s.Nodes++
		switch r.breakers[clients].state(now) {
		case open:
			s.Open++
		case due:
			s.Due++
		case halfOpen:
			s.HalfOpen++
		}
		if r.failures > 0 {
			s.FailingNodes = append(s.FailingNodes, r.status(node, now))
		} else {
			s.SlowestNodes = append(s.SlowestNodes, r.status(node, now))
		}
	}
	s.Failing = len(s.FailingNodes)
	slices.SortFunc(s.FailingNodes, func(a, b NodeStatus) int {
		return cmp.Or(cmp.Compare(b.Failures, a.Failures), cmp.Compare(a.Node, b.Node))
	})
	slices.SortFunc(s.SlowestNodes, func(a, b NodeStatus) int {
		return cmp.Or(cmp.Compare(b.LatencyMs, a.LatencyMs), cmp.Compare(a.Node, b.Node))
	})
	s.FailingNodes = s.FailingNodes[:min(len(s.FailingNodes), maxFailing)]
	s.SlowestNodes = s.SlowestNodes[:min(len(s.SlowestNodes), maxSlowest)]
	return s
}

func (r *record) status(node string, now time.Time) NodeStatus {
	s := NodeStatus{
		Node: node, Outcome: r.outcome, At: r.at, LatencyMs: float64(r.latency.Microseconds()) / 1000,
		Failures: r.failures, LastError: r.err, LastErrorAt: r.errAt,
	}
	if b := &r.breakers[clients]; b.state(now) != closed {
		s.Breaker, s.NextProbe = b.state(now), b.until
	}
	return s
}
