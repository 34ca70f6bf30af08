package alert

import (
	"context"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An exceptionFilter caches the results of [withoutUnavailableExceptions] for the built-in rules. Only the watched
// kinds decide which metrics of those rules are available. The zero value is ready to use.
type exceptionFilter struct {
	unwatched []state.Kind
	// filtered is keyed by the original expression.
	filtered map[string]string
}

// setUnwatched empties the cache if the kinds that are not watched have changed.
func (f *exceptionFilter) setUnwatched(kinds []state.Kind) {
	if !slices.Equal(kinds, f.unwatched) {
		f.unwatched = kinds
		f.filtered = nil
	}
}

func (f *exceptionFilter) filter(text string, c Catalogue) string {
	if filtered, ok := f.filtered[text]; ok {
		return filtered
	}
	if f.filtered == nil {
		f.filtered = map[string]string{}
	}
	f.filtered[text] = withoutUnavailableExceptions(text, c)
	return f.filtered[text]
}

// withoutUnavailableExceptions removes each "unless …" that lacks a metric from the end of an expression. It
// returns the expression unchanged if that does not help.
func withoutUnavailableExceptions(text string, c Catalogue) string {
	available := func(text string) bool { return len(c.Unavailable(context.Background(), text)) == 0 }
	if !strings.Contains(text, "unless") || available(text) {
		return text
	}
	expr, err := expression.Parse(text)
	if err != nil {
		return text
	}
	rest := filterExceptions(expr, available).String()
	if !available(rest) {
		return text
	}
	return rest
}

// filterExceptions returns "A unless B unless C …" with only the exceptions that keep accepts. It modifies expr.
func filterExceptions(expr parser.Expr, keep func(text string) bool) parser.Expr {
	last, ok := expr.(*parser.BinaryExpr)
	if !ok || last.Op != parser.LUNLESS {
		return expr
	}
	last.LHS = filterExceptions(last.LHS, keep)
	if !keep(last.RHS.String()) {
		return last.LHS
	}
	return last
}
