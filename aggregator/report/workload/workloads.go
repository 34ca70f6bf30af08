package workload

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/report/current"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// sameNodes is the time for which the current nodes count as those at the end of a period.
const sameNodes = 5 * time.Minute

// A Source implements [apiv1.WorkloadSource]. It is safe for concurrent use.
type Source struct {
	podlog.Reader
	// Throttling, if not nil, keeps recommendations from trusting usage that a limit has capped.
	Throttling Throttling
	// Nodes, if not nil, keeps recommendations within the sizes of nodes.
	Nodes hardware.Source
	// Objects, if not nil, supplies the current readiness and the autoscalers.
	Objects current.Objects
}

// Select implements [apiv1.WorkloadSource].
func (s *Source) Select(ctx context.Context, q apiv1.WorkloadRequest) (*apiv1.WorkloadResult, error) {
	if err := s.Check(ctx, q.Namespace); err != nil {
		return nil, err
	}
	deadline := time.Now().Add(q.Timeout)
	nodes, err := s.nodeSizes(ctx)
	if err != nil {
		return nil, err
	}
	f := podlog.Filter(q.Namespace, q.From, q.To)
	op := workload.Usage{Period: f.Period, Packed: true}
	// Unscheduled pods count only at the end of the period.
	end := min(q.To, time.Now().Unix())
	pending := podlog.Filter(q.Namespace, end, end)
	pending.Where = model.Select(model.Equal(model.NodeLabel, ""))
	var result *apiv1.WorkloadResult
	err = s.Run(ctx, podlog.Scheduled(f), q.Timeout, func(ctx context.Context, f state.Filter, timeout time.Duration, account *budget.Account) (bool, error) {
		r := reader{
			WorkloadRequest: q, source: s, nodes: &nodes, account: account, deadline: time.Now().Add(timeout),
			scheduled: f, pending: pending, op: op,
		}
		err := r.read(ctx)
		result = &r.result
		return r.seenLater, err
	})
	if err != nil {
		return nil, err
	}
	if err := s.noteAutoscalers(ctx, q.Namespace, result.Workloads); err != nil {
		return nil, err
	}
	if s.Objects != nil && current.EndsNow(q.To) {
		s.addHealth(ctx, q.Namespace, result.Workloads)
	}
	if q.Namespace == "" && nodes.visible {
		result.Sum.Allocatable = nodes.total
		if end < time.Now().Add(-sameNodes).Unix() {
			result.Sum.Allocatable = s.pastAllocatable(ctx, end, time.Until(deadline))
		}
	}
	return result, nil
}
