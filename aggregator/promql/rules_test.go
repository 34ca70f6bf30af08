package promql

import (
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

func TestRulesParse(t *testing.T) {
	for _, rule := range rules {
		if _, err := parser.NewParser(parser.Options{}).ParseExpr(rule.expr); err != nil {
			t.Errorf("%s: %v", rule.name, err)
		}
	}
}

func TestRulesHaveTheirMetrics(t *testing.T) {
	for _, rule := range rules {
		if missing, err := MissingMetrics(rule.expr); len(missing) > 0 || err != nil {
			t.Errorf("%s lacks %q: %v", rule.name, missing, err)
		}
	}
}
