package fanout

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// leftPercent is the share of a query's remaining time that one node may use. The rest
	// is for the queued nodes and for the result.
	leftPercent = 90
	// leastTimeout is the minimum time for a request. Even a healthy node could not
	// respond in less.
	leastTimeout = 5 * time.Millisecond
)

var (
	errNoTime   = errors.New("not queried: no time was left")
	errCanceled = errors.New("not queried: the caller canceled the query")
	errLate     = errors.New("not queried: the node recovered too late for this query")
)

// visit queries node i, if time and budgets allow, and stores the result.
func (a *execution) visit(ctx context.Context, i int) {
	now := time.Now()
	deadline, _ := ctx.Deadline() // Do has set one
	left := deadline.Sub(now) / 100 * leftPercent
	r := Result{Elapsed: now.Sub(a.began)}
	if ctx.Err() != nil || left < leastTimeout {
		r.Outcome, r.Err = coverage.Timeout, errNoTime
		if a.canceled() {
			r.Outcome, r.Err = coverage.Canceled, errCanceled
		}
	} else if err := a.query.room(); err != nil {
		r.Outcome, r.Err = coverage.OverBudget, err
	} else {
		r = a.send(ctx, i, now, left)
	}
	a.results[i] = r
}

// send sends the request to node i. The node must make its first progress within the query's
// patience, counted from the start of the query, but it gets at least two thirds of that. It may
// then take up to left, as long as it makes progress that often.
func (a *execution) send(ctx context.Context, i int, now time.Time, left time.Duration) Result {
	f := a.fanout
	patience := a.query.patience
	given := min(left, max(patience-now.Sub(a.began), patience*2/3))
	if a.query.isGentle() {
		left = given // All clients of the snapshot wait for its slowest node.
	}
	ctx, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	dog := watch(ctx, given, patience)
	defer dog.stop()
	var taken int64   // bytes
	var refused error // set if a budget of the query or the process was exceeded
	f.inFlight.Add(1)
	err := a.request(agents.WithQueued(dog, dog.advance), i, func(bytes int) bool {
		dog.received(bytes)
		taken += int64(bytes)
		err := a.query.reserve(int64(bytes))
		refused = cmp.Or(err, refused)
		return err == nil
	})
	f.inFlight.Add(-1)
	r := Result{Outcome: agents.Outcome(err), Err: err, Elapsed: time.Since(now), Asked: true, own: true}
	switch r.Outcome {
	case coverage.OK:
		a.query.kept.Add(taken)
		a.query.answered.Add(1)
		return r
	case coverage.Truncated:
		// A caller that runs out of memory cancels, and rejects the response. That is not
		// the node's fault.
		r.own = !a.canceled()
		return r // the caller may keep a partial response
	case coverage.OverBudget:
		if refused != nil {
			r.Err, r.own = refused, false
		}
	case coverage.Dead, coverage.NotInRoster:
		r.Asked = false // there was no agent to contact
	case coverage.Timeout, coverage.Canceled:
		r.Outcome = coverage.Timeout
		if a.canceled() {
			r.Outcome = coverage.Canceled
		}
		// A timeout is attributed to the node if it had at least half of the usual time, unless
		// it was still making progress when the query ran out of time.
		working := dog.progressed && !dog.stalled() && !a.query.isGentle()
		r.own = r.Outcome == coverage.Timeout && given >= f.nodeTimeout/2 && !working
	}
	_ = a.query.reserve(-taken)
	return r
}

// canceled reports whether the caller has canceled the query.
func (a *execution) canceled() bool { return errors.Is(a.caller.Err(), context.Canceled) }
