// Package workload serves the parts of /api/v1 that come from the change logs of pods: workloads
// with their revisions and recommendations, the selection of pods, the state of one pod, and
// rankings.
//
// Nodes join their samples with their logs (see package workload), and this package merges the results.
package workload

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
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

// A Source implements [apiv1.Workloads], [apiv1.States] and [apiv1.Rankings]. It is safe for concurrent use.
type Source struct {
	Fleet Fleet
	// Policy decides whether a request is refused. Fleet must apply the same policy.
	Policy query.Policy
	// Memory is the budget that queries share.
	Memory *budget.Memory
	// Throttling, if not nil, keeps recommendations from trusting usage that a limit has capped.
	Throttling Throttling
	// Nodes, if not nil, keeps recommendations within the sizes of nodes.
	Nodes hardware.Source
	// Objects, if not nil, supplies the current readiness and the autoscalers.
	Objects Objects
}

// check returns an error if the caller may not read a namespace, or if Pods are not watched.
func (s *Source) check(ctx context.Context, namespace string) error {
	g, err := s.Policy.Scope(ctx).Objects(ctx, query.Subject{Pods: true, Namespace: namespace})
	if err = cmp.Or(err, g.Refusal); err != nil {
		return err
	}
	if err := s.Fleet.Unrecorded(state.KindPod); err != nil {
		return query.Errorf(query.Unavailable, "the owners and states of pods are unknown: %v", err)
	}
	return nil
}

// filter selects the pods of a namespace between two inclusive times.
func filter(namespace string, from, to int64) state.Filter {
	return state.Filter{Period: period.Period{From: from, To: to + 1}, Kinds: []state.Kind{state.KindPod}, Namespace: namespace}
}

// scheduled excludes the log of unscheduled pods. They have no samples, and their log may have gaps that
// would make a result incomplete.
func scheduled(f state.Filter) state.Filter {
	f.Where = f.Where.With(model.Present(model.NodeLabel))
	return f
}

// An attempt runs a query with a filter, and counts its memory. It reports whether the result lacks
// pods because no aggregator watched the end of the period.
type attempt func(ctx context.Context, f state.Filter, timeout time.Duration, account *budget.Account) (seenLater bool, err error)

// run makes an attempt within the memory budget. If pods may have been seen only after the period, it
// makes another with the logs until now. Doing so always would make nodes that failed later count as missing.
func (s *Source) run(ctx context.Context, f state.Filter, timeout time.Duration, try attempt) error {
	deadline, seenLater := time.Now().Add(timeout), false
	once := func() error {
		account, err := s.Memory.Open(ctx, 0, time.Until(deadline)/2)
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

// amounts converts CPU and memory to their API type.
func amounts(of state.Amounts) apiv1.Amounts {
	return apiv1.Amounts{CPU: uint64(math.Round(1000 * of.Of("cpu"))), Memory: uint64(of.Of("memory"))}
}
