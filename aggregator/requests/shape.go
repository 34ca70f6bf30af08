package requests

import (
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A shape has the values of some labels in a workload's series of one metric. It is empty if there are no series.
type shape map[string]map[string]bool

// shapeOf returns the jobs, statuses and endpoints of a metric.
func (r *reader) shapeOf(ctx context.Context, f feed, s model.Matchers, metric string, p Span) shape {
	by := slices.Concat([]string{targets.JobLabel, model.NamespaceLabel}, f.statusLabels(), f.endpoints)
	found := shape{}
	for _, series := range r.query(ctx, aggregation("group", by, over("present_over_time", s, metric, p.seconds())), p, 1) {
		series.Metric.Range(func(l labels.Label) {
			if found[l.Name] == nil {
				found[l.Name] = map[string]bool{}
			}
			found[l.Name][l.Value] = true
		})
	}
	return found
}

// has reports whether a label has a value that matches a pattern.
func (s shape) has(label, pattern string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s[label])), model.Matching(label, pattern).Matches)
}

// statuses returns those of a convention that the series have.
func (s shape) statuses(c convention) []status {
	return slices.DeleteFunc(slices.Clone(c.statuses), func(st status) bool { return !s.has(st.label, st.known) })
}

// endpoints returns the labels of a convention that name endpoints in the series.
func (s shape) endpoints(c convention) []string {
	return slices.DeleteFunc(slices.Clone(c.endpoints), func(label string) bool {
		namesPorts := label == portLabel && len(s[label]) <= len(s[targets.JobLabel]) && !s.has(label, "/.*")
		return len(s[label]) == 0 || namesPorts
	})
}
