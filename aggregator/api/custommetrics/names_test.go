package custommetrics

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestNameSelectsRateOrValue(t *testing.T) {
	const rate, gauge, nothing = "its rate", "its value", "nothing"
	for _, c := range []struct {
		name, metric string
		declared     targets.ValueType
		want         string
	}{
		{"requests", "requests_total", targets.Counter, rate},
		{"requests", "requests_total", targets.Untyped, rate},
		{"requests", "requests_total", targets.Gauge, gauge},
		{"requests", "requests", targets.Counter, rate},
		{"requests", "requests", targets.Untyped, gauge},
		{"busy", "busy_seconds_total", targets.Counter, rate},
		{"requests_per_second", "requests_total", targets.Gauge, rate},
		{"requests_per_second", "requests", targets.Untyped, rate},
		{"latency_count_per_second", "latency_count", targets.Gauge, rate},
		{"queue_per_second", "queue", targets.Gauge, nothing},
	} {
		got := nothing
		for _, m := range candidatesOf(c.name) {
			applies, isRate := m.use(c.declared)
			if m.metric != c.metric || !applies {
				continue
			}
			got = gauge
			if isRate {
				got = rate
			}
			break
		}
		if got != c.want {
			t.Errorf("of %s with the type %v, %s selects %s, want %s", c.metric, c.declared, c.name, got, c.want)
		}
	}
}
