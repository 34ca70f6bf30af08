package growth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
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
	all []problems.Leak, lacks string,
) {
	r := trend.NewReader(s.Evaluator, time.Now(), timeout)
	risen := s.findRising(ctx, r, namespace)
	suspects, omitsSome := firstPods(fastestFirst(risen.rates, limitOf))
	found, gaps := s.confirm(ctx, r, suspects)
	gaps = append(gaps, risen.gaps...)
	switch {
	case gaps.HasFailed():
		lacks = "the search for growing memory failed or timed out, and is repeated within 5 minutes"
	case slices.ContainsFunc(gaps, func(g search.Gap) bool { return needs(g.Node) }):
		lacks = "the history of the memory of some pods is incomplete"
	case omitsSome:
		lacks = fmt.Sprintf("only the %d pods that grow fastest for their limits were checked", apiv1.MaxTrendPods)
	}

	isSelected := func(c container) bool { return limitOf(problems.Name(c.pod), c.name) > 0 }
	s.Search.hold(found, func(c container) search.Outcome {
		if omitsSome || !isSelected(c) {
			return search.Unknown
		}
		return gaps.Outcome(c.node)
	})
	for c, leak := range found {
		if isSelected(c) {
			all = append(all, problems.Leak{Container: leak.Value, Held: leak.Held})
		}
	}
	return all, lacks
}

// confirm returns the suspects whose memory grows steadily.
func (s *Source) confirm(ctx context.Context, r *trend.Reader, suspects []suspect) (leaks, search.Gaps) {
	var pods []workload.PodName
	var nodes []string // The namespaces of the pods may be on all nodes.
	for _, c := range suspects {
		nodes = append(nodes, c.node)
		if !slices.Contains(pods, c.pod) {
			pods = append(pods, c.pod)
		}
	}
	request := apiv1.TrendRequest{Pods: pods, At: r.At, Timeout: time.Until(r.Deadline)}
	growing, covered, err := s.growthOf(ctx, containers.With(model.AnyOf(model.NodeLabel, nodes...)), request)
	found := leaks{}
	for _, c := range growing {
		pod := workload.PodName{Namespace: c.Namespace, Name: c.Pod}
		i := slices.IndexFunc(suspects, func(s suspect) bool { return s.pod == pod && s.name == c.Name })
		if i >= 0 && suspects[i].perHour >= c.PerHour/2 {
			found.Add(suspects[i].container, c)
		}
	}
	return found, s.Search.gapsOf(&covered, err)
}

type container struct {
	pod        workload.PodName
	node, name string
}

// A suspect is a container whose anonymous memory has risen. Amounts are in bytes.
type suspect struct {
	container
	perHour, limit float64
}

// firstPods returns the first suspects, of as many pods as one request may have.
func firstPods(all []suspect) (_ []suspect, omitsSome bool) {
	pods := map[workload.PodName]bool{}
	for i, s := range all {
		pods[s.pod] = true
		if len(pods) > apiv1.MaxTrendPods {
			return all[:i], true
		}
	}
	return all, false
}

// fastestFirst returns the containers that would gain a tenth of their limits in a day. rates are in bytes per second.
func fastestFirst(rates map[labels.Labels]float64, limitOf func(problems.Name, string) float64) (all []suspect) {
	for l, rate := range rates {
		s := suspect{container: container{pod: trend.PodOf(l), node: l.Get(model.NodeLabel), name: l.Get(model.ContainerLabel)}, perHour: 3600 * rate}
		s.limit = limitOf(problems.Name(s.pod), s.name)
		if s.limit > 0 && 24*s.perHour >= s.limit/10 {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b suspect) int {
		return cmp.Or(cmp.Compare(b.perHour/b.limit, a.perHour/a.limit), cmp.Compare(a.pod.Name, b.pod.Name))
	})
	return all
}
