package workload

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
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

// SelectPods implements [apiv1.States].
func (s *Source) SelectPods(ctx context.Context, q apiv1.PodRequest) (pods map[workload.PodName]bool, covered coverage.Coverage, err error) {
	f := scheduled(podFilter(q))
	op := &workload.Selection{Period: f.Period, Workload: q.Workload}
	if op.Labels, err = parseSelector(q.Labels); err != nil {
		return nil, covered, err
	}
	if err := s.check(ctx, q.Namespace); err != nil {
		return nil, covered, err
	}
	err = s.run(ctx, f, q.Timeout, func(ctx context.Context, f state.Filter, timeout time.Duration, account *budget.Account) (_ bool, err error) {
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

// podFilter selects the logs and the pods of a request.
func podFilter(q apiv1.PodRequest) state.Filter {
	f := filter(q.Namespace, q.From, q.To)
	f.Name = q.Pod
	if q.Node != "" {
		f.Where = f.Where.And(model.NodeLabel, []string{q.Node})
	}
	return f
}

// parseSelector parses a label selector as the API server does.
func parseSelector(text string) (all []workload.Requirement, _ error) {
	parsed, err := labels.ParseToRequirements(text)
	if err != nil {
		return nil, &query.Error{Code: query.Invalid, Parameter: "labelSelector", Message: `parameter "labelSelector": ` + err.Error()}
	}
	for _, r := range parsed {
		operator := workload.Operator(r.Operator())
		switch r.Operator() {
		case selection.Equals, selection.DoubleEquals:
			operator = workload.In
		case selection.NotEquals:
			operator = workload.NotIn
		}
		all = append(all, workload.Requirement{Label: r.Key(), Operator: operator, Values: r.ValuesUnsorted()})
	}
	return all, nil
}
