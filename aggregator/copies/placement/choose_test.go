package placement

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// An old node would get the second copy of a departed node if it had room.
func TestFullOldNodeIsNotChosen(t *testing.T) {
	const budget = 1 << 30
	for name, tt := range map[string]struct {
		held        int
		seriesBytes int64
		want        string
	}{
		"room":            {1, 0, "old holds from a"},
		"too many copies": {copies.MaxCopies, 0, "b holds from a"},
		"full of series":  {1, budget, "b holds from a"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld("a", "b")
			w.join("old", 48*hour).budget = budget
			w.give("departed", "a")
			for _, node := range numbered(tt.held) {
				w.give(node, "old", "a")
			}
			in := w.input(2, w.reports())
			in.view.Agent("old").Copies[0].SeriesBytes = tt.seriesBytes
			if got := ordersFor("departed", plan(in, memory{}).orders); !slices.Equal(got, []string{tt.want}) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestOldNodeNeedsRoomForSeriesOfLivingNode(t *testing.T) {
	for name, tt := range map[string]struct {
		retention int64
		own, held int64 // the size of the series, as the node's agent and its holder report it
		want      string
	}{
		"a day":                       {0, 2 * defaultBudget, 0, "old holds from a"},
		"weeks":                       {twoWeeks, 2 * defaultBudget, 0, "c holds from a"},
		"weeks, inflated by a holder": {twoWeeks, 0, 2 * defaultBudget, "old holds from a"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld("a", "b", "c")
			w.retention = tt.retention
			w.join("old", 48*hour)
			w.machines["c"].budget = 10 * defaultBudget
			w.give("a", "b")
			in := w.input(2, w.reports())
			in.view.Agent("a").Space.Series.Bytes = tt.own
			in.view.Copies("a")[0].SeriesBytes = tt.held
			if got := ordersFor("a", plan(in, memory{}).orders); !slices.Equal(got, []string{tt.want}) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
