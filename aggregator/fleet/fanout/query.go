package fanout

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// maxErr bounds the bytes of a missing node's error.
const maxErr = 250

// responseOverhead is the factor by which responses count against an [budget.Account]. It allows for
// read buffers and the index of the chunks.
const responseOverhead = 2

// A RequestFunc queries node i. It is called concurrently for different nodes, and must
// return when ctx ends.
//
// It must call reserve for the bytes it reads, and stop if reserve returns false. These
// bytes are its progress. Calls to reserve must not be concurrent.
// [agents.Outcome] classifies its error. Unless the outcome is [coverage.OK] or
// [coverage.Truncated], it must discard the response.
type RequestFunc func(ctx context.Context, i int, reserve func(bytes int) bool) error

// A Query is one admitted query to many nodes. Its methods must not be called
// concurrently.
type Query struct {
	fanout    *Fanout
	account   *budget.Account // of the request that the query belongs to, or nil
	deadline  time.Time       // of the whole query
	admission *admission
	weight    int64 // held in the admission until Do returns; 0 if none
	maxBytes  int64 // limit on the bytes of all queries when this one reserves more
	// shares is set if the responses share [budget.Memory] with accounts. Those of the snapshot and
	// of [Reserved] do not, so that no query can displace them.
	shares bool
	class  Class
	// patience is how long a node may make no progress.
	patience time.Duration

	bytes    atomic.Int64 // currently held by responses
	answered atomic.Int64 // number of complete responses; kept is their size
	kept     atomic.Int64
}

// isGentle reports whether q is a background query; see [Fanout.Do].
func (q *Query) isGentle() bool { return q.class == snapshot }

// A Result is the outcome of the request to one node.
type Result struct {
	Outcome coverage.Outcome
	// Err is the cause of any outcome other than [coverage.OK].
	Err     error
	Elapsed time.Duration
	// Asked reports whether a request to the agent was attempted.
	Asked bool
	// own is set if the outcome is attributable to the node, and not to the query's
	// budget, cancellation or deadline.
	own bool
}

// RanOutOfTime reports whether the query's time ended the request, or prevented it. The node may then be healthy.
func (r *Result) RanOutOfTime() bool {
	return errors.Is(r.Err, errNoTime) || r.Outcome == coverage.Timeout && r.Asked && !r.own
}

// Reason returns the text of Err without the node's name, shortened to 250 bytes. It is
// empty if Err is nil.
func (r *Result) Reason() string {
	err := r.Err
	if err == nil {
		return ""
	}
	if known, ok := errors.AsType[*agents.Error](err); ok {
		err = known.Err
	}
	text := err.Error()
	if len(text) <= maxErr {
		return text
	}
	const mark = "…"
	return strings.ToValidUTF8(text[:maxErr-len(mark)], "") + mark
}

// Do calls request at most once for each node, and returns the results in the order of
// nodes. It skips nodes whose breaker is open, unless there is only one node. It returns
// within the query's timeout, or as soon as ctx ends. No call of request is running then.
func (q *Query) Do(ctx context.Context, nodes []string, request RequestFunc) []Result {
	return q.DoWithCopies(ctx, nodes, len(nodes), request)
}

// DoWithCopies is like [Query.Do], but the requests to nodes[own:] read copies that these nodes
// hold. A holder may occur several times, and gets a limited number of requests at a time. Their
// results do not affect its breaker. DoWithCopies may be called again, for other replicas of the
// nodes that failed.
func (q *Query) DoWithCopies(ctx context.Context, nodes []string, own int, request RequestFunc) []Result {
	limited, cancel := context.WithDeadline(ctx, q.deadline)
	defer cancel()
	guarded := func(ctx context.Context, i int, reserve func(bytes int) bool) error {
		return obs.Guard(q.fanout.log, func() error { return request(ctx, i, reserve) })
	}
	a := &execution{
		query: q, fanout: q.fanout, caller: ctx, request: guarded, began: time.Now(),
		nodes: nodes, own: own, results: make([]Result, len(nodes)),
	}
	a.run(limited)
	q.leave()
	return a.results
}

// End returns the bytes of the responses to the budgets. It may be called more than once.
func (q *Query) End() {
	q.leave()
	_ = q.reserve(-q.bytes.Load())
}

// leave releases the query's admission.
func (q *Query) leave() {
	if q.weight > 0 {
		q.admission.leave(q.weight)
		q.weight = 0
	}
}

// reserve counts n received bytes, or releases them if n is negative. It returns an error
// if a budget is exceeded.
func (q *Query) reserve(n int64) error {
	mine, all := q.bytes.Add(n), q.fanout.held.Add(n)
	if q.shares {
		q.fanout.memory.Hold(n)
	}
	if q.account != nil {
		if err := q.account.Reserve(n * responseOverhead); err != nil {
			return err
		}
	}
	switch {
	case n <= 0:
	case mine > q.fanout.queryBudget:
		return fmt.Errorf("the responses of all nodes exceed %vB, the budget of one query%s", cli.Bytes(q.fanout.queryBudget), wayOut)
	case all+q.displaced() > q.maxBytes:
		return fmt.Errorf("the responses to all queries exceed the %vB budget of this process; try again later%s", cli.Bytes(q.maxBytes), orWayOut)
	}
	return nil
}

// displaced returns the bytes that accounts take from the query's budget.
func (q *Query) displaced() int64 {
	if !q.shares {
		return 0
	}
	return q.fanout.memory.Displaced()
}

const (
	wayOut   = "; use a larger step=, a shorter window or fewer metrics="
	orWayOut = ", or request less data"
)

// room returns an error if another response of average size would exceed a budget.
func (q *Query) room() error {
	var usual int64
	if n := q.answered.Load(); n > 0 {
		usual = q.kept.Load() / n
	}
	switch {
	case q.bytes.Load()+usual > q.fanout.queryBudget:
		return fmt.Errorf("not queried: the responses of other nodes used up the %vB budget of one query%s", cli.Bytes(q.fanout.queryBudget), wayOut)
	case q.fanout.held.Load()+q.displaced()+usual > q.maxBytes:
		return fmt.Errorf("not queried: the responses to all queries used up the %vB budget of this process; try again later%s", cli.Bytes(q.maxBytes), orWayOut)
	}
	return nil
}
