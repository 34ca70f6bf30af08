package period

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
)

// setOf returns the set with one second for each bit of mask.
func setOf(mask uint16) (s Set) {
	for i := range int64(16) {
		switch {
		case mask>>i&1 == 0:
		case len(s) > 0 && s[len(s)-1].To == i:
			s[len(s)-1].To++
		default:
			s = append(s, Period{i, i + 1})
		}
	}
	return s
}

func TestSetsAgreeWithBitMasks(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		x, y := uint16(r.Uint32()), uint16(r.Uint32())
		a, b := setOf(x), setOf(y)
		for name, c := range map[string]struct {
			got  Set
			want uint16
		}{
			"Union":     {a.Union(b), x | y},
			"Intersect": {a.Intersect(b), x & y},
			"Subtract":  {a.Subtract(b), x &^ y},
			"Within":    {a.Within(Period{4, 12}), x & 0x0ff0},
			"receiver":  {a, x},
			"argument":  {b, y},
		} {
			if want := setOf(c.want); !slices.Equal(c.got, want) {
				t.Fatalf("%s of %v and %v = %v, want %v", name, a, b, c.got, want)
			}
		}
		if a.Contains(b) != (y&^x == 0) || !a.Contains(setOf(x&y)) {
			t.Fatalf("Contains is wrong for %v and %v", a, b)
		}
		if got, want := a.Seconds(), int64(bits.OnesCount16(x)); got != want {
			t.Fatalf("%v has %d seconds, want %d", a, got, want)
		}
	}
}

func TestOfNormalizes(t *testing.T) {
	got := Of(Period{30, 45}, Period{9, 3}, Period{0, 15}, Period{15, 20}, Period{32, 33})
	if want := (Set{{0, 20}, {30, 45}}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := got.Bounds(), (Period{0, 45}); got != want {
		t.Errorf("Bounds = %v, want %v", got, want)
	}
}
