package growth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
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

// Growth implements [apiv1.Trends].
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
	r := s.newReader(q.At, q.Timeout)
	of = of.With(ofPods(q.Pods)...)
	starts := r.values(ctx, fmt.Sprintf("max %s (%s)", byContainer, of.Selector("container_start_time_seconds")))
	earliest := float64(q.At.Unix())
	for _, start := range starts {
		earliest = min(earliest, start)
	}
	usage := r.points(ctx, fmt.Sprintf("max %s (min_over_time(%s))", byContainer, overStep(of, "container_memory_working_set_bytes")), time.Unix(int64(earliest), 0))
	memory := of.With(model.Equal("resource", "memory"))
	limits := r.values(ctx, fmt.Sprintf("max %s (%s or %s)", byContainer,
		memory.Selector("kube_pod_container_resource_limits"), memory.Selector("kube_pod_init_container_resource_limits")))

	var all []growth.Container
	for l, start := range starts {
		pod := podOf(l)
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
	covered, err := r.finish()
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

// Leaks returns the containers with a limit whose memory grows steadily now. An empty namespace selects all. limitOf
// returns a container's memory limit in bytes, or 0, which it must be for the pods that are not selected or that the caller
// may not see. needs reports whether a node may have a selected pod. lacks describes what is missing without naming a node, or is empty.
//
// Nodes return only the containers whose anonymous memory has risen in the last hour. The kernel reclaims a growing
// cache of files instead of killing the container.
func (s *Source) Leaks(ctx context.Context, namespace string, limitOf func(pod problems.Name, container string) float64, needs func(node string) bool, timeout time.Duration) (
	all []growth.Container, lacks string, err error,
) {
	r := s.newReader(time.Now(), timeout)
	risen, err := s.findRising(ctx, r, namespace)
	if err != nil {
		return nil, "", err
	}
	suspects := fastestFirst(risen.rates, limitOf)
	var pods []workload.PodName
	var nodes []string // The namespaces of the pods may be on all nodes.
	for _, c := range suspects {
		nodes = append(nodes, c.node)
		if slices.Contains(pods, c.pod) {
			continue
		}
		if len(pods) == apiv1.MaxTrendPods {
			lacks = fmt.Sprintf("only the %d pods that grow fastest for their limits were checked", len(pods))
			break
		}
		pods = append(pods, c.pod)
	}
	all, covered, err := s.growthOf(ctx, containers.With(model.AnyOf(model.NodeLabel, nodes...)), apiv1.TrendRequest{Pods: pods, At: r.at, Timeout: time.Until(r.deadline)})
	if slices.ContainsFunc(risen.lacking, needs) || !covered.Whole() {
		lacks = "the history of the memory of some pods is incomplete"
	}
	all = slices.DeleteFunc(all, func(c growth.Container) bool {
		pod := workload.PodName{Namespace: c.Namespace, Name: c.Pod}
		i := slices.IndexFunc(suspects, func(s suspect) bool { return s.pod == pod && s.container == c.Name })
		return i < 0 || suspects[i].perHour < c.PerHour/2
	})
	return all, lacks, err
}

// A suspect is a container whose anonymous memory has risen. Amounts are in bytes.
type suspect struct {
	pod             workload.PodName
	node, container string
	perHour, limit  float64
}

// fastestFirst returns the containers that would gain a tenth of their limits in a day. rates are in bytes per second.
func fastestFirst(rates map[labels.Labels]float64, limitOf func(problems.Name, string) float64) (all []suspect) {
	for l, rate := range rates {
		s := suspect{pod: podOf(l), node: l.Get(model.NodeLabel), container: l.Get(model.ContainerLabel), perHour: 3600 * rate}
		s.limit = limitOf(problems.Name(s.pod), s.container)
		if s.limit > 0 && 24*s.perHour >= s.limit/10 {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b suspect) int {
		return cmp.Or(cmp.Compare(b.perHour/b.limit, a.perHour/a.limit), cmp.Compare(a.pod.Name, b.pod.Name))
	})
	return all
}
