package limits

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
)

func (e *estimator) binary(x *parser.BinaryExpr, at span) size {
	l := e.size(x.LHS, at)
	r := e.size(x.RHS, at)
	m := x.VectorMatching
	if m == nil { // One side is a scalar.
		return apply(at, max(l.series, r.series), max(l.labels, r.labels), l, r)
	}
	many, one, oneSide := l, r, x.RHS
	if m.Card == parser.CardOneToMany {
		many, one, oneSide = r, l, x.LHS
	}
	series := many.series
	labels := max(l.labels, r.labels)
	switch {
	case x.Op == parser.LOR:
		series += one.series
	case len(m.Include) > 0:
		// A series gives another result for each partner whose labels it includes.
		labels = l.labels + r.labels
		if at.steps > 1 {
			series *= min(at.steps, one.series, e.partners(oneSide, m))
		}
	}
	return apply(at, series, labels, l, r)
}

// partners returns how many different sets of included labels the "one" side of a match has
// for the same matching labels. It reads the side's selectors. Labels that the query writes
// are not known there, so it then assumes that the matching labels identify a partner.
func (e *estimator) partners(oneSide parser.Expr, m *parser.VectorMatching) float64 {
	written := func(name string) bool { _, ok := e.written[name]; return ok }
	if m.On && len(m.MatchingLabels) == 0 {
		return math.MaxInt64
	}
	if slices.ContainsFunc(m.MatchingLabels, written) {
		return 1
	}
	matching := slices.Sorted(slices.Values(m.MatchingLabels))
	included := slices.Sorted(slices.Values(m.Include))
	hashMatching := labels.Labels.HashWithoutLabels
	if m.On {
		hashMatching = labels.Labels.HashForLabels
	}
	seen := map[[2]uint64]bool{}
	counts := map[uint64]float64{}
	maxPartners := 1.0
	var buf []byte
	parser.Inspect(oneSide, func(n parser.Node, _ []parser.Node) error {
		if v, ok := n.(*parser.VectorSelector); ok {
			for _, s := range e.sets[v].Series {
				var key [2]uint64
				key[0], buf = hashMatching(s.Labels(), buf, matching...)
				key[1], buf = s.Labels().HashForLabels(buf, included...)
				if !seen[key] {
					seen[key] = true
					counts[key[0]]++
					maxPartners = max(maxPartners, counts[key[0]])
				}
			}
		}
		return e.ctx.Err()
	})
	return maxPartners
}

func (e *estimator) aggregation(x *parser.AggregateExpr, at span) size {
	var parameter size
	if x.Param != nil {
		parameter = e.size(x.Param, at)
	}
	in := e.size(x.Expr, at)
	groups, labels := in.series, in.labels
	if len(x.Grouping) == 0 && !x.Without {
		groups = min(groups, 1)
	}
	switch x.Op {
	case parser.TOPK, parser.BOTTOMK:
		k := in.series
		if literal, ok := syntax.Unwrap(x.Param).(*parser.NumberLiteral); ok && literal.Val >= 0 {
			k = min(k, literal.Val)
		}
		groups = min(in.series, groups*k*at.steps)
	case parser.COUNT_VALUES:
		const numberLength = 32
		groups = min(in.series*at.steps, groups*distinctValues(e.sets[x.Expr]))
		labels += e.write(syntax.StringOf(x.Param), numberLength)
	}
	return apply(at, groups, labels, parameter, in)
}

// distinctValues returns a bound of the number of different values in a set. Nil stands for
// an expression that is not a selector.
func distinctValues(set *seriesset.Set) float64 {
	const maxValues = 10_000 // Counting more would itself take memory.
	if set == nil {
		return math.MaxInt64
	}
	seen := map[uint64]bool{}
	for _, s := range set.Series {
		for v := range s.Values {
			seen[math.Float64bits(v)] = true
			if len(seen) > maxValues {
				return math.MaxInt64
			}
		}
	}
	return float64(len(seen))
}

func (e *estimator) call(x *parser.Call, at span) size {
	var series, labels float64
	args := make([]size, len(x.Args))
	for i, arg := range x.Args {
		a := &args[i]
		*a = e.size(arg, at)
		series = max(series, a.series)
		labels = max(labels, a.labels)
		if arg.Type() != parser.ValueTypeMatrix {
			continue
		}
		if _, ok := arg.(*parser.MatrixSelector); ok { // It is read one window at a time.
			a.held, a.peak = 0, 0
		}
		a.held += a.window * windowBytes
		work := at.steps * a.window
		if x.Func.Name == "quantile_over_time" {
			work *= sortWeight
		}
		e.limit(x, work, "use a larger step or a shorter window")
	}
	switch x.Func.Name {
	case "scalar":
		series, labels = 1, 0
	case "label_join":
		var length float64
		for _, source := range x.Args[3:] {
			length += e.valueLength(syntax.StringOf(source)) + float64(len(syntax.StringOf(x.Args[2])))
		}
		labels += e.write(syntax.StringOf(x.Args[1]), length)
	case "label_replace":
		replacement := syntax.StringOf(x.Args[2])
		source := e.valueLength(syntax.StringOf(x.Args[3]))
		pattern := syntax.StringOf(x.Args[4])
		labels += e.write(syntax.StringOf(x.Args[1]), float64(len(replacement))+float64(strings.Count(replacement, "$"))*source)
		e.limit(x, series*source*float64(len(pattern)+expression.RepeatedIn(pattern))*matchWeight, "select fewer series or use a shorter regular expression")
	}
	return apply(at, max(series, 1), labels, args...)
}

func (e *estimator) valueLength(label string) float64 { return max(e.longestValue, e.written[label]) }

// write records that the query sets a label to a value of at most the given length, and
// returns the bytes that this adds to a series.
func (e *estimator) write(label string, length float64) float64 {
	e.written[label] = max(e.written[label], length)
	return float64(len(label)) + length
}

func (e *estimator) limit(x *parser.Call, work float64, advice string) {
	if work > maxWork && e.err == nil {
		e.err = fmt.Errorf("%s would run too long to be stopped at the timeout: %s", x.Func.Name, advice)
	}
}
