package coverage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestNodeSetHasEachNameOnce(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var set nodeSet
		var want []string
		for range 4 {
			var names []string
			for range random.IntN(12) {
				names = append(names, fmt.Sprint("node-", random.IntN(15)))
			}
			if random.IntN(2) == 0 {
				slices.Sort(names)
			}
			given := slices.Clone(names)
			set.addAll(names)
			want = slices.Compact(slices.Sorted(slices.Values(append(want, names...))))
			if got := set.sorted(); !slices.Equal(got, want) || !slices.Equal(names, given) {
				t.Fatalf("seed %d: got %q, want %q; the list %q is now %q", seed, got, want, given, names)
			}
		}
	}
}
