package pod

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxSelected limits the pods that a selector may match. Their names stay in memory until the
	// response is written.
	maxSelected = 50_000
	// nameBytes is the memory of a selected pod besides its name, in bytes.
	nameBytes = 128
)

// SelectPods implements [apiv1.PodSource].
func (s *Source) SelectPods(ctx context.Context, q apiv1.PodRequest) (pods map[workload.PodName]bool, covered coverage.Coverage, err error) {
	f := podlog.Scheduled(podFilter(q))
	op := &workload.Selection{Period: f.Period, Workload: q.Workload}
	if op.Labels, err = podlog.ParseSelector(q.Labels); err != nil {
		return nil, covered, err
	}
	if err := s.Check(ctx, q.Namespace); err != nil {
		return nil, covered, err
	}
	err = s.Run(ctx, f, q.Timeout, func(ctx context.Context, f state.Filter, timeout time.Duration, account *budget.Account) (_ bool, err error) {
		pods = map[workload.PodName]bool{}
		covered, err = s.Fleet.States(ctx, states.Query{Filter: f, Pods: op}, timeout, func(_ string, b []byte) error {
			pod, err := workload.ReadPodName(b)
			if err != nil || pods[pod] || len(pods) > maxSelected {
				return err
			}
			pods[pod] = true
			return account.Reserve(int64(nameBytes + len(b)))
		})
		if err == nil && len(pods) > maxSelected {
			err = query.Errorf(query.Invalid, "more than %d pods match: select fewer, or a namespace or a shorter period", maxSelected)
		}
		return slices.ContainsFunc(covered.Unwatched, func(u coverage.Absence) bool { return u.To >= q.To }), err
	})
	return pods, covered, err
}
