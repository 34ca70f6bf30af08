package limits

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

// The engine's memory, in bytes.
const (
	// The engine allocates a point for each step of a series, but at most presizedSteps at
	// first. It then grows the slice by about a quarter at a time.
	presizedSteps = 5000
	// resultBytes is per series of an intermediate result. operandBytes is per series of an
	// operand, for the vectors and maps that exist while an operator runs.
	resultBytes  = 96
	operandBytes = 384
	// windowBytes is per point of the window of a range function: the iterator's buffer, the
	// window itself, a sorted copy, and room for each to grow.
	windowBytes = 128
)

// The engine checks the deadline once per step or series. maxWork bounds the work between two
// checks, in points read. The weights convert other work to that unit.
const (
	maxWork = 200e6
	// sortWeight is per point that quantile_over_time sorts.
	sortWeight = 20
	// matchWeight is per pair of a character of a label and one of a regular expression.
	matchWeight = 0.2
)

// An estimator computes an upper bound of the engine's memory from the series that the
// selectors have returned. The engine cannot report its allocations, and its own limit counts
// neither labels nor the room that a series has for steps without a value.
//
// Sizes are float64, because products of them can overflow an integer.
type estimator struct {
	ctx        context.Context
	resolution time.Duration
	sets       map[parser.Expr]*seriesset.Set // by vector selector
	// longestValue is the length of the longest label value of all selected series. written
	// has a bound for each label that the query sets.
	longestValue float64
	written      map[string]float64
	err          error // the first operation that exceeds maxWork
}

// A span is the times at which an expression is evaluated.
type span struct{ seconds, steps float64 }

// A size bounds the result of an expression.
type size struct {
	series float64
	labels float64 // bytes per series
	window float64 // points per series, of a range vector
	// held is the bytes of the result, and peak the most that computing it takes.
	held, peak float64
}

// EngineMemory returns the bytes that the engine needs for a statement whose selectors have been
// read. It fails if one operation would run too long to honour a deadline.
func EngineMemory(ctx context.Context, s *parser.EvalStmt, sets map[parser.Expr]*seriesset.Set, resolution time.Duration) (int64, error) {
	e := estimator{ctx: ctx, resolution: resolution, sets: sets, written: map[string]float64{}}
	for _, set := range sets {
		for _, s := range set.Series {
			s.Labels().Range(func(l labels.Label) { e.longestValue = max(e.longestValue, float64(len(l.Value))) })
		}
	}
	at := span{s.End.Sub(s.Start).Seconds(), 1}
	if s.Interval > 0 {
		at.steps += float64(s.End.Sub(s.Start) / s.Interval)
	}
	const huge = 1 << 60 // more than any budget
	if peak := e.size(s.Expr, at).peak; peak < huge {
		return int64(peak), e.err
	}
	return huge, e.err
}

// seriesBytes returns the memory of one series with a point at each step, without its labels.
func (at span) seriesBytes() float64 {
	if at.steps > presizedSteps {
		return resultBytes + 1.25*at.steps*seriesset.PointBytes
	}
	return resultBytes + at.steps*seriesset.PointBytes
}

func (e *estimator) size(expr parser.Expr, at span) size {
	switch x := expr.(type) {
	case *parser.ParenExpr:
		return e.size(x.Expr, at)
	case *parser.StepInvariantExpr:
		once := e.size(x.Expr, span{0, 1})
		if x.Type() == parser.ValueTypeMatrix {
			return once
		}
		return apply(at, once.series, once.labels, once)
	case *parser.StringLiteral:
		return size{}
	case *parser.VectorSelector:
		s := e.selectedBy(x)
		s.held = s.series * at.seriesBytes()
		s.peak = s.held
		return s
	case *parser.MatrixSelector:
		s := e.selectedBy(x.VectorSelector)
		s.window = min(s.window, math.Floor(x.Range.Seconds()/e.resolution.Seconds())+1)
		s.held = s.series * (resultBytes + 2*s.window*seriesset.PointBytes) // The slices grow by doubling.
		s.peak = s.held + s.window*windowBytes
		return s
	case *parser.SubqueryExpr:
		step := cmp.Or(x.Step, e.resolution).Seconds()
		inner := span{seconds: at.seconds + x.Range.Seconds()}
		inner.steps = math.Floor(inner.seconds/step) + 1
		s := e.size(x.Expr, inner)
		s.window = math.Floor(x.Range.Seconds()/step) + 1
		s.peak += inner.steps * seriesset.PointBytes // The engine keeps two counters per step.
		return s
	case *parser.UnaryExpr:
		s := e.size(x.Expr, at)
		return apply(at, s.series, s.labels, s)
	case *parser.BinaryExpr:
		return e.binary(x, at)
	case *parser.AggregateExpr:
		return e.aggregation(x, at)
	case *parser.Call:
		return e.call(x, at)
	}
	return apply(at, 1, 0) // a number
}

// selectedBy describes the series of a selector. Its window is the longest series.
func (e *estimator) selectedBy(selector parser.Expr) size {
	var s size
	for _, one := range e.sets[selector].Series {
		s.series++
		s.labels = max(s.labels, float64(one.Labels().ByteSize()))
		s.window = max(s.window, float64(one.Len))
	}
	return s
}

// apply returns the size of an operation's result. The engine evaluates the operands in order,
// and holds all of them until the result is complete.
func apply(at span, series, labels float64, operands ...size) size {
	s := size{series: series, labels: labels, held: series * (at.seriesBytes() + labels)}
	var held, scratch float64
	for _, o := range operands {
		s.peak = max(s.peak, held+o.peak)
		held += o.held
		scratch += o.series * (operandBytes + o.labels)
	}
	s.peak = max(s.peak, held+scratch+s.held)
	return s
}
