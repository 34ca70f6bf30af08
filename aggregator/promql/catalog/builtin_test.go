package catalog

import (
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

func TestRulesParse(t *testing.T) {
	for _, rule := range rules {
		if _, err := parser.NewParser(parser.Options{}).ParseExpr(rule.expr); err != nil {
			t.Errorf("%s: %v", rule.Name, err)
		}
	}
}
