package workload

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Revisions returns those of the request's workload. They have no usage, so nodes read no samples.
func (s *Source) Revisions(ctx context.Context, q apiv1.WorkloadRequest) (_ []apiv1.Revision, covered coverage.Coverage, _ error) {
	if err := s.Check(ctx, q.Namespace); err != nil {
		return nil, covered, err
	}
	f := podlog.Scheduled(podlog.Filter(q.Namespace, q.From, q.To))
	op := &workload.Usage{Period: f.Period, NoSamples: true, Packed: true}
	var g group
	err := s.Run(ctx, f, q.Timeout, func(ctx context.Context, f state.Filter, timeout time.Duration, account *budget.Account) (_ bool, err error) {
		g.revisions = map[string]*workload.Record{}
		covered, err = s.Fleet.States(ctx, states.Query{Filter: f, Workloads: op}, timeout, func(_ string, b []byte) error {
			r, err := workload.ReadRecord(b)
			if err != nil || !workload.Is(q.Workload, r.Workload) {
				return err
			}
			return account.Reserve(int64(mergeInto(g.revisions, r.Revision, r)))
		})
		return false, err
	})
	if err != nil {
		return nil, covered, err
	}
	var w apiv1.Workload
	w.Revisions, _ = g.history(new(op.Samples(&f)))
	compareRevisions(&w)
	return w.Revisions, covered, nil
}
