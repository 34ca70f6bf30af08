package problem

import (
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// throttlingQuery returns the throttled share of the periods of each container for which that is a problem.
func throttlingQuery() string {
	increase := func(metric string) string {
		return fmt.Sprintf(`sum by (namespace, pod, container, node) (increase(%s{container!=""}[%ds]))`, metric, problems.ThrottlingWindow)
	}
	return fmt.Sprintf("(%s >= %d) / %s > %g", increase("container_cpu_cfs_throttled_periods_total"), problems.FewThrottled,
		increase("container_cpu_cfs_periods_total"), problems.ThrottledShare)
}

// readThrottling takes the throttled containers from the result of [throttlingQuery].
func (r *run) readThrottling(result promql.BatchResult) {
	if result.Err != nil {
		r.skip("the search for throttled containers failed or timed out", problems.Throttled)
		return
	}
	for l, share := range r.selected(result) {
		pod := problems.Name{Namespace: l.Get(model.NamespaceLabel), Name: l.Get(model.PodLabel)}
		r.facts.Throttled = append(r.facts.Throttled, problems.ThrottledContainer{Pod: pod, Container: l.Get(model.ContainerLabel), Share: share})
	}
	covered := &result.Result.Coverage
	lacking := r.countNeeded(problems.LackingNodes(covered))
	if lacking == 0 {
		return
	}
	total := covered.Expected
	if !r.selectsAll() {
		total = len(r.nodesOfPods())
	}
	nodes := fmt.Sprintf("%d of %s", lacking, obs.Count(max(lacking, total), "node"))
	if i := slices.IndexFunc(covered.Uncollected, func(a coverage.Absence) bool { return r.needs(a.Node) }); i >= 0 {
		absence := covered.Uncollected[i]
		r.unchecked = append(r.unchecked, problems.Unchecked{
			Types: []problems.Type{problems.Throttled},
			Why:   "the metrics of cAdvisor are missing for " + nodes + ": " + absence.Why,
			Off:   lacking >= total && absence.Off,
		})
		return
	}
	r.skip("the metrics of cAdvisor on "+nodes+" could not be read in full", problems.Throttled)
}
