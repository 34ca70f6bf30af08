package custommetrics

import (
	"testing"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestExpressions(t *testing.T) {
	declared := map[string]targets.ValueType{"requests": targets.Counter, "queue": targets.Gauge, "info": targets.Gauge}
	for _, tt := range []struct {
		text       string
		valueType  targets.ValueType
		isAdditive bool
	}{
		{`sum by (pod) (requests)`, targets.Counter, true},
		{`label_replace(requests, "a", "$1", "b", "(.*)") / 1000`, targets.Counter, true},
		{`requests * on (pod) group_left (team) info`, targets.Counter, true},
		{`(requests + requests) or vector(0)`, targets.Counter, true},
		{`60 * sum(rate(requests[2m]))`, targets.Gauge, true},
		{`sum(queue) or 0 * (min(up) == 1)`, targets.Gauge, true},
		{`count(requests)`, targets.Gauge, true},
		{`requests - requests`, targets.Untyped, false},
		{`rate(requests[2m]) / rate(requests[2m])`, targets.Gauge, false},
		{`histogram_quantile(0.9, rate(requests[2m]))`, targets.Gauge, false},
		{`avg(queue)`, targets.Gauge, false},
		{`queue * -1`, targets.Gauge, false},
		{`100 - queue`, targets.Untyped, false},
		{`sum(other)`, targets.Untyped, true},
	} {
		expr, err := expression.Parse(tt.text)
		if err != nil {
			t.Fatal(err)
		}
		if got := typeOfExpr(expr, func(s *parser.VectorSelector) targets.ValueType { return declared[s.Name] }); got != tt.valueType {
			t.Errorf("%s has the type %d, want %d", tt.text, got, tt.valueType)
		}
		if got := isAdditive(expr); got != tt.isAdditive {
			t.Errorf("isAdditive(%s) is %t", tt.text, got)
		}
	}
}
