package growth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// Leaks returns the containers with a limit whose memory grows steadily now. An empty namespace selects all. limitOf
// returns a container's memory limit in bytes, or 0, which it must be for the pods that are not selected or that the caller
// may not see. needs reports whether a node may have a selected pod. lacks describes what is missing without naming a node, or is empty.
//
// Nodes return only the containers whose anonymous memory has risen in the last hour. The kernel reclaims a growing
// cache of files instead of killing the container.
func (s *Source) Leaks(ctx context.Context, namespace string, limitOf func(pod problems.Name, container string) float64, needs func(node string) bool, timeout time.Duration) (
	all []growth.Container, lacks string, err error,
) {
	r := trend.NewReader(s.Evaluator, time.Now(), timeout)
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
	all, covered, err := s.growthOf(ctx, containers.With(model.AnyOf(model.NodeLabel, nodes...)), apiv1.TrendRequest{Pods: pods, At: r.At, Timeout: time.Until(r.Deadline)})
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
		s := suspect{pod: trend.PodOf(l), node: l.Get(model.NodeLabel), container: l.Get(model.ContainerLabel), perHour: 3600 * rate}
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
