// Package podlog queries the change logs of pods, within the caller's rights and the memory budget. The packages pod, top
// and workload share it.
package podlog

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Fleet runs queries on the change logs. *fleet.Scoped implements it.
type Fleet interface {
	States(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
	// ParallelStates may call add concurrently, which States does not.
	ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
	Unrecorded(kind state.Kind) error
}

// A Reader reads the logs of pods with the rights of the caller. It is safe for concurrent use.
type Reader struct {
	Fleet Fleet
	// Policy decides whether a request is refused. Fleet must apply the same policy.
	Policy query.Policy
	// Memory is the budget that queries share.
	Memory *budget.Memory
}

// Check returns an error if the caller may not read a namespace, or if Pods are not watched.
func (r *Reader) Check(ctx context.Context, namespace string) error {
	g, err := r.Policy.Scope(ctx).Objects(ctx, query.Subject{Pods: true, Namespace: namespace})
	if err = cmp.Or(err, g.Refusal); err != nil {
		return err
	}
	if err := r.Fleet.Unrecorded(state.KindPod); err != nil {
		return query.Errorf(query.Unavailable, "the owners and states of pods are unknown: %v", err)
	}
	return nil
}

// Filter selects the pods of a namespace between two inclusive times.
func Filter(namespace string, from, to int64) state.Filter {
	return state.Filter{Period: period.Period{From: from, To: to + 1}, Kinds: []state.Kind{state.KindPod}, Namespace: namespace}
}

// Scheduled excludes the log of unscheduled pods. They have no samples, and their log may have gaps that
// would make a result incomplete.
func Scheduled(f state.Filter) state.Filter {
	f.Where = f.Where.With(model.Present(model.NodeLabel))
	return f
}

// An Attempt runs a query with a filter, and counts its memory. It reports whether the result lacks
// pods because no aggregator watched the end of the period.
type Attempt func(ctx context.Context, f state.Filter, timeout time.Duration, account *budget.Account) (seenLater bool, err error)

// Run makes an attempt within the memory budget. If pods may have been seen only after the period, it
// makes another with the logs until now. Doing so always would make nodes that failed later count as missing.
func (r *Reader) Run(ctx context.Context, f state.Filter, timeout time.Duration, try Attempt) error {
	deadline, seenLater := time.Now().Add(timeout), false
	once := func() error {
		account, err := r.Memory.Open(ctx, 0, time.Until(deadline)/2)
		if err != nil {
			return err
		}
		defer account.Close()
		return account.Do(ctx, time.Until(deadline)/2, func(ctx context.Context) (err error) {
			seenLater, err = try(ctx, f, time.Until(deadline), account)
			return cmp.Or(err, ctx.Err())
		})
	}
	err := once()
	// After half the time, a second attempt would time out.
	if now := time.Now().Unix(); err == nil && seenLater && f.To <= now && time.Until(deadline) > timeout/2 {
		f.To = now + 1
		return once()
	}
	return err
}

// Amounts converts CPU and memory to their API type.
func Amounts(of state.Amounts) apiv1.Amounts {
	return apiv1.Amounts{CPU: uint64(math.Round(1000 * of.Of("cpu"))), Memory: uint64(of.Of("memory"))}
}
