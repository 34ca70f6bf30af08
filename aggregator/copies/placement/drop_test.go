package placement

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestTwoViewsKeepTheLastCopy runs two aggregators that disagree about which nodes are leaving, poll
// rarely, and whose orders are delayed or lost. Budgets keep changing, so both keep dropping copies.
// No holder dies, so no history may be lost.
func TestTwoViewsKeepTheLastCopy(t *testing.T) { testTwoViewsKeepTheLastCopy(t, 4) }

func TestTwoViewsKeepTheLastCopy_Slow(t *testing.T) {
	testenv.Slow(t, "tries more seeds")
	testTwoViewsKeepTheLastCopy(t, 20)
}

func testTwoViewsKeepTheLastCopy(t *testing.T, seeds int) {
	type aggregator struct {
		last    result
		reports map[string]*inventory.Agent
		leaving map[string]string
		// unsent holds the orders of the last round that have not arrived, for up to 4 s.
		unsent map[string]*copies.Orders
	}
	drops := 0
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		names := numbered(4)
		w := newWorld(names...)
		var departed []string
		for i := range 8 {
			departed = append(departed, fmt.Sprint("gone-", i))
			w.give(departed[i], names[i%4], names[(i+1)%4])
		}
		var both [2]aggregator
		for i := range both {
			both[i] = aggregator{reports: map[string]*inventory.Agent{}, leaving: map[string]string{}}
		}
		for second := range 900 {
			if second%60 == 0 {
				w.lapse()
				for _, name := range names {
					w.machines[name].budget = ringBytes * (1 + random.Int64N(12))
					for _, a := range both {
						a.leaving[name] = []string{"cordoned", "", ""}[random.IntN(3)]
					}
				}
			}
			for i := range both {
				a := &both[i]
				for _, name := range names {
					m, o := w.machines[name], a.unsent[name]
					if o != nil && (second%4 == 0 || random.IntN(3) == 0) {
						delete(a.unsent, name)
						if random.IntN(10) > 0 { // the request arrives
							before := len(m.copies)
							w.obey(m, o)
							drops += max(0, before-len(m.copies))
							if random.IntN(10) > 0 { // and so does the response
								a.reports[name] = w.report(m)
								continue
							}
						}
						a.last.undelivered(name)
					}
					if a.reports[name] == nil || random.IntN(60) == 0 {
						a.reports[name] = w.report(m)
					}
				}
				if len(a.unsent) == 0 {
					in := w.input(2-i*int(seed%2), slices.Collect(maps.Values(a.reports)))
					for name, leaving := range a.leaving {
						in.nodes[name] = Node{Name: name, Leaving: leaving}
					}
					a.last = plan(in, a.last.memory)
					a.unsent = maps.Clone(a.last.orders)
				}
			}
			for _, node := range departed {
				if !slices.ContainsFunc(names, func(holder string) bool {
					c := w.machines[holder].copies[node]
					return c != nil && c.periods.Contains(w.sampled[node])
				}) {
					t.Fatalf("seed %d: the history of %s is lost after %d s", seed, node, second)
				}
			}
			w.pass(time.Second)
		}
	}
	if drops < 25*seeds {
		t.Errorf("only %d copies were dropped", drops)
	}
}

// TestScaleDown removes 95 of 100 nodes after ten rounds of warning.
func TestScaleDown(t *testing.T) {
	names := numbered(100)
	w := newWorld(names...)
	w.run(5, time.Second, 2, 2)
	for _, name := range names[5:] {
		w.machines[name].Leaving = "cordoned"
	}
	w.run(10, time.Second, 2, 2)
	for _, name := range names[5:] {
		w.remove(name)
	}
	if s := plan(w.input(2, w.reports()), memory{}).status; s.Departed != 95 || s.Short != 0 {
		t.Errorf("%d departed nodes have copies, and %d nodes have too few", s.Departed, s.Short)
	}
}

// TestFullFleetComesToRest checks that making room and repairing do not alternate for ever.
func TestFullFleetComesToRest(t *testing.T) {
	names := numbered(6)
	w := newWorld(names...)
	for i := range 30 {
		w.give(fmt.Sprint("gone-", i), names[i%6], names[(i+1)%6])
	}
	for i, name := range names {
		w.machines[name].budget = int64(6+i) * ringBytes
		w.machines[name].Created = w.now.Add(-time.Duration(i) * 10 * time.Hour)
	}
	if _, drops := w.run(100, 5*time.Second, 2, 2); drops == 0 {
		t.Error("no room was made")
	}
	if transfers, drops := w.run(100, 5*time.Second, 2, 2); transfers+drops > 0 {
		t.Errorf("still %d transfers and %d drops", transfers, drops)
	}
}

// A holder that reports new periods for an expired node must not keep its grant. The register would
// accept those periods once it has forgotten the node.
func TestGrantOfExpiredNodeIsNotRenewed(t *testing.T) {
	for _, recorded := range []period.Set{nil, {{From: 1, To: 2}}} {
		w := newWorld("a")
		w.give("gone", "a")
		if w.sampled["gone"] = recorded; recorded == nil {
			delete(w.sampled, "gone")
		}
		w.lapse()
		if o := plan(w.input(2, w.reports()), memory{}).orders["a"]; o != nil && len(o.Hold) > 0 {
			t.Errorf("with the periods %v in the register, the orders are %+v", recorded, o)
		}
	}
}
