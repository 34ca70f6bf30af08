// Package throttling finds the containers that their CPU limits have slowed down, for recommendations.
//
// Nodes return only the containers with many throttled periods. Only the nodes of those are then
// queried for all their periods, so a fleet without throttling returns no series.
package throttling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

const (
	// maxCandidates limits the containers that nodes may return, which take about 400 bytes each.
	maxCandidates = 20_000
	// maxContainers limits the result.
	maxContainers = 2000
	// maxWindow exceeds any retention, in seconds, and fits into a Duration.
	maxWindow = 1 << 30
)

// A Fleet queries labelled series. *fleet.Scoped implements it.
type Fleet interface {
	Series(ctx context.Context, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error)
}

// A Reader reads cAdvisor's counters of scheduler periods. It is safe for concurrent use.
type Reader struct{ Fleet Fleet }

// Read returns the containers that had at least [problems.FewThrottled] throttled periods in p. An
// empty namespace selects all. lacks describes what is missing without naming a node, or is empty.
func (r Reader) Read(ctx context.Context, namespace string, p period.Period, timeout time.Duration) (all []problems.Throttling, lacks string, err error) {
	deadline := time.Now().Add(timeout)
	p.To = min(p.To, time.Now().Unix())
	if p.Empty() {
		return nil, "", nil
	}
	op := increase("container_cpu_cfs_throttled_periods_total", namespace, p)
	op.Compare = aggregate.Comparison{Op: ">=", Number: problems.FewThrottled}
	found, lacks, err := r.run(ctx, op, timeout/2)
	if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok {
		return nil, "", query.Errorf(query.Invalid, "more than %d containers were throttled; query one namespace", maxCandidates)
	}
	if err != nil {
		return nil, "", err
	}
	if len(found) > maxContainers {
		slices.SortFunc(found, func(a, b eval.Group) int { return cmp.Compare(b.Values[0], a.Values[0]) })
		found, lacks = found[:maxContainers], fmt.Sprintf("only the worst %d of %d throttled containers were read", maxContainers, len(found))
	}
	if len(found) == 0 {
		return nil, lacks, nil
	}
	op = increase("container_cpu_cfs_periods_total", namespace, p)
	op.Matchers = append(op.Matchers, oneOf("node", found), oneOf("pod", found))
	totals, missing, err := r.run(ctx, op, time.Until(deadline))
	if err != nil {
		return nil, "", err
	}
	return pair(found, totals), cmp.Or(lacks, missing), nil
}

// increase returns the operation for the increase of a counter in each container.
func increase(metric, namespace string, p period.Period) eval.Operation {
	op := eval.Operation{
		Kind: eval.Aggregate, Start: p.To * 1000, End: p.To * 1000, Window: time.Duration(min(p.To-p.From, maxWindow)) * time.Second,
		Function: "increase", Operator: aggregate.Sum, Grouping: []string{"node", "namespace", "pod", "container"},
		Matchers: model.Matchers{labels.MustNewMatcher(labels.MatchEqual, "__name__", metric), labels.MustNewMatcher(labels.MatchNotEqual, "container", "")},
	}
	if namespace != "" {
		op.Matchers = append(op.Matchers, labels.MustNewMatcher(labels.MatchEqual, "namespace", namespace))
	}
	return op
}

// oneOf returns a matcher for the values that a label has in some groups.
func oneOf(label string, groups []eval.Group) *labels.Matcher {
	values := make([]string, len(groups))
	for i, g := range groups {
		values[i] = g.Labels.Get(label)
	}
	slices.Sort(values)
	return model.OneOf(label, slices.Compact(values))
}

func (r Reader) run(ctx context.Context, op eval.Operation, timeout time.Duration) (groups []eval.Group, lacks string, err error) {
	m := eval.NewMerger(op, maxCandidates)
	outcomes, err := r.Fleet.Series(ctx, []*eval.Merger{m}, timeout)
	if err != nil {
		return nil, "", err
	}
	return m.Groups(), describe(&outcomes[0].Coverage), nil
}

// pair joins the throttled periods of containers with all their periods.
func pair(throttled, totals []eval.Group) (all []problems.Throttling) {
	for _, g := range throttled {
		i, ok := slices.BinarySearchFunc(totals, g.Labels, func(total eval.Group, l labels.Labels) int { return labels.Compare(total.Labels, l) })
		if ok {
			all = append(all, problems.Throttling{
				Pod:       problems.Name{Namespace: g.Labels.Get("namespace"), Name: g.Labels.Get("pod")},
				Container: g.Labels.Get("container"), Throttled: g.Values[0], Periods: totals[i].Values[0],
			})
		}
	}
	return all
}

// describe returns what a coverage lacks, with the first reason why cAdvisor was not read.
func describe(c *coverage.Coverage) string {
	switch {
	case len(c.Uncollected) > 0:
		return fmt.Sprintf("the metrics of cAdvisor are missing for %d of %s: %s", c.Incomplete(), obs.Count(c.Expected, "node"), c.Uncollected[0].Why)
	case c.Incomplete() > 0:
		return fmt.Sprintf("the metrics of cAdvisor on %d of %s could not be read in full", c.Incomplete(), obs.Count(c.Expected, "node"))
	}
	return ""
}
