package alert

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
)

func TestBuiltinAlertsLackNoMetric(t *testing.T) {
	for _, g := range rule.Builtin() {
		for _, r := range g.Rules {
			if missing, err := recording.MissingMetrics(r.Expr); err != nil || len(missing) > 0 {
				t.Errorf("%s lacks the metrics %v, or has the error %v", r.Alert, missing, err)
			}
		}
	}
}
