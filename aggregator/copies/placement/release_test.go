package placement

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const twoWeeks = 14 * 24 * hour

// The agent a stops while it holds a departed node. No transfer makes progress.
func TestReleaseByRetention(t *testing.T) {
	const failing = 10 // rounds until all transfers have stalled
	for _, tt := range []struct {
		name      string
		retention int64
		holders   []string
		rounds    int
		want      bool
	}{
		{"a day, second copy", 0, []string{"a", "b"}, 1, true},
		{"a day, only copy", 0, []string{"a"}, 1, false},
		{"a day, only copy, failing", 0, []string{"a"}, failing, true},
		{"weeks, third copy", twoWeeks, []string{"a", "b", "c"}, 1, true},
		{"weeks, second copy", twoWeeks, []string{"a", "b"}, 1, false},
		{"weeks, second copy, failing", twoWeeks, []string{"a", "b"}, failing, true},
		{"weeks, only copy, failing", twoWeeks, []string{"a"}, failing, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld("a", "b", "c")
			w.retention = tt.retention
			w.run(3, time.Second, 2)
			w.give("departed", tt.holders...)
			w.machines["a"].stopping = true
			w.machines["b"].stuck, w.machines["c"].stuck = true, true
			w.run(tt.rounds, stallAfter/2, 2)
			if got := w.machines["a"].released; got != tt.want {
				t.Errorf("released: got %t, want %t", got, tt.want)
			}
		})
	}
}

func TestQueuedTransferIsNotStalled(t *testing.T) {
	w := newWorld("a", "b")
	w.run(3, time.Second, 2)
	whole := w.give("running", "a").periods[0]
	w.give("queued", "a")
	b := w.machines["b"]
	b.stuck = true
	var last memory
	for round := range int64(20) {
		res := plan(w.input(2, w.reports()), last)
		if res.status.Making != 2 {
			t.Fatalf("round %d: %d copies are being made, want 2", round, res.status.Making)
		}
		last = res.memory
		w.obey(b, res.orders["b"])
		b.copies["running"].periods = period.Set{{From: whole.To - 1 - round, To: whole.To}}
		w.pass(stallAfter / 4)
	}
}
