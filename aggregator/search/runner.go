package search

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// roundTime is how long after its time a round of the rules may end. It runs two slots late, and may take most of a minute.
	roundTime = 2 * time.Minute
	// roundGrace is how long the next round may be late, before [Runner.Follow] searches alone.
	roundGrace = 20 * time.Second
	// timeout limits such a search.
	timeout = 45 * time.Second
)

// ErrLate means that the search of another caller has outlasted a deadline.
var ErrLate = errors.New("the result of another request did not arrive in time")

// A Query is one instant query of a search.
type Query struct {
	Text string
	// Window is how long missing data still counts as a gap after it has returned.
	Window time.Duration
}

// A Result is the result of a [Query]. It must not be modified.
type Result struct {
	Series engine.Vector
	Gaps   Gaps
	// Nodes counts the nodes that the query concerns.
	Nodes int
}

// A Plan describes one run of a search.
type Plan[R any] struct {
	Queries []Query
	// Conclude returns the report, given the result of each query. It must not block.
	Conclude func([]Result) *R
}

// Env holds what all runners need.
type Env struct {
	// Batch is as in [promql.Evaluator], and may read all namespaces.
	Batch func(context.Context, []promql.Query) []promql.BatchResult
	// Resolution is the sampling interval.
	Resolution time.Duration
}

// A Runner runs one search, whose reports have the type R and are immutable. The search joins the rules' round, and so
// costs no request of its own. Without a round, it runs when a caller needs it. A Runner is safe for concurrent use.
type Runner[R any] struct {
	env   Env
	every time.Duration
	plan  func(at time.Time, last *R) Plan[R]
	// turn has an element while a caller searches, and delivered while the report of a round awaits [Runner.Follow].
	turn, delivered chan struct{}

	mu      sync.Mutex
	last    *R
	expires time.Time
	// joined is the time of the last round that has run the search. isInRound is set until that round ends.
	joined    time.Time
	isInRound bool
}

// NewRunner returns a runner that searches at an interval. plan gets the time of the queries, and the last report or nil.
func NewRunner[R any](env Env, every time.Duration, plan func(at time.Time, last *R) Plan[R]) *Runner[R] {
	return &Runner[R]{env: env, every: every, plan: plan, turn: make(chan struct{}, 1), delivered: make(chan struct{}, 1)}
}

// Due implements alert.Companion.
func (r *Runner[R]) Due(at time.Time) ([]promql.Query, func([]promql.BatchResult)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	expires := at.Add(r.every + roundTime)
	isBackfill := !time.Now().Before(expires)
	if isBackfill || at.Sub(r.joined).Abs() < r.every {
		return nil, nil
	}
	r.joined = at
	r.isInRound = true
	plan := r.plan(at, r.last)
	return plan.queriesAt(at), func(results []promql.BatchResult) {
		report := plan.Conclude(r.resultsOf(plan, at, results))
		r.mu.Lock()
		defer r.mu.Unlock()
		r.last = report
		r.expires = expires
		r.isInRound = false
		select {
		case r.delivered <- struct{}{}:
		default:
		}
	}
}

// Recent returns the last report, or nil if that is outdated.
func (r *Runner[R]) Recent() *R {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !time.Now().Before(r.expires) {
		return nil
	}
	return r.last
}

// Get returns a recent report about all namespaces, which the caller must filter. If there is none, it searches until the
// deadline. Other callers get that report only if share is set and no query has failed.
func (r *Runner[R]) Get(ctx context.Context, deadline time.Time, share bool) (*R, error) {
	if report := r.Recent(); report != nil {
		return report, nil
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(max(time.Until(deadline), time.Millisecond)):
		return nil, ErrLate
	}
	if report := r.Recent(); report != nil {
		return report, nil
	}
	return r.search(ctx, deadline, share), ctx.Err()
}

// Follow calls use with each new report until ctx ends. It searches at its start, and whenever no round does.
func (r *Runner[R]) Follow(ctx context.Context, use func(*R)) {
	overdue := time.NewTimer(0)
	defer overdue.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.delivered:
			overdue.Reset(r.every + roundGrace)
			report, _ := r.state()
			use(report)
		case <-overdue.C:
			overdue.Reset(r.every)
			if _, isInRound := r.state(); !isInRound { // A further search would make a slow round slower.
				use(r.search(ctx, time.Now().Add(timeout), true))
			}
		}
	}
}

func (r *Runner[R]) state() (last *R, isInRound bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last, r.isInRound
}

// search runs the queries outside a round. share is as in [Runner.Get].
func (r *Runner[R]) search(ctx context.Context, deadline time.Time, share bool) *R {
	limited, cancel := context.WithDeadline(query.Unrestricted(ctx), deadline)
	defer cancel()
	at := time.Now()
	last, _ := r.state()
	plan := r.plan(at, last)
	results := r.resultsOf(plan, at, r.env.Batch(limited, plan.queriesAt(at)))
	report := plan.Conclude(results)
	hasFailed := slices.ContainsFunc(results, func(result Result) bool { return result.Gaps.HasFailed() })
	if share && !hasFailed && ctx.Err() == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.last = report
		r.expires = at.Add(r.every)
	}
	return report
}

func (p Plan[R]) queriesAt(at time.Time) (all []promql.Query) {
	for _, q := range p.Queries {
		all = append(all, promql.Query{Text: q.Text, Time: at, NoMachines: true})
	}
	return all
}

func (r *Runner[R]) resultsOf(p Plan[R], at time.Time, batch []promql.BatchResult) []Result {
	results := make([]Result, len(p.Queries))
	for i, q := range p.Queries {
		if batch[i].Err != nil {
			results[i].Gaps = Gaps{{Failed: true}}
			continue
		}
		results[i].Series, _ = batch[i].Result.Value.(engine.Vector)
		results[i].Nodes = batch[i].Result.Coverage.Expected
		results[i].Gaps = GapsOf(&batch[i].Result.Coverage, at.Add(-q.Window), r.env.Resolution)
	}
	return results
}
