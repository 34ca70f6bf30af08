package promql

import (
	"fmt"
	"math"
	"regexp"
	"testing"
	"time"
)

func TestOnlyRangesOfEstimatesAreRounded(t *testing.T) { still(t, testOnlyRangesOfEstimatesAreRounded) }

func testOnlyRangesOfEstimatesAreRounded(t *testing.T) {
	const rates = `sum by (pod) (rate(container_cpu_usage_seconds_total{namespace="shop"}[1m]))`
	unrounded := regexp.MustCompile(`[1-9]\d{12}`)
	end := time.Now().Unix()
	for text, want := range map[string]bool{rates: true, "(" + rates + ")": true, rates + " * 1": false} {
		body := get(handlerOf(newFleet(t, 2)), "/api/v1/query_range", "query", text, "start", fmt.Sprint(end-600), "end", fmt.Sprint(end), "step", "7").Body.String()
		if rounded := !unrounded.MatchString(body); rounded != want {
			t.Errorf("%s: rounded = %t, want %t: %.300s", text, rounded, want, body)
		}
	}
}

func TestRound(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 1: "1", -2.5: "-2.5", 0.25: "0.25", 59.9999999999999: "60", 0.99999999999999: "1", 1.0 / 3: "0.333333333333",
		2e-6 / 3: "6.666666666666667e-07", 1e-6: "0.000001", 1234567890.125: "1234567890.13", 12345678901: "12345678901", 1e300: "1e+300",
		4e-6 / 3: "0.00000133333333333", 9.99999999999999e-6: "0.00001", 1000: "1000", 9999999999.999: "10000000000", -0.1: "-0.1",
		math.Inf(-1): "-Inf", math.NaN(): "NaN",
	} {
		if got := string(appendFloat(nil, round(v))); got != want {
			t.Errorf("%v is written as %s, want %s", v, got, want)
		}
	}
}
