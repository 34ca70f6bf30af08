package rule_test

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

func TestTwinsNameBuiltinAlerts(t *testing.T) {
	for _, twin := range rule.Twins() {
		cfg := rule.Config{Disabled: twin.Builtin}
		if err := cfg.Validate(); err != nil {
			t.Errorf("%s: %v", twin.Stack, err)
		}
	}
}
