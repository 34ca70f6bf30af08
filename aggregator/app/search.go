package app

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const (
	// searchTime is how long an aggregator that has reached none of the expected agents refuses queries.
	// Agents of 52dc209 and earlier take up to 105 s to find it. After that, it reports all nodes as
	// missing, so that alerts work in a cluster whose agents do not run.
	searchTime = 2 * time.Minute
	// restTime is how long it waits for the rest once half of the agents have appeared, because the first
	// snapshot of a join may be partial.
	restTime = 500 * time.Millisecond
	// minorityTime is how long it waits once fewer have appeared. Those may have restarted, and then bring
	// no other members.
	minorityTime = 20 * time.Second
	// searchPoll is the interval at which work that waits for the search checks it.
	searchPoll = 250 * time.Millisecond
)

var (
	errSearching = errors.New("this aggregator has just started, and no agents or too few have joined it yet; try again, or see /debug/roster")
	errNoKeys    = errors.New("this aggregator has not read its keys from the API server since it started, so it cannot reach the agents")
)

// An agentSearch is the time after the start in which an aggregator cannot determine whether the agents are gone,
// or have not found it yet. It is safe for concurrent use.
type agentSearch struct {
	gossip   *liveRoster
	expected func() []string // sorted
	// listed reports whether an empty result of expected means that there are no nodes.
	listed func() bool
	// needsKeys is set if the roster starts only once the API server has delivered its keys.
	needsKeys bool
	ended     atomic.Bool

	mu    sync.Mutex
	began time.Time // when the roster started
	first time.Time // when the first agent was seen
	half  time.Time // when half of the agents were seen
}

func (s *agentSearch) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Now()
}

// err returns an error while the search lasts.
func (s *agentSearch) err() error {
	if s.ended.Load() {
		return nil
	}
	nodes := s.expected()
	if len(nodes) == 0 && s.listed() {
		return nil
	}
	if s.needsKeys && s.gossip.load() == nil {
		return errNoKeys
	}
	if !s.isOver(s.count(nodes), len(nodes)) {
		return errSearching
	}
	s.ended.Store(true)
	return nil
}

// count returns how many of some nodes have a live agent.
func (s *agentSearch) count(nodes []string) (found int) {
	for _, agent := range s.gossip.snapshot().ByRole(identity.Agent) {
		if _, ok := slices.BinarySearch(nodes, agent.Name); ok {
			found++
		}
	}
	return found
}

// isOver records how many of the expected agents were found, and reports whether the search has ended.
func (s *agentSearch) isOver(found, expected int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found > 0 && s.first.IsZero() {
		s.first = time.Now()
	}
	if found > 0 && 2*found >= expected && s.half.IsZero() {
		s.half = time.Now()
	}
	passed := func(since time.Time, d time.Duration) bool { return !since.IsZero() && time.Since(since) >= d }
	return found > 0 && found == expected || passed(s.half, restTime) || passed(s.first, minorityTime) || passed(s.began, searchTime)
}

// unlessAlone returns a check of readiness that also passes, from then on, once the aggregator has found no
// agent for settleTime.
func (s *agentSearch) unlessAlone(check func() error) func() error {
	var alone atomic.Bool
	return func() error {
		if s.err() != nil && s.foundNone() {
			alone.Store(true)
		}
		if alone.Load() {
			return nil
		}
		return check()
	}
}

func (s *agentSearch) foundNone() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.first.IsZero() && !s.began.IsZero() && time.Since(s.began) >= settleTime
}

// thenSlots returns a function like [snapshot.Snapshot.Slots] that first waits for the end of the search.
func (s *agentSearch) thenSlots(newest *snapshot.Snapshot) func(context.Context) iter.Seq[*snapshot.View] {
	return func(ctx context.Context) iter.Seq[*snapshot.View] {
		for s.err() != nil && ctx.Err() == nil {
			time.Sleep(searchPoll)
		}
		return newest.Slots(ctx)
	}
}
