package testenv

import (
	"sync"
	"testing"
)

type namedRecorder struct {
	recorder
	name string
}

func (r *namedRecorder) Name() string { return r.name }

func TestSlowFailsTestsThatNoTierRuns(t *testing.T) {
	for name, wantFailure := range map[string]bool{
		"TestRing_Slow":         false,
		"TestRing_Release":      false,
		"TestRing_Slow/a_crash": false,
		"TestRing":              true,
		"TestRing/a_crash_Slow": true,
	} {
		r := &namedRecorder{recorder: recorder{TB: t}, name: name}
		var wg sync.WaitGroup
		wg.Go(func() { Slow(r, "runs in real time") })
		wg.Wait()
		if failed := r.result == "failed"; failed != wantFailure {
			t.Errorf("%s: failed is %t, want %t", name, failed, wantFailure)
		}
	}
}
