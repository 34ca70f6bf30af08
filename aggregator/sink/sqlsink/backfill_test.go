package sqlsink

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A node dies before the writer has seen it. Its copy is written at once, and its last slot is
// reported as lost when the node has left the cluster.
func TestDepartedNode(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		f := newFleet("a", "b")
		from, until := f.slot-300, f.slot-60
		f.copies, f.down["b"] = map[string]int64{"b": until}, true
		w := newWriter(d, f, nodeMetrics)
		w.register = func() *register.View {
			return register.NewView(0, []*register.Node{{Name: "b", Periods: period.Set{{From: from, To: until + 15}}}})
		}
		w.must(t)
		d.judge(f, from, until-15)
		if nodes, since := w.progress.behind(); nodes != 1 || since != until || len(w.lost) > 0 {
			t.Errorf("while the node is down: %d nodes behind since %d, want 1 since %d; lost %v", nodes, since, until, w.lost)
		}

		f.down["b"], w.progress.nodes["b"].retry = false, time.Time{}
		for range 2 {
			f.tick()
			w.must(t)
		}
		want := []coverage.Absence{{Node: "b", From: until, To: until + 15, Why: coverage.NoCopy}}
		if nodes, _ := w.progress.behind(); nodes != 0 || w.status.LostSlots != 1 || !slices.Equal(w.lost, want) {
			t.Errorf("after its removal: %d nodes behind, %d slots lost: %v, want %v", nodes, w.status.LostSlots, w.lost, want)
		}
	})
}
