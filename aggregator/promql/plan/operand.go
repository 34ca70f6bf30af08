package plan

import (
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// An operand is an expression that nodes can compute for each series. The fields are those of
// [eval.Operation].
type operand struct {
	selector          *parser.VectorSelector
	function          aggregate.Function
	window, lookback  time.Duration
	horizon, quantile float64
	compare           aggregate.Comparison
}

// operandOf parses a selector x, f(x[w]) or "f(x[w]) and x", which may be compared with a number.
func (p *planner) operandOf(e parser.Expr) (o operand, ok bool) {
	e, o.compare = syntax.WithoutComparison(e)
	e, o.lookback = p.whileCurrent(syntax.Unwrap(e))
	o.window = p.Lookback
	call, isCall := e.(*parser.Call)
	if isCall {
		function, err := aggregate.ParseFunction(call.Func.Name)
		if err != nil {
			return o, false
		}
		o.function = function
		matrix := call.Args[0]
		if function == aggregate.Quantile {
			matrix = call.Args[1]
		}
		m, ok := syntax.Unwrap(matrix).(*parser.MatrixSelector)
		if !ok || m.RangeExpr != nil {
			return o, false
		}
		e = m.VectorSelector
		o.window = m.Range
	}
	o.selector, ok = e.(*parser.VectorSelector)
	if !ok || !syntax.IsPlain(o.selector) {
		return o, false
	}
	switch o.function {
	case aggregate.Quantile: // One outside 0 to 1 makes the operation invalid, so the engine computes it and warns.
		o.quantile, ok = syntax.ConstantOf(call.Args[0])
	case "predict_linear":
		o.horizon, ok = syntax.ConstantOf(call.Args[1])
		o.horizon += o.selector.OriginalOffset.Seconds() // The prediction starts at the step, not at the window's end.
	}
	return o, ok
}

// whileCurrent returns the call in "f(x[w]) and x", and the lookback of a request that stands
// for the rest. It returns any other expression unchanged.
func (p *planner) whileCurrent(e parser.Expr) (parser.Expr, time.Duration) {
	and, ok := e.(*parser.BinaryExpr)
	if !ok || and.Op != parser.LAND || and.VectorMatching.On || len(and.VectorMatching.MatchingLabels) > 0 {
		return e, 0
	}
	call, ok := syntax.Unwrap(and.LHS).(*parser.Call)
	if !ok || len(call.Args) != 1 {
		return e, 0
	}
	m, ok := syntax.Unwrap(call.Args[0]).(*parser.MatrixSelector)
	if !ok || p.Lookback < time.Millisecond || m.VectorSelector.String() != syntax.Unwrap(and.RHS).String() {
		return e, 0
	}
	return call, min(p.Lookback, m.Range)
}
