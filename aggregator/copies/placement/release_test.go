package placement

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const twoWeeks = 14 * 24 * hour

// The agent a stops while it holds a departed node. No transfer makes progress.
func TestReleaseByRetention(t *testing.T) {
	const failing = 10 // rounds until all transfers have stalled
	excluded := func(in *input) { in.holders = labels.SelectorFromSet(labels.Set{"pool": "none"}) }
	noBudget := func(in *input) { in.view.Agent("b").Budget, in.view.Agent("c").Budget = 0, 0 }
	unreachable := func(in *input) { in.view.Agent("b").Stale, in.view.Agent("c").Stale = true, true }
	evictedSamples := func(in *input) { // as with the smaller budgets of a lowered retention
		for _, c := range in.view.Copies("departed")[1:] {
			c.EvictedBefore = c.Reported[0].From + hour/2
			c.Reported = c.Reported.Within(period.Period{From: c.EvictedBefore, To: in.now.Unix()})
		}
	}
	evictedSeries := func(in *input) {
		held := in.view.Copies("departed")
		held[0].Kinds.Series.Periods = held[0].Reported
		for _, c := range held[1:] {
			c.Kinds = inventory.Kinds{Known: true}
			c.Kinds.Series.EvictedBefore = in.now.Unix()
		}
	}
	for _, tt := range []struct {
		name      string
		retention int64
		holders   []string
		rounds    int
		change    func(*input)
		want      bool
	}{
		{"a day, second copy", 0, []string{"a", "b"}, 1, nil, true},
		{"a day, only copy", 0, []string{"a"}, 1, nil, false},
		{"a day, only copy, failing", 0, []string{"a"}, failing, nil, true},
		{"weeks, third copy", twoWeeks, []string{"a", "b", "c"}, 1, nil, true},
		{"weeks, second copy", twoWeeks, []string{"a", "b"}, 1, nil, false},
		{"weeks, second copy, failing", twoWeeks, []string{"a", "b"}, failing, nil, true},
		{"weeks, only copy, failing", twoWeeks, []string{"a"}, failing, nil, false},
		{"weeks, no allowed holder", twoWeeks, []string{"a"}, 1, excluded, true},
		{"weeks, no budget", twoWeeks, []string{"a"}, 1, noBudget, true},
		{"weeks, evicted samples", twoWeeks, []string{"a", "b", "c"}, 1, evictedSamples, true},
		{"weeks, evicted series", twoWeeks, []string{"a", "b", "c"}, 1, evictedSeries, true},
		{"weeks, unreachable holders", twoWeeks, []string{"a"}, 1, unreachable, false},
		{"a day, unreachable holders", 0, []string{"a"}, 1, unreachable, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld("a", "b", "c")
			w.retention = tt.retention
			w.run(3, time.Second, 2)
			w.give("departed", tt.holders...)
			w.machines["a"].stopping = true
			w.machines["b"].stuck, w.machines["c"].stuck = true, true
			w.change = tt.change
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

func TestFollowerLags(t *testing.T) {
	const newest = 1000
	for name, tt := range map[string]struct {
		end, evicted int64
		age          time.Duration // of the holder's report, at that of the node's agent
		want         bool
	}{
		"has the newest slot":    {end: newest},
		"lacks it":               {end: newest - 1, want: true},
		"reported before it":     {end: newest - 3, age: 2500 * time.Millisecond},
		"lacked one even then":   {end: newest - 4, age: 2500 * time.Millisecond, want: true},
		"reported after it":      {end: newest - 1, age: -time.Second, want: true},
		"has it, reported later": {end: newest, age: -time.Second},
		"has evicted its block":  {evicted: newest},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			c := holding{
				Copy:  &inventory.Copy{Reported: period.Of(period.Period{To: tt.end}), EvictedBefore: tt.evicted},
				of:    &history{own: &agent{Agent: &inventory.Agent{At: now, Newest: newest}}},
				agent: &agent{Agent: &inventory.Agent{At: now.Add(-tt.age)}},
			}
			if got := c.lags(); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}
