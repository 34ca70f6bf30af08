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
	given := a.timeout(ctx, now)
	r := Result{Elapsed: now.Sub(a.began)}
	if ctx.Err() != nil || given < leastTimeout {
		r.Outcome, r.Err = coverage.Timeout, errNoTime
		if a.canceled() {
			r.Outcome, r.Err = coverage.Canceled, errCanceled
		}
	} else if err := a.query.room(); err != nil {
		r.Outcome, r.Err = coverage.OverBudget, err
	} else {
		r = a.send(ctx, i, now, given)
	}
	a.results[i] = r
}

// timeout returns the time limit of a request that starts now. That is the rest of the
// node timeout, counted from the start of the query, but at least two thirds of it. It
// never exceeds leftPercent of the query's remaining time.
func (a *execution) timeout(ctx context.Context, now time.Time) time.Duration {
	most := a.fanout.nodeTimeout
	given := max(most-now.Sub(a.began), most*2/3)
	if deadline, ok := ctx.Deadline(); ok {
		given = min(given, deadline.Sub(now)*leftPercent/100)
	}
	return given
}

// send sends the request to node i.
func (a *execution) send(ctx context.Context, i int, now time.Time, given time.Duration) Result {
	f := a.fanout
	ctx, cancel := context.WithTimeout(ctx, given)
	defer cancel()
	var taken int64   // bytes
	var refused error // set if a budget of the query or the process was exceeded
	f.inFlight.Add(1)
	err := a.request(ctx, i, func(bytes int) bool {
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
		// A timeout is attributed to the node if it had at least half of the usual time.
		r.own = r.Outcome == coverage.Timeout && given >= f.nodeTimeout/2
	}
	_ = a.query.reserve(-taken)
	return r
}

// canceled reports whether the caller has canceled the query.
func (a *execution) canceled() bool { return errors.Is(a.caller.Err(), context.Canceled) }
