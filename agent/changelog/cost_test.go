package changelog

import (
	"runtime"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An update that changes one pod, or none, should cost little on a full node. Each aggregator sends up to
// one a second.
func TestSmallUpdateIsCheap(t *testing.T) {
	const updates, limit = 20, 256 << 10
	for _, c := range []struct {
		pods    int
		changes bool
	}{{10, true}, {110, true}, {110, false}} {
		n := newNode(t, 32<<20)
		var all []state.History
		for pod := range c.pods {
			all = append(all, typical(pod, 0, "Running"))
		}
		n.apply(whole(0, 10, all...))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i := range updates {
			at := int64(10 + i)
			var changed []state.History
			if c.changes {
				changed = append(changed, typical(i%c.pods, at, []string{"Pending", "Running"}[i/c.pods%2]))
			}
			n.apply(partial(at-1, at+1, changed...))
		}
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / updates; each > limit {
			t.Errorf("%d pods, with a change %v: an update allocates %d KiB, want at most %d", c.pods, c.changes, each>>10, limit>>10)
		}
	}
}
