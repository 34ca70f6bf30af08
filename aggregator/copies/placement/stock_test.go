package placement

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// TestOtherKinds compares the orders of one round for the nodes "a" and "gone". Unless a case changes it, b and
// c have all of their two hours of samples, states and series.
func TestOtherKinds(t *testing.T) {
	type reports map[string]*inventory.Agent
	copyOf := func(a *inventory.Agent, node string) *inventory.Copy {
		return a.Copies[slices.IndexFunc(a.Copies, func(c *inventory.Copy) bool { return c.Node == node })]
	}
	evict := func(w *world, k *inventory.Kinds) {
		k.Series = copies.Stored{Periods: w.ago(5000, 0).Intersect(k.Series.Periods), EvictedBefore: w.now.Unix() - 5000}
	}
	for _, c := range []struct {
		name, node string
		setup      func(w *world)
		change     func(w *world, r reports)
		orders     string
	}{
		{name: "all have everything", node: "a"},
		{name: "a follower's report is older", node: "a", change: func(w *world, r reports) { copyOf(r["b"], "a").Kinds.States.Periods = w.ago(2*hour, 300) }},
		{name: "the agent's report is older", node: "a", change: func(w *world, r reports) { r["a"].Kinds.States.Periods = w.ago(2*hour, 300) }},
		{name: "the agent has lost a block", node: "a", orders: "a holds from b c", change: func(w *world, r reports) { r["a"].Kinds.States.Periods = w.ago(hour, 0) }},
		{name: "it has lost all series", node: "a", orders: "a holds from b c", change: func(_ *world, r reports) { r["a"].Kinds.Series.Periods = nil }},
		{name: "it is polled before a restore", node: "a", change: func(w *world, r reports) {
			r["a"].Kinds.States.Periods, r["a"].At = w.ago(hour, 0), w.now.Add(-time.Minute)
		}},
		{name: "it has evicted series", node: "a", change: func(w *world, r reports) { evict(w, &r["a"].Kinds) }},
		{name: "it is of a release", node: "a", change: func(_ *world, r reports) { r["a"].Kinds = inventory.Kinds{} }},
		{name: "a holder lacks series", node: "gone", orders: "b holds from c", change: func(_ *world, r reports) { copyOf(r["b"], "gone").Kinds.Series.Periods = nil }},
		{name: "it has evicted them", node: "gone", change: func(w *world, r reports) { evict(w, &copyOf(r["b"], "gone").Kinds) }},
		{name: "the holder is of a release", node: "gone", change: func(_ *world, r reports) { copyOf(r["b"], "gone").Kinds = inventory.Kinds{} }},
		{name: "the only copy of series is not surplus", node: "gone",
			setup: func(w *world) {
				w.give("gone", "d")
				w.lapse()
				w.machines["b"].Created = w.now.Add(-2 * oldAge)
				w.machines["b"].Zone, w.machines["c"].Zone, w.machines["d"].Zone = "1", "2", "1"
			},
			change: func(w *world, r reports) {
				evict(w, &copyOf(r["b"], "gone").Kinds)
				evict(w, &copyOf(r["c"], "gone").Kinds)
				copyOf(r["c"], "gone").Kept = true // so that any order is to drop that of d
			}},
		{name: "a stopping holder is released", node: "b", orders: "b exits", setup: func(w *world) { w.give("b", "a", "c"); w.machines["b"].stopping = true }},
		{name: "but not with the only change log", node: "b", setup: func(w *world) { w.give("b", "a", "c"); w.machines["b"].stopping = true },
			change: func(_ *world, r reports) { copyOf(r["c"], "gone").Kinds.States.Periods = nil }},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld("a", "b", "c", "d")
			w.give("a", "b", "c")
			w.give("gone", "b", "c")
			if c.setup != nil {
				c.setup(w)
			}
			all, byName := w.reports(), reports{}
			for _, a := range all {
				stored := copies.Stored{Periods: w.past(a.Ring)}
				a.Kinds, a.Started, byName[a.Name] = inventory.Kinds{Known: true, States: stored, Series: stored}, a.Ring[0].From, a
				for _, held := range a.Copies {
					stored.Periods = held.Reported
					held.Kinds = inventory.Kinds{Known: true, States: stored, Series: stored}
				}
			}
			if c.change != nil {
				c.change(w, byName)
			}
			if got := strings.Join(ordersFor(c.node, plan(w.input(2, all), memory{}).orders), ", "); got != c.orders {
				t.Errorf("orders: %q, want %q", got, c.orders)
			}
		})
	}
}
