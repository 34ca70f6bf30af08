package promql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// fetchRule evaluates a rule, and adds its matching series to the set.
func (q *querier) fetchRule(ctx context.Context, r *catalog.Rule, ms model.Matchers, hints *storage.SelectHints, set *seriesset.Set) error {
	expr := q.resolver.Definition(r, ms)
	at := q.stepsOf(hints)
	if hints.Range > 0 {
		start, err := q.firstInput(ctx, expr, at, aggregate.MaxSteps, set)
		if err != nil {
			return err
		}
		at.Start = start / at.Every * at.Every
	}
	return q.evaluateRule(ctx, expr, at, set, func(s promql.Series) error { return set.AddComputed(r.LabelsOf(s.Metric), s.Floats, at) })
}

// evaluateRule calls each with the series of an expression. They are valid until it returns. The set
// gets the warnings.
func (q *querier) evaluateRule(ctx context.Context, expr parser.Expr, at seriesset.Steps, set *seriesset.Set, each func(promql.Series) error) error {
	switch {
	case at.End < at.Start:
		return nil
	case at.Every > 0 && (at.End-at.Start)/at.Every > int64(q.cfg.MaxSamples):
		return &TooManySamplesError{q.cfg.MaxSamples}
	}
	result, err := q.evaluateAt(ctx, expr.String(), at)
	if err != nil {
		return err
	}
	defer result.evaluation.release()
	for _, s := range result.matrix() {
		if err := each(s); err != nil {
			return err
		}
	}
	return q.reportNested(result, set)
}

// evaluateAt runs a query within the session. The caller must release its evaluation.
func (q *querier) evaluateAt(ctx context.Context, text string, at seriesset.Steps) (*Result, error) {
	return q.session.evaluate(ctx, text, time.UnixMilli(at.Start), time.UnixMilli(at.End), time.Duration(at.Every)*time.Millisecond)
}

// firstInput returns a time before which a rule's expression has no result, because one of its
// selectors has no series. The time is at least at.Start. It narrows only ranges of more than maxSteps
// steps: remote read may start in 1970, and the engine takes memory for every step.
func (q *querier) firstInput(ctx context.Context, expr parser.Expr, at seriesset.Steps, maxSteps int64, set *seriesset.Set) (int64, error) {
	const windows = 100 // per query
	var inputs []*parser.VectorSelector
	syntax.EachSelector(expr, func(v *parser.VectorSelector) {
		if m := q.resolver.Resolve(ctx, v.LabelMatchers); len(m.Samples)+len(m.Collected) > 0 || m.Scraped { // Samples begin later than objects.
			inputs = slices.Insert(inputs, 0, v)
		} else {
			inputs = append(inputs, v)
		}
	})
	for len(inputs) > 0 && (at.End-at.Start)/at.Every > maxSteps {
		window := ((at.End-at.Start)/windows/at.Every + 1) * at.Every
		text := fmt.Sprintf("group(present_over_time(%s[%dms]))", inputs[0], window)
		result, err := q.evaluateAt(ctx, text, seriesset.Steps{Start: at.End - (windows-1)*window, End: at.End, Every: window})
		if err != nil {
			return 0, err
		}
		first := at.End
		if matrix, _ := result.Value.(promql.Matrix); len(matrix) > 0 {
			first = matrix[0].Floats[0].T - window
		}
		result.evaluation.release()
		if err := q.reportMissing(&result.Coverage, set); err != nil {
			return 0, err
		}
		if first <= at.Start+window {
			inputs = inputs[1:]
		}
		at.Start = max(at.Start, first)
	}
	return at.Start, nil
}

// stepsOf returns the times at which a rule is evaluated for a selector. A range selector gets a
// sample in each slot. An instant selector gets one exactly at each of its own steps, the last of
// which is hints.End, so that its value is the same whether or not the rule is inlined.
func (q *querier) stepsOf(hints *storage.SelectHints) seriesset.Steps {
	if hints.Range > 0 {
		slot := q.cfg.Resolution.Milliseconds()
		end := min(hints.End, time.Now().UnixMilli())
		return seriesset.Steps{Start: (min(max(0, hints.Start), end+1) + slot - 1) / slot * slot, End: end, Every: slot}
	}
	span := hints.End - q.firstStep(hints)
	if hints.Step == 0 || span < hints.Step {
		return seriesset.Steps{Start: hints.End, End: hints.End}
	}
	return seriesset.Steps{Start: hints.End - span/hints.Step*hints.Step, End: hints.End, Every: hints.Step}
}
