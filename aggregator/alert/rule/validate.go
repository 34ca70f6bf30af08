package rule

import (
	"fmt"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// These bound the time for parsing one expression and one template.
const maxExprBytes, maxTemplateBytes = 32 << 10, 64 << 10

// validate returns the problems of a rule. It applies the limits on text before it parses any.
func validate(r Rule) (problems []error) {
	if len(r.Expr) > maxExprBytes {
		return []error{fmt.Errorf("the expression is longer than %d KiB", maxExprBytes>>10)}
	}
	for _, templates := range []map[string]string{r.Labels, r.Annotations} {
		for name, text := range templates {
			if len(text) > maxTemplateBytes && strings.Contains(text, "{{") {
				return []error{fmt.Errorf("the template of %.100q is longer than %d KiB", name, maxTemplateBytes>>10)}
			}
		}
	}
	standard := rulefmt.Rule{
		Alert: r.Alert, Record: r.Record, Expr: r.Expr, Labels: r.Labels, Annotations: r.Annotations,
		For: model.Duration(r.For), KeepFiringFor: model.Duration(r.KeepFiringFor),
	}
	if new(expression.Size).AddText(r.Expr) != nil {
		standard.Expr = "0" // The rule fails when it is used, and the others of its file still work.
	}
	for _, problem := range standard.Validate(rulefmt.RuleNode{}, model.UTF8Validation, expression.NewParser()) {
		problems = append(problems, problem.Unwrap())
	}
	return problems
}
