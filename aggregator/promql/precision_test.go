package promql

import (
	"fmt"
	"math"
	"strconv"
	"testing"
)

func TestRound(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 1: "1", -2.5: "-2.5", 0.25: "0.25", 59.9999999999999: "60", 0.99999999999999: "1", 1.0 / 3: "0.333333333333",
		2e-6 / 3: "6.666666666666667e-07", 1e-6: "0.000001", 1234567890.125: "1234567890.13", 12345678901: "12345678901", 1e300: "1e+300",
		4e-6 / 3: "0.00000133333333333", 9.99999999999999e-6: "0.00001", 1000: "1000", 9999999999.999: "10000000000", -0.1: "-0.1",
		math.Inf(-1): "-Inf", math.NaN(): "NaN",
	} {
		parsed, err := strconv.ParseFloat(want, 64)
		if err != nil {
			t.Fatal(err)
		}
		if got := round(v); fmt.Sprint(got) != fmt.Sprint(parsed) {
			t.Errorf("%v is rounded to %v, want %s", v, got, want)
		}
	}
}
