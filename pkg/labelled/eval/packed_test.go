package eval

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPackedValues(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func(value func() float64) []float64 {
		values := make([]float64, 241)
		for i := range values {
			values[i] = value()
		}
		return values
	}
	walk := 1.0
	rate := func() float64 {
		walk *= 0.8 + 0.4*r.Float64()
		return walk
	}
	for name, c := range map[string]struct {
		values   []float64
		round    bool
		maxBytes float64 // per value
	}{
		"empty":           {nil, false, 0},
		"whole numbers":   {random(func() float64 { return float64(r.IntN(1000) + 1000) }), false, 5},
		"pages of memory": {random(func() float64 { return float64(1<<40 + r.IntN(1<<20)<<12) }), false, 5},
		"rates":           {random(rate), true, 5},
		"exact fractions": {random(r.Float64), false, 12},
		"all magnitudes":  {random(func() float64 { return math.Ldexp(r.NormFloat64(), r.IntN(600)-300) }), true, 12},
		"special values":  {[]float64{0, math.Copysign(0, -1), math.Inf(1), math.NaN(), Absent(), math.Inf(-1), math.NaN()}, true, 12},
		"long gaps":       {slices.Concat(NoValues(1000), []float64{0.1, 2}, NoValues(3), []float64{2}, NoValues(500)), false, 0.04},
	} {
		t.Run(name, func(t *testing.T) {
			b := appendPacked(nil, c.values, c.round)
			if float64(len(b)) > c.maxBytes*float64(len(c.values)) {
				t.Errorf("%d values take %d bytes", len(c.values), len(b))
			}
			got := make([]float64, len(c.values))
			for n := range len(b) {
				short := decoder{b: b[:n]}
				short.packed(got)
				if short.end() == nil {
					t.Fatalf("accepted %d of %d bytes", n, len(b))
				}
			}
			d := decoder{b: b}
			d.packed(got)
			if err := d.end(); err != nil {
				t.Fatal(err)
			}
			for i, want := range c.values {
				same := math.Float64bits(got[i]) == math.Float64bits(want)
				if near := c.round && math.Abs(got[i]-want) <= 2.4e-10*math.Abs(want); !same && !near {
					t.Errorf("%v became %v", want, got[i])
				}
			}
		})
	}
}
