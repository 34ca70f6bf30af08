package promql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// rulesOf returns the rules that can have matching series. The result is incomplete if ctx has
// ended.
func rulesOf(ctx context.Context, ms []*labels.Matcher) []*rule {
	var found []*rule
	for i := range rules {
		r := &rules[i]
		if ctx.Err() == nil && matches(ms, nameLabel, r.name) && !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
			return m.Name != nameLabel && !slices.Contains(r.entity, m.Name) && !m.Matches(r.constant[m.Name])
		}) {
			found = append(found, r)
		}
	}
	return found
}

// onlyRules returns the rules that match, or nil if any other metric does.
func (e *Evaluator) onlyRules(ctx context.Context, ms []*labels.Matcher) []*rule {
	if len(rulesOf(ctx, ms)) == 0 {
		return nil
	}
	if m := e.newSelector(ctx, ms); len(m.rules) > 0 && len(m.rules) == m.families() {
		return m.rules
	}
	return nil
}

// definition returns the expression of a rule, limited to the entities that match.
func (e *Evaluator) definition(r *rule, ms []*labels.Matcher) parser.Expr {
	expr, err := e.parser.ParseExpr(r.expr)
	if err != nil {
		panic(err) // A test parses all rules.
	}
	for _, m := range ms {
		if !slices.Contains(r.entity, m.Name) {
			continue
		}
		passed := *m // The copy shares a compiled regular expression.
		passed.Name = sourceLabel(m.Name)
		eachSelector(expr, func(v *parser.VectorSelector) { v.LabelMatchers = append(v.LabelMatchers, &passed) })
	}
	return expr
}

func eachSelector(expr parser.Expr, do func(*parser.VectorSelector)) {
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		if v, ok := n.(*parser.VectorSelector); ok {
			do(v)
		}
		return nil
	})
}

// fetchRule evaluates a rule, and adds its matching series to the set.
func (q *querier) fetchRule(ctx context.Context, r *rule, ms []*labels.Matcher, hints *storage.SelectHints, set *seriesSet) error {
	expr, at := q.definition(r, ms), q.stepsOf(hints)
	if hints.Range > 0 {
		start, err := q.firstInput(ctx, expr, at, aggregate.MaxSteps, set)
		if err != nil {
			return err
		}
		at.start = start / at.every * at.every
	}
	return q.evaluateRule(ctx, expr, at, set, func(s promql.Series) error { return addComputed(set, r.labelsOf(s.Metric), s.Floats, at) })
}

// evaluateRule calls each with the series of an expression. They are valid until it returns. The set
// gets the warnings.
func (q *querier) evaluateRule(ctx context.Context, expr parser.Expr, at steps, set *seriesSet, each func(promql.Series) error) error {
	switch {
	case at.end < at.start:
		return nil
	case at.every > 0 && (at.end-at.start)/at.every > int64(q.cfg.MaxSamples):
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
	return q.reportMissing(&result.Coverage, set)
}

// addComputed adds a series with the values of a query to the set.
func addComputed(set *seriesSet, l labels.Labels, values []promql.FPoint, at steps) error {
	points := recordedPoints(values, at)
	if err := set.take(int64(cap(points)) * pointBytes); err != nil {
		return err
	}
	return set.add(sampled(l, points))
}

// evaluateAt runs a query within the session. The caller must release its evaluation.
func (q *querier) evaluateAt(ctx context.Context, text string, at steps) (*Result, error) {
	return q.session.evaluate(ctx, text, time.UnixMilli(at.start), time.UnixMilli(at.end), time.Duration(at.every)*time.Millisecond)
}

// firstInput returns a time before which a rule's expression has no result, because one of its
// selectors has no series. The time is at least at.start. It narrows only ranges of more than most
// steps: remote read may start in 1970, and the engine takes memory for every step.
func (q *querier) firstInput(ctx context.Context, expr parser.Expr, at steps, most int64, set *seriesSet) (int64, error) {
	const windows = 100 // per query
	var inputs []*parser.VectorSelector
	eachSelector(expr, func(v *parser.VectorSelector) {
		if m := q.newSelector(ctx, v.LabelMatchers); len(m.samples)+len(m.collected) > 0 { // Samples begin later than objects.
			inputs = slices.Insert(inputs, 0, v)
		} else {
			inputs = append(inputs, v)
		}
	})
	for len(inputs) > 0 && (at.end-at.start)/at.every > most {
		window := ((at.end-at.start)/windows/at.every + 1) * at.every
		text := fmt.Sprintf("group(present_over_time(%s[%dms]))", inputs[0], window)
		result, err := q.evaluateAt(ctx, text, steps{at.end - (windows-1)*window, at.end, window})
		if err != nil {
			return 0, err
		}
		first := at.end
		if matrix, _ := result.Value.(promql.Matrix); len(matrix) > 0 {
			first = matrix[0].Floats[0].T - window
		}
		result.evaluation.release()
		if err := q.reportMissing(&result.Coverage, set); err != nil {
			return 0, err
		}
		if first <= at.start+window {
			inputs = inputs[1:]
		}
		at.start = max(at.start, first)
	}
	return at.start, nil
}

// stepsOf returns the times at which a rule is evaluated for a selector. A range selector gets a
// sample in each slot. An instant selector gets one exactly at each of its own steps, the last of
// which is hints.End, so that its value is the same with and without [planner.inline].
func (q *querier) stepsOf(hints *storage.SelectHints) steps {
	if hints.Range > 0 {
		slot := q.cfg.Resolution.Milliseconds()
		end := min(hints.End, time.Now().UnixMilli())
		return steps{(min(max(0, hints.Start), end+1) + slot - 1) / slot * slot, end, slot}
	}
	span := hints.End - q.firstStep(hints)
	if hints.Step == 0 || span < hints.Step {
		return steps{hints.End, hints.End, 0}
	}
	return steps{hints.End - span/hints.Step*hints.Step, hints.End, hints.Step}
}

// firstStep returns the earliest time at which the engine may evaluate an instant selector.
func (q *querier) firstStep(hints *storage.SelectHints) int64 {
	return hints.Start + q.session.opts.Lookback.Milliseconds() - 1
}

// lastStep returns the last time at which the engine reads an instant selector with a step. The
// steps of a subquery are the multiples of its step, and do not depend on the query's start.
func (q *querier) lastStep(v *parser.VectorSelector, inSubquery bool, hints *storage.SelectHints) int64 {
	step := q.firstStep(hints)
	if inSubquery && v.Timestamp == nil {
		step = -v.OriginalOffset.Milliseconds()
	}
	return hints.End - ((hints.End-step)%hints.Step+hints.Step)%hints.Step
}

// recordedPoints returns the points that Prometheus would record for a series of a rule's result:
// its values, and a stale marker at each step where it ends.
func recordedPoints(values []promql.FPoint, at steps) []aggregate.Point {
	points := make([]aggregate.Point, 0, len(values)+1)
	for i, p := range values {
		points = append(points, aggregate.Point{T: p.T, V: p.F})
		if next := p.T + at.every; at.every > 0 && next <= at.end && (i == len(values)-1 || values[i+1].T > next) {
			points = append(points, aggregate.Point{T: next, V: eval.Absent()})
		}
	}
	return points
}

// inline replaces the operand of an aggregation by its definition, if it selects the series of one
// rule and the result stays the same. The nodes can then compute the whole aggregation.
func (p *planner) inline(a *parser.AggregateExpr) {
	v, ok := unwrap(a.Expr).(*parser.VectorSelector)
	if !ok || a.Param != nil || v.Anchored || v.Smoothed || slices.Contains(a.Grouping, nameLabel) {
		return
	}
	found := p.onlyRules(p.ctx, v.LabelMatchers)
	if len(found) != 1 {
		return
	}
	r := found[0]
	// The definition may have labels that the rule's series lack.
	grouping := slices.DeleteFunc(slices.Clone(a.Grouping), func(name string) bool { return !slices.Contains(r.labelNames(), name) })
	added := func(name string) bool { return r.constant[name] != "" || sourceLabel(name) != name }
	if !r.unchanged && (a.Without || slices.ContainsFunc(grouping, added)) {
		return
	}
	a.Grouping, a.Expr = grouping, p.definition(r, v.LabelMatchers)
	eachSelector(a.Expr, func(s *parser.VectorSelector) {
		s.OriginalOffset, s.OriginalOffsetExpr, s.Timestamp, s.StartOrEnd = v.OriginalOffset, v.OriginalOffsetExpr, v.Timestamp, v.StartOrEnd
	})
}
