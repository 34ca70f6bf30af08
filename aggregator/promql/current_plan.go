package promql

import (
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// whileCurrent returns the call in "f(x[w]) and x", and the lookback of a request that stands
// for the rest. It returns any other expression unchanged.
func (p *planner) whileCurrent(e parser.Expr) (parser.Expr, time.Duration) {
	and, ok := e.(*parser.BinaryExpr)
	if !ok || and.Op != parser.LAND || and.VectorMatching.On || len(and.VectorMatching.MatchingLabels) > 0 {
		return e, 0
	}
	call, ok := unwrap(and.LHS).(*parser.Call)
	if !ok || len(call.Args) != 1 {
		return e, 0
	}
	m, ok := unwrap(call.Args[0]).(*parser.MatrixSelector)
	if !ok || p.lookback < time.Millisecond || m.VectorSelector.String() != unwrap(and.RHS).String() {
		return e, 0
	}
	return call, min(p.lookback, m.Range)
}
