// Package growth serves /api/v1/growth: the containers whose memory grows steadily. It also finds the leaks for
// /api/v1/problem. Package pkg/report/growth decides whether some points grow, and estimates when they reach a limit.
//
//	growth.go   containers
//	leaks.go    the growing containers that may be problems of the type memory_leak
//	rising.go   the periodic search for the candidates
package growth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

const (
	// startUp is the time after a container's start that does not count, in seconds.
	startUp = 180
	// leastShare and leastBytes are the smallest rise of memory that counts: a share of the usage, and an amount.
	leastShare, leastBytes = 0.05, 8 << 20
	// leastRate is the slowest growth that is checked for a leak, in bytes per second. It is about 20 MiB a day.
	leastRate = 250

	byContainer = "by (namespace, pod, container)"
)

// containers excludes the series of whole pods.
var containers = model.Matchers{model.Present(model.ContainerLabel)}

// A Source implements [apiv1.GrowthSource]. It is safe for concurrent use.
type Source struct {
	// Policy decides whether a request is refused. Evaluator must apply the same policy.
	Policy    query.Policy
	Evaluator trend.Evaluator
	Search    *LeakSearch
}

// Growth implements [apiv1.GrowthSource].
func (s *Source) Growth(ctx context.Context, q apiv1.TrendRequest) ([]growth.Container, coverage.Coverage, error) {
	return s.growthOf(ctx, containers, q)
}

// growthOf is like [Source.Growth] for the containers of a selector.
func (s *Source) growthOf(ctx context.Context, of model.Matchers, q apiv1.TrendRequest) ([]growth.Container, coverage.Coverage, error) {
	if len(q.Pods) == 0 {
		return nil, coverage.Coverage{}, nil
	}
	grant, err := s.Policy.Scope(ctx).Samples(ctx, query.Subject{Pods: true, Namespace: commonNamespace(q.Pods)})
	if err = cmp.Or(err, grant.Refusal); err != nil {
		return nil, coverage.Coverage{}, err
	}
	r := trend.NewReader(s.Evaluator, q.At, q.Timeout)
	of = of.With(trend.OfPods(q.Pods)...)
	starts := r.Values(ctx, fmt.Sprintf("max %s (%s)", byContainer, of.Selector("container_start_time_seconds")))
	earliest := float64(q.At.Unix())
	for _, start := range starts {
		earliest = min(earliest, start)
	}
	usage := r.Points(ctx, fmt.Sprintf("max %s (min_over_time(%s))", byContainer, trend.OverStep(of, "container_memory_working_set_bytes")), time.Unix(int64(earliest), 0))
	memory := of.With(model.Equal("resource", "memory"))
	limits := r.Values(ctx, fmt.Sprintf("max %s (%s or %s)", byContainer,
		memory.Selector("kube_pod_container_resource_limits"), memory.Selector("kube_pod_init_container_resource_limits")))

	var all []growth.Container
	for l, start := range starts {
		pod := trend.PodOf(l)
		points := slices.DeleteFunc(usage[l], func(p growth.Point) bool { return p.Time-growth.Step < int64(start)+startUp })
		if len(points) == 0 || !slices.Contains(q.Pods, pod) {
			continue
		}
		if g := growth.Find(points, max(leastBytes, leastShare*points[len(points)-1].Value), limits[l]); g != nil {
			all = append(all, growth.Container{Namespace: pod.Namespace, Pod: pod.Name, Name: l.Get(model.ContainerLabel), Limit: uint64(limits[l]), Growth: *g})
		}
	}
	slices.SortFunc(all, func(a, b growth.Container) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod), cmp.Compare(a.Name, b.Name))
	})
	covered, err := r.Finish()
	grant.Redact(&covered)
	return all, covered, err
}

// commonNamespace returns the namespace of some pods, or "" if they have several.
func commonNamespace(pods []workload.PodName) string {
	if slices.ContainsFunc(pods, func(pod workload.PodName) bool { return pod.Namespace != pods[0].Namespace }) {
		return ""
	}
	return pods[0].Namespace
}
