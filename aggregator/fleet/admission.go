package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// An admission starts a query in one share of the fan-out.
type admission func(ctx context.Context, nodes int, timeout time.Duration) (*fanout.Query, error)

type longKey struct{}

// AsLong returns a context whose operations are admitted as long ones, whatever their periods. It is for the
// parts of a long query.
func AsLong(ctx context.Context) context.Context { return context.WithValue(ctx, longKey{}, true) }

// admissionFor returns the admission of a query that has no reserved share. The query is long if any of its periods is.
func (f *Fleet) admissionFor(ctx context.Context, periods ...period.Period) admission {
	if ctx.Value(longKey{}) != nil || slices.ContainsFunc(periods, query.IsLong) && query.IsLongRetention(f.Retention()) {
		return f.Fanout.BeginLong
	}
	return f.Fanout.Begin
}

// A runFunc calls attempt for all nodes concurrently. It then chooses other replicas for those that failed,
// and repeats until each is delivered or has no replica left. It fails only in a batch, if ctx ends while it waits.
// release returns the bytes of the responses to the budget, and must be called.
type runFunc func(all []nodeQuery, attempt attemptFunc) (release func(), _ error)

// admit waits until a query to some nodes may run. The caller must call the returned function exactly once,
// or the admission leaks. Allocate the state of the nodes after admit returns, so that a query that waits or is
// refused takes little memory.
func (f *Fleet) admit(ctx context.Context, begin admission, nodes int, timeout time.Duration) (runFunc, error) {
	if batch.InQuery(ctx) && nodes > 0 { // Batches have their own shares.
		return func(all []nodeQuery, attempt attemptFunc) (func(), error) {
			return f.runInBatch(ctx, all, attempt)
		}, nil
	}
	q, err := begin(ctx, nodes, timeout)
	if err != nil {
		return nil, err
	}
	return func(all []nodeQuery, attempt attemptFunc) (func(), error) {
		f.runAdmitted(ctx, q, all, attempt)
		return q.End, nil
	}, nil
}

// Retention returns the longest retention of any agent.
func (f *Fleet) Retention() time.Duration {
	return time.Duration(f.Inventory.View().Register.Retention()) * time.Second
}
