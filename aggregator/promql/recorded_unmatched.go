package promql

import (
	"context"
	"fmt"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// matchRecorded handles each [recording.UnmatchedOperation] of a query. For a caller who sees one namespace, it modifies the
// operation. Other callers get a warning, because one team's series must not pass for those of all namespaces.
//
// It skips the expression of a rule, whose status has the warning.
func (s *Session) matchRecorded(ctx context.Context, expr parser.Expr) (warnings annotations.Annotations, _ error) {
	rules := s.evaluator.resolver.Recordings
	if rules.InRule() || len(s.enclosing) > 0 {
		return nil, nil
	}
	unmatched := rules.Unmatched(expr)
	if len(unmatched) == 0 {
		return nil, nil
	}
	pods, err := s.Scope(ctx).Objects(ctx, query.Subject{Pods: true})
	if err != nil {
		return nil, err
	}
	if namespaces, _ := pods.Namespaces(); len(namespaces) == 1 && !pods.SeesAll() {
		for _, u := range unmatched {
			u.IgnoreNamespace()
		}
		return nil, nil
	}
	if text := recording.UnmatchedWarning(unmatched); text != "" {
		warnings.Add(fmt.Errorf("%w: %s", annotations.PromQLWarning, text))
	}
	return warnings, nil
}
