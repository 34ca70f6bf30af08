package aggregate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestValues(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func(value func() float64) []float64 {
		values := make([]float64, 241)
		for i := range values {
			values[i] = value()
		}
		return values
	}
	walk := 1.0
	for name, c := range map[string]struct {
		values []float64
		exact  bool
		most   int // bytes of a value
	}{
		"none":             {nil, true, 0},
		"whole numbers":    {random(func() float64 { return float64(r.IntN(1000) + 1000) }), true, 5},
		"pages of memory":  {random(func() float64 { return float64(1<<40 + r.IntN(1<<20)<<12) }), true, 5},
		"a rate":           {random(func() float64 { walk *= 0.8 + 0.4*r.Float64(); return walk }), false, 5},
		"exact fractions":  {random(r.Float64), true, 12},
		"of all sizes":     {random(func() float64 { return math.Ldexp(r.NormFloat64(), r.IntN(600)-300) }), false, 12},
		"what is seldom":   {[]float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), math.MaxInt64, math.SmallestNonzeroFloat64}, true, 12},
		"some are missing": {random(func() float64 { return math.Log(float64(r.IntN(5) - 2)) }), false, 12},
	} {
		b := appendValues(nil, c.values, c.exact)
		if len(b) > c.most*len(c.values) {
			t.Errorf("%s: %d values take %d bytes", name, len(c.values), len(b))
		}
		got := make([]float64, len(c.values))
		behind, err := readValues(got, append(b, 1, 2, 3))
		if err != nil || len(behind) != 3 {
			t.Fatalf("%s: %d bytes are left, %v", name, len(behind), err)
		}
		for i, v := range c.values {
			switch {
			case math.IsNaN(v) && math.IsNaN(got[i]), math.Float64bits(v) == math.Float64bits(got[i]):
			case c.exact, !(math.Abs(got[i]-v) <= 2.4e-10*math.Abs(v)):
				t.Errorf("%s: %v became %v", name, v, got[i])
			}
		}
		for n := range len(b) {
			if _, err := readValues(got, b[:n]); err == nil {
				t.Fatalf("%s: the first %d of %d bytes are enough", name, n, len(b))
			}
		}
	}
}

// A gap takes 12 bytes, whatever its length.
func TestSeriesWithGaps(t *testing.T) {
	want := slices.Concat(absent(1000), []float64{0.1, 2, 2}, absent(3), []float64{2}, absent(4), []float64{2, 0}, absent(500))
	b := appendSeries(nil, want)
	got := make([]float64, len(want))
	rest, err := readValues(got, b)
	if err != nil || len(rest) > 0 || len(b) > 120 || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%d bytes, %d left, error %v: got %v", len(b), len(rest), err, got)
	}
}
