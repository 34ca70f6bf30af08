package promql

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Lack is a metric that a query needs and that has no series, with the reason.
type Lack struct{ Name, Why string }

// Unavailable returns the metrics of an expression that Rollcall has, but that cannot have series: they
// are selected for a job that Rollcall lacks, or their kind is not watched. It sends no request. See
// [MissingMetrics] for unknown metrics and invalid expressions.
func (e *Evaluator) Unavailable(ctx context.Context, text string) (lacks []Lack) {
	expr, err := e.parser.ParseExpr(text)
	if err != nil {
		return nil
	}
	eachSelector(expr, func(v *parser.VectorSelector) {
		only := func(names ...string) []*labels.Matcher {
			return slices.DeleteFunc(slices.Clone(v.LabelMatchers), func(m *labels.Matcher) bool { return !slices.Contains(names, m.Name) })
		}
		target := only(nameLabel, "job", "metrics_path")
		var why string
		name := (&parser.VectorSelector{Name: v.Name, LabelMatchers: only(nameLabel)}).String()
		if m := e.newSelector(ctx, target); m.families() > 0 {
			why = e.whyUnwatched(m)
		} else if e.newSelector(ctx, only(nameLabel)).families() > 0 {
			name, why = (&parser.VectorSelector{Name: v.Name, LabelMatchers: target}).String(), "Rollcall does not collect this job"
		}
		if lack := (Lack{name, why}); why != "" && ctx.Err() == nil && !slices.Contains(lacks, lack) {
			lacks = append(lacks, lack)
		}
	})
	return lacks
}

// whyUnwatched returns why none of a selector's metrics is available, or "" if one is.
func (e *Evaluator) whyUnwatched(m Selector) string {
	if e.watched(m).families() > 0 {
		return ""
	}
	kind := state.KindPod // Rules need only pods.
	if len(m.states) > 0 {
		kind = m.states[0].Kind
	}
	if err := e.fleet.Unrecorded(kind); err != nil {
		return err.Error()
	}
	return ""
}
