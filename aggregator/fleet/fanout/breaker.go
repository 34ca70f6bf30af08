package fanout

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// firstBackoff is the initial time for which a failed node is skipped. It covers one
	// manual retry, but never a whole slot.
	firstBackoff = 2 * time.Second
	// maxBackoff bounds the backoff, and thus how long a recovered node may be missing.
	maxBackoff = 30 * time.Second
)

// A breaker is the circuit breaker of one node. It is closed while the node responds. It
// opens at the first failure, for a time that doubles with each further one. A successful
// probe then makes it half open. The next query closes it, or opens it for longer.
type breaker struct {
	backoff time.Duration      // 0 while closed
	until   time.Time          // end of the open period
	proven  bool               // half open
	who     agents.Incarnation // the agent process that failed
	// patience is the longest [Query.patience] with which the node has failed.
	patience time.Duration
}

// fail opens the breaker after a failure of who. Failures while it is open do not extend
// the period: they come from queries that started earlier, or from queries to this node
// alone.
func (b *breaker) fail(who agents.Incarnation, now time.Time) {
	b.who = who
	if now.Before(b.until) {
		return
	}
	b.backoff = min(max(2*b.backoff, firstBackoff), maxBackoff)
	// Half of the backoff is random, so that nodes that failed together are not probed
	// together.
	b.until = now.Add(b.backoff/2 + rand.N(b.backoff/2+1))
	b.proven = false
}

// stops reports whether the breaker applies to a query with some patience. A clearly more patient query may
// succeed where the others have failed, so it gets one attempt.
func (b *breaker) stops(patience time.Duration) bool { return patience <= b.patience+b.patience/4 }

// prove makes the breaker half open, unless it has closed meanwhile.
func (b *breaker) prove() { b.proven = b.backoff > 0 }

// close closes the breaker.
func (b *breaker) close() { *b = breaker{} }

// A breakerState is the state of a breaker.
type breakerState string

const (
	closed   breakerState = "closed"
	open     breakerState = "open"
	due      breakerState = "probe due" // the open period has ended
	halfOpen breakerState = "half open"
)

func (b *breaker) state(now time.Time) breakerState {
	switch {
	case b.backoff == 0:
		return closed
	case b.proven:
		return halfOpen
	case now.Before(b.until):
		return open
	}
	return due
}

// classify reports whether an outcome shows that the agent responds, or that it fails.
// Some outcomes show neither.
func classify(o coverage.Outcome, err error) (responds, fails bool) {
	if e, ok := errors.AsType[*agents.Error](err); ok && e.Part {
		return true, false // the agent returned all that it could read
	}
	if _, ok := errors.AsType[query.ClockError](err); ok {
		return true, false // Other queries must reach the agent, to report its clock.
	}
	switch o {
	case coverage.OK, coverage.OverBudget:
		return true, false
	case coverage.Timeout, coverage.Refused, coverage.Unauthorized, coverage.VersionSkew, coverage.Truncated:
		return false, true
	}
	return false, false // Dead and NotInRoster come from the roster, Canceled from the caller
}

// A skippedError reports that a node was skipped because its breaker is open.
type skippedError struct {
	failures int
	last     string
	ago, in  time.Duration
}

func (e *skippedError) Error() string {
	again := "probe pending"
	if e.in > 0 {
		again = fmt.Sprintf("next probe in %v", e.in.Round(time.Second/10))
	}
	return fmt.Sprintf("not queried, %s: %s in a row, the last %v ago: %s", again, obs.Count(e.failures, "failure"), e.ago.Round(time.Second/10), e.last)
}
