package recording

import (
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// spanSamples is the number of evaluations in a span. A query computes up to that many at each end of its window.
const spanSamples = 60

// Spans are consecutive groups of a rule's evaluations. Each step is the first evaluation of one. They stay the same while
// a window moves.
type Spans struct{ seriesset.Steps }

// SpansOf returns the whole spans among some evaluations from one time through another, if there are any. They never have
// the last evaluation.
func SpansOf(at seriesset.Steps, fromMillis, toMillis int64) (_ Spans, ok bool) {
	from := max(fromMillis, at.Start)
	to := min(toMillis, at.End-at.Every)
	if at.Every == 0 || from < 0 {
		return Spans{}, false
	}
	length := spanSamples * at.Every
	first := (from+length-1)/length*length + at.Start%at.Every
	count := (to + at.Every - first) / length
	return Spans{seriesset.Steps{Start: first, End: first + (count-1)*length, Every: length}}, count > 0
}

// Piece returns at most n spans, from the one with the index first on.
func (s Spans) Piece(first, n int) Spans {
	s.End = min(s.End, s.At(first+n-1))
	s.Start = s.At(first)
	return s
}

// Evaluations returns those of all spans.
func (s Spans) Evaluations() seriesset.Steps {
	every := s.Every / spanSamples
	return seriesset.Steps{Start: s.Start, End: s.End + s.Every - every, Every: every}
}

// Subtotals has two elements for each series: the sum and the count of its values in each span. Their metric names tell
// them apart. A span without values is absent; see [eval.IsAbsent].
type Subtotals map[labels.Labels][]float64

const sumName, countName = "sum", "count"

func renamed(l labels.Labels, name string) labels.Labels {
	return labels.NewBuilder(l).Set(model.NameLabel, name).Labels()
}

// Subtotals adds up the values of a rule's series, which must lie in the spans.
func (s Spans) Subtotals(series map[labels.Labels][]promql.FPoint) Subtotals {
	all := Subtotals{}
	for l, values := range series {
		sums := eval.NoValues(s.Count())
		counts := eval.NoValues(s.Count())
		for _, v := range values {
			i := (v.T - s.Start) / s.Every
			if eval.IsAbsent(counts[i]) {
				sums[i] = 0
				counts[i] = 0
			}
			sums[i] += v.F
			counts[i]++
		}
		all[renamed(l, sumName)] = sums
		all[renamed(l, countName)] = counts
	}
	return all
}

// Expand calls each with values that have the subtotals of a series: in each span its sum, followed by zeros. name is that of the rule.
func (s Spans) Expand(all Subtotals, name string, each func(labels.Labels, []promql.FPoint) error) error {
	evaluations := s.Evaluations()
	var values []promql.FPoint
	for l, counts := range all {
		if l.Get(model.NameLabel) != countName {
			continue
		}
		values = values[:0]
		for i, sum := range all[renamed(l, sumName)] {
			if eval.IsAbsent(counts[i]) {
				continue
			}
			values = append(values, promql.FPoint{T: s.At(i), F: sum})
			for n := 1; n < int(counts[i]); n++ {
				values = append(values, promql.FPoint{T: evaluations.At(i*spanSamples + n)})
			}
		}
		if err := each(renamed(l, name), values); err != nil {
			return err
		}
	}
	return nil
}

// ReadsOnlyScrapedPast reports whether the value of an expression depends only on scraped samples up to its time. It then
// settles with them. back is the age of the oldest, without the lookback.
func (s *Set) ReadsOnlyScrapedPast(expr parser.Expr) (back time.Duration, ok bool) {
	ok = true
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		switch n := n.(type) {
		case *parser.VectorSelector:
			isMoved := n.Timestamp != nil || n.StartOrEnd != 0 || n.OriginalOffset != 0 || n.OriginalOffsetExpr != nil
			mayBeRecorded := len(s.named(n.LabelMatchers)) > 0 || len(s.Unloaded(n.LabelMatchers, func(string) bool { return true })) > 0
			ok = ok && !isMoved && !matchesOwnMetric(n.LabelMatchers) && !mayBeRecorded
		case *parser.MatrixSelector:
			back = max(back, n.Range)
			ok = ok && n.RangeExpr == nil
		case *parser.SubqueryExpr:
			ok = false
		}
		return nil
	})
	return back, ok
}
