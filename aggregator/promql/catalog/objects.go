package catalog

import (
	"context"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// Inferred lists the families that follow from the current samples if their kind is not watched. Each
// function returns the value and the labels, except namespace and pod. Callers must not modify it.
var Inferred = map[string]func(*query.Series) (float64, []string){
	"kube_node_info":            func(s *query.Series) (float64, []string) { return 1, []string{"node", s.Node} },
	"kube_pod_info":             func(s *query.Series) (float64, []string) { return 1, []string{"node", s.Node} },
	"kube_pod_start_time":       func(s *query.Series) (float64, []string) { return float64(StartOf(s)), nil },
	"kube_pod_status_phase":     func(*query.Series) (float64, []string) { return 1, []string{"phase", "Running"} },
	"kube_pod_status_scheduled": func(*query.Series) (float64, []string) { return 1, []string{"condition", "true"} },
}

// MatchingHardware returns the families about hardware that can have matching series.
func MatchingHardware(ms model.Matchers) []*hardware.Family {
	return slices.DeleteFunc(slices.Clone(hardware.Families()), func(f *hardware.Family) bool { return !canMatch(ms, f.Name, f.Job, f.Labels) })
}

// StartOf returns when the entity of a series started, in Unix seconds.
func StartOf(s *query.Series) int64 {
	points := s.Points()
	return points[len(points)-1].Start()
}

// MatchingStates returns the families of the change logs that can have matching series. The result is
// incomplete if ctx has ended.
func MatchingStates(ctx context.Context, ms model.Matchers) (found []*kubemetrics.Family) {
	for _, f := range kubemetrics.Families() {
		if ctx.Err() == nil && canMatch(ms, f.Name, f.Job, f.Labels) {
			found = append(found, f)
		}
	}
	return found
}

// canMatch reports whether a family with these labels can have matching series.
func canMatch(ms model.Matchers, name, job string, names []string) bool {
	return ms.Match(model.NameLabel, name) && ms.Match("job", job) && !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		has := m.Name == model.NameLabel || m.Name == "job" || slices.Contains(names, m.Name) ||
			strings.HasPrefix(m.Name, "label_") && slices.Contains(names, kubemetrics.ObjectLabels)
		return !has && !m.Matches("")
	})
}
