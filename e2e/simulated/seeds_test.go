package simulated

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of the random tests")
	seeds     = flag.Uint64("seeds", 1, "how many seeds the random tests try; their slow forms try the next two")
)

// withFirstSeeds runs a random test with the seeds that the flags select.
func withFirstSeeds(t *testing.T, test func(t *testing.T, seed uint64)) {
	withSeeds(t, *firstSeed, *seeds, test)
}

// withMoreSeeds runs a random test with the two seeds after those of [withFirstSeeds].
func withMoreSeeds(t *testing.T, test func(t *testing.T, seed uint64)) {
	testenv.Slow(t, "tries more seeds")
	withSeeds(t, *firstSeed+*seeds, 2, test)
}

func withSeeds(t *testing.T, first, count uint64, test func(t *testing.T, seed uint64)) {
	t.Parallel()
	name := strings.TrimSuffix(t.Name(), "_Slow")
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("to repeat: go test ./e2e/simulated -short -run %s -seed %d", name, seed)
				}
			})
			test(t, seed)
		})
	}
}
