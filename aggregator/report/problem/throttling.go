package problem

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// throttlingQuery returns the throttled share of the periods of each container for which that is a problem.
func throttlingQuery() search.Query {
	increase := func(metric string) string {
		return fmt.Sprintf(`sum by (namespace, pod, container, node) (increase(%s{container!=""}[%ds]))`, metric, problems.ThrottlingWindow)
	}
	text := fmt.Sprintf("(%s >= %d) / %s > %g", increase("container_cpu_cfs_throttled_periods_total"), problems.FewThrottled,
		increase("container_cpu_cfs_periods_total"), problems.ThrottledShare)
	return search.Query{Text: text, Window: problems.ThrottlingWindow * time.Second}
}

type containerOnNode struct {
	pod             problems.Name
	container, node string
}

// A throttlingReport has the throttled containers, with the share of their periods.
type throttlingReport struct {
	found search.Findings[containerOnNode, float64]
	gaps  search.Gaps
	nodes int
}

// next returns the report for a result of [throttlingQuery].
func (last throttlingReport) next(result search.Result) throttlingReport {
	next := throttlingReport{found: search.Findings[containerOnNode, float64]{}, gaps: result.Gaps, nodes: result.Nodes}
	for _, sample := range result.Series {
		l := sample.Metric
		pod := problems.Name{Namespace: l.Get(model.NamespaceLabel), Name: l.Get(model.PodLabel)}
		next.found.Add(containerOnNode{pod, l.Get(model.ContainerLabel), l.Get(model.NodeLabel)}, sample.F)
	}
	next.found.Hold(last.found, func(c containerOnNode) search.Outcome { return next.gaps.Outcome(c.node) })
	return next
}

// readThrottling reads the throttled containers that the caller may see.
func (r *run) readThrottling(report throttlingReport) {
	for c, share := range report.found {
		if r.concerns(c.pod.Namespace) {
			r.facts.Throttled = append(r.facts.Throttled, problems.ThrottledContainer{Pod: c.pod, Container: c.container, Share: share.Value, Held: share.Held})
		}
	}
	r.skipGaps(problems.Throttled, "the metrics of cAdvisor", report.gaps, report.nodes)
}
