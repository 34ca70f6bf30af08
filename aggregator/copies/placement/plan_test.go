package placement

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// TestRules runs rounds 5 s apart on the nodes a to e, and compares all orders that concern one node.
func TestRules(t *testing.T) {
	without := func(w *world, nodes ...string) {
		for _, n := range nodes {
			delete(w.machines, n)
			delete(w.sampled, n)
		}
	}
	zones := func(w *world, zones string) {
		for i, zone := range zones {
			w.machines[string(rune('a'+i))].Zone = string(zone)
		}
	}
	trusted := func(w *world, nodes ...string) {
		for _, n := range nodes {
			w.machines[n].Labels = labels.Set{"pool": "trusted"}
		}
	}
	onlyTrusted := func(in *input) { in.holders = labels.SelectorFromSet(labels.Set{"pool": "trusted"}) }
	want := func(n int) func(*input) { return func(in *input) { in.copies = n } }
	// replace gives a's node a new agent with an empty disk.
	replace := func(w *world) *machine {
		w.give("a", "b", "c")
		w.remove("a")
		w.now = w.now.Add(time.Minute)
		return w.join("a", 15)
	}
	for _, c := range []struct {
		name, node string
		setup      func(w *world)
		adjust     func(in *input)
		rounds     int    // 6 if zero
		orders     string // rounds are separated by ";"
		problem    string
	}{
		{name: "two copies", node: "a", setup: func(w *world) { without(w, "d", "e") }, orders: "b holds from a, c holds from a"},
		{name: "two nodes", node: "a", setup: func(w *world) { without(w, "c", "d", "e") }, orders: "b holds from a", problem: "too few copies of 2 nodes (a, b)"},
		{name: "one node", node: "a", setup: func(w *world) { without(w, "b", "c", "d", "e") }, problem: "only 1 agent can hold"},
		{name: "copies stay", node: "a", setup: func(w *world) { w.give("a", "b", "c"); zones(w, "11123"); w.join("old", 48*hour) }},
		{name: "other zones", node: "a", setup: func(w *world) { zones(w, "11123") }, orders: "d holds from a, e holds from a"},
		{name: "an old node", node: "a", setup: func(w *world) { w.give("a", "b"); w.join("old", 48*hour) }, orders: "old holds from a"},
		{name: "the emptier", node: "a", orders: "d holds from a", setup: func(w *world) {
			without(w, "e")
			w.give("a", "b")
			for i := range 30 {
				w.give(fmt.Sprint("gone", i), "b", "c")
			}
		}},
		{name: "a departed node is repaired", node: "gone", setup: func(w *world) { without(w, "c", "d", "e"); w.give("gone", "a") }, orders: "b holds from a"},
		{name: "a leaving holder is replaced, and gives", node: "gone", orders: "b holds from a, c holds from a", setup: func(w *world) {
			without(w, "d", "e")
			w.give("gone", "a")
			w.machines["a"].Leaving = "cordoned"
		}},
		{name: "a leaving node only if there is no other", node: "a", orders: "b holds from a, c holds from a", setup: func(w *world) {
			without(w, "d", "e")
			w.machines["b"].Leaving = "cordoned"
		}},
		{name: "no leaving node if there are others", node: "a", orders: "d holds from a, e holds from a", setup: func(w *world) {
			w.machines["b"].Leaving, w.machines["c"].stopping = "cordoned", true
		}},
		{name: "no agent without a budget", node: "a", orders: "d holds from a, e holds from a", problem: "No copies can be stored on 2 agents", setup: func(w *world) {
			w.machines["b"].budget, w.machines["c"].budget = 0, 0
		}},
		{name: "released agents neither hold nor give", node: "b", adjust: func(in *input) { in.nodes["b"] = Node{Name: "b"} }, setup: func(w *world) { delete(w.machines, "b") }},
		{name: "parts are joined", node: "gone", orders: "a holds from b, b holds from a", setup: func(w *world) {
			w.give("gone", "a").periods = w.ago(2*hour, 5000)
			w.give("gone", "b").periods = w.ago(5000, hour)
		}},
		{name: "a copy that does not follow", node: "a", orders: "c holds from a", setup: func(w *world) {
			c := w.give("a", "b", "c")
			c.periods, c.following = w.ago(2*hour, 60), false
		}},
		{name: "another aggregator's order is not repeated", node: "a", setup: func(w *world) {
			*w.give("a", "b", "c") = stored{issued: w.now, from: []string{"a"}}
		}},
		{name: "a slow copy is not ordered twice", node: "a", orders: "c holds from a", setup: func(w *world) {
			*w.give("a", "b", "c") = stored{issued: w.now.Add(-time.Minute)}
			w.machines["c"].stuck = true
		}},
		{name: "a stalled copy is ordered elsewhere", node: "a", rounds: 12, orders: "c holds from a; d holds from a", setup: func(w *world) {
			without(w, "e")
			*w.give("a", "b", "c") = stored{issued: w.now.Add(-time.Minute)}
			w.machines["c"].stuck = true
		}},

		{name: "restoring", node: "a", setup: func(w *world) { replace(w) }, orders: "a holds from b c, b holds from a, c holds from a"},
		{name: "no restoring of what was evicted", node: "a", setup: func(w *world) { replace(w).full = true }, orders: "b holds from a, c holds from a"},
		{name: "no restoring of what has expired", node: "a", setup: func(w *world) {
			w.sampled["a"] = w.sampled["a"].Union(w.ago(26*hour, 25*hour))
			w.give("a", "b", "c")
		}},

		{name: "release after the ring is copied", node: "a", rounds: 2, orders: "b holds from a; a exits", setup: func(w *world) {
			without(w, "c", "d", "e")
			w.machines["a"].stopping = true
		}},
		{name: "no release while an only copy is being copied", node: "a", setup: func(w *world) {
			without(w, "d", "e")
			w.give("a", "b", "c")
			w.give("gone", "a")
			w.machines["a"].stopping, w.machines["b"].stuck, w.machines["c"].stuck = true, true, true
		}},
		{name: "release if there is no place", node: "a", rounds: 1, orders: "a exits", setup: func(w *world) {
			without(w, "c", "d", "e")
			w.machines["a"].stopping, w.machines["b"].stopping = true, true
		}},

		{name: "surplus stays until its grant lapses", node: "a", setup: func(w *world) { w.give("a", "b", "c", "d") }},
		{name: "keep before drop", node: "a", orders: "c keeps; b drops", setup: func(w *world) { zones(w, "1123"); w.give("a", "b", "c", "d"); w.lapse() }},
		{name: "an only period is never dropped", node: "gone", rounds: 1, setup: func(w *world) {
			w.give("gone", "b", "c")
			w.give("gone", "a").periods = w.ago(3*hour, hour) // more than the register has
			w.machines["a"].Leaving = "cordoned"
			w.lapse()
		}},
		{name: "an expired copy", node: "gone", orders: "a drops", setup: func(w *world) { w.give("gone", "a").periods = w.ago(26*hour, 25*hour); w.lapse() }},
		{name: "a clock that is ahead expires nothing", node: "gone", adjust: func(in *input) { in.now = in.now.Add(48 * time.Hour) }, setup: func(w *world) { w.give("gone", "a") }},
		{name: "a node that the register lacks", node: "gone", setup: func(w *world) { w.give("gone", "a", "b", "c"); delete(w.sampled, "gone"); w.lapse() }},
		{name: "an excluded holder is replaced first", node: "gone", adjust: onlyTrusted, orders: "b holds from a; b keeps; a drops", problem: "too few",
			setup: func(w *world) { trusted(w, "b"); w.give("gone", "a"); w.lapse() }},
		{name: "an excluded holder without replacement", node: "gone", adjust: onlyTrusted, problem: "too few", setup: func(w *world) { w.give("gone", "a"); w.lapse() }},
		{name: "a copy without a grant is dropped, not adopted", node: "a", orders: "b holds from a; c drops; c holds from a", setup: func(w *world) {
			without(w, "d", "e")
			w.machines["c"].rejected = []string{"a"}
		}},
		{name: "a copy without a grant may be the only one", node: "gone", problem: "without a valid grant", setup: func(w *world) {
			w.sampled["gone"], w.machines["c"].rejected = w.ago(2*hour, hour), []string{"gone"}
		}},
		{name: "a clock that is ahead rejects good grants", node: "gone", rounds: 730, problem: "without a valid grant",
			adjust: func(in *input) { in.now = in.now.Add(48 * time.Hour) }, setup: func(w *world) { w.machines["c"].rejected = []string{"gone"} }},
		{name: "so does one that is behind", node: "gone", rounds: 730, problem: "without a valid grant",
			adjust: func(in *input) { in.now, in.started = in.now.Add(-2*time.Hour), time.Time{} }, setup: func(w *world) { w.machines["c"].rejected = []string{"gone"} }},
		{name: "a copy without a grant is not spared for long", node: "gone", rounds: 730, orders: "c drops", setup: func(w *world) { w.machines["c"].rejected = []string{"gone"} }},

		{name: "an only copy even without room", node: "a", orders: "b holds from a", problem: "too few", setup: func(w *world) {
			without(w, "c", "d", "e")
			w.machines["b"].budget = ringBytes / 2
		}},
		{name: "no second copy without room", node: "a", problem: "no room for all copies of 2 nodes (a, b). They need 2.0 KiB", setup: func(w *world) {
			without(w, "d", "e")
			w.give("a", "b")
			w.give("b", "a")
			w.machines["c"].budget = ringBytes / 2
		}},
		{name: "evicted blocks are not fetched again", node: "gone", problem: "deleted the oldest blocks", setup: func(w *world) {
			without(w, "c", "d", "e")
			c := w.give("gone", "a", "b")
			c.periods, c.evictedBefore = w.ago(5000, hour), w.now.Unix()-5000
		}},
		{name: "departed nodes make room first", node: "gone", orders: "b keeps; c drops", problem: "no room", setup: func(w *world) {
			without(w, "d", "e")
			w.give("a", "b", "c")
			w.give("b", "a", "c")
			w.give("gone", "b", "c")
			w.machines["c"].budget, w.machines["a"].budget = 3*ringBytes, 3*ringBytes
			w.give("c", "a", "b")
		}},

		{name: "no copies: none ordered", node: "a", adjust: want(0), setup: func(*world) {}},
		{name: "no copies: another aggregator's stay", node: "a", adjust: want(0), setup: func(w *world) { w.give("a", "b", "c") }},
		{name: "no copies: a stopping agent does not wait", node: "a", rounds: 1, adjust: want(0), orders: "a exits", setup: func(w *world) {
			w.give("a", "b", "c")
			w.machines["a"].stopping = true
		}},
		{name: "no copies: lapsed ones go", node: "a", adjust: want(0), orders: "b drops, c drops", setup: func(w *world) { w.give("a", "b", "c"); w.lapse() }},
		{name: "a new aggregator drops nothing", node: "a", setup: func(w *world) { w.give("a", "b", "c"); w.lapse() },
			adjust: func(in *input) { in.copies, in.started = 0, in.now.Add(-time.Minute) }},
		{name: "a new aggregator waits for silent agents", node: "a", adjust: func(in *input) { in.started = in.now },
			setup: func(w *world) { w.give("a", "b", "c"); w.machines["c"].down = true }},
		{name: "a minority replaces nothing at first", node: "gone", problem: "reaches only 2 of 5", setup: func(w *world) {
			w.give("gone", "a", "c")
			w.machines["c"].down, w.machines["d"].down, w.machines["e"].down = true, true, true
		}},
		{name: "but it does later", node: "gone", rounds: 70, orders: "b holds from a", problem: "reaches only", setup: func(w *world) {
			w.give("gone", "a", "c")
			w.machines["c"].down, w.machines["d"].down, w.machines["e"].down = true, true, true
		}},
		{name: "a minority drops nothing", node: "gone", rounds: 70, adjust: want(0), setup: func(w *world) {
			w.give("gone", "a", "b")
			w.lapse()
			w.machines["c"].down, w.machines["d"].down, w.machines["e"].down = true, true, true
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld("a", "b", "c", "d", "e")
			c.setup(w)
			var res result
			var got []string
			if c.rounds == 0 {
				c.rounds = 6
			}
			for range c.rounds {
				in := w.input(2, w.reports())
				if c.adjust != nil {
					c.adjust(&in)
				}
				last := res.memory
				if res = plan(in, last); !reflect.DeepEqual(res, plan(in, last)) {
					t.Fatal("the same input gives two results")
				}
				if lines := ordersFor(c.node, res.orders); lines != nil {
					got = append(got, strings.Join(lines, ", "))
				}
				for name, o := range res.orders {
					w.obey(w.machines[name], o)
				}
				w.pass(5 * time.Second)
			}
			if got := strings.Join(got, "; "); got != c.orders {
				t.Errorf("orders: %q, want %q", got, c.orders)
			}
			if problems := strings.Join(res.status.Problems, "\n"); !strings.Contains(problems, c.problem) {
				t.Errorf("problems: %q, want %q", problems, c.problem)
			}
		})
	}
}

// run runs rounds of aggregators with the given values of --copies, and counts their transfers and drops.
func (w *world) run(rounds int, every time.Duration, wants ...int) (transfers, drops int) {
	memories := make([]memory, len(wants))
	for range rounds {
		for i, want := range wants {
			res := plan(w.input(want, w.reports()), memories[i])
			memories[i] = res.memory
			for name, o := range res.orders {
				w.obey(w.machines[name], o)
				drops += len(o.Drop)
				for _, h := range o.Hold {
					transfers += min(1, len(h.From))
				}
			}
		}
		w.pass(every)
	}
	return transfers, drops
}

func numbered(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("node-", i))
	}
	return names
}

func TestDifferentSettingsDoNotFight(t *testing.T) {
	w := newWorld(numbered(8)...)
	if transfers, drops := w.run(500, 15*time.Second, 3, 0, 1); transfers != 3*8 || drops != 0 {
		t.Errorf("during the rollout: %d transfers and %d drops, want 24 and 0", transfers, drops)
	}
	if transfers, drops := w.run(200, 15*time.Second, 1, 1); transfers != 0 || drops != 2*8 {
		t.Errorf("after it: %d transfers and %d drops, want 0 and 16", transfers, drops)
	}
}

func TestStalledCopiesDoNotSpread(t *testing.T) {
	w := newWorld(numbered(12)...)
	for _, m := range w.machines {
		m.stuck = true
	}
	w.run(100, 15*time.Second, 2)
	for node := range w.machines {
		if holders := w.holders(node); len(strings.Fields(holders)) != 2+maxStalled {
			t.Errorf("%s is on %s", node, holders)
		}
	}
}

func TestFollowsAreLimited(t *testing.T) {
	w := newWorld(numbered(150)...)
	old := w.join("old", 48*hour)
	w.run(20, time.Second, 2)
	if len(old.copies) != maxOldFollows {
		t.Errorf("the old node follows %d nodes, want %d", len(old.copies), maxOldFollows)
	}

	w = newWorld(numbered(150)...)
	for name, m := range w.machines {
		if name != "node-0" && name != "node-1" {
			m.budget = 0
		}
	}
	if transfers, _ := w.run(1, time.Second, 2); transfers != 2*maxTaking {
		t.Errorf("%d transfers at once, want %d", transfers, 2*maxTaking)
	}
	w.run(20, time.Second, 2)
	if s := plan(w.input(2, w.reports()), memory{}).status; s.Complete != 2*maxFollows || s.Uncopied != 150-2*maxFollows {
		t.Errorf("%d copies and %d nodes without one, want first copies only", s.Complete, s.Uncopied)
	}
}

func TestGrantsAndExpiry(t *testing.T) {
	w := newWorld("a", "b")
	w.give("b", "a")
	c := w.give("a", "b")
	last := plan(w.input(1, w.reports()), memory{})
	if len(last.orders) != 2 {
		t.Errorf("first orders for %d agents, want all, so that they wait for their release", len(last.orders))
	}
	in := w.input(1, w.reports())
	if res := plan(in, last.memory); len(res.orders) > 0 || res.pending {
		t.Errorf("a quiet fleet gets the orders %v", res.orders)
	}
	renewal := &copies.Orders{Hold: []copies.Hold{{Node: "a"}}, ExpireBefore: w.now.Unix() - register.DefaultRetention}
	in.renewBefore = w.now
	if got := plan(in, last.memory).orders["b"]; !reflect.DeepEqual(got, renewal) {
		t.Errorf("with a new CA: %+v, want %+v", got, renewal)
	}
	c.issued = w.now.Add(-copies.RenewAfter)
	in = w.input(1, w.reports())
	in.now = in.now.Add(time.Minute) // ahead of the agent's clock
	if got := plan(in, last.memory).orders["b"]; !reflect.DeepEqual(got, renewal) {
		t.Errorf("with an old grant: %+v, want %+v", got, renewal)
	}
	if res := plan(w.input(0, w.reports()), memory{}); len(res.orders) > 0 {
		t.Errorf("--copies=0 gives the orders %v", res.orders)
	}
}

// BenchmarkRound measures a round in which 1 % of the holders have begun to leave.
func BenchmarkRound(b *testing.B) {
	for _, living := range []int{500, 5000} {
		b.Run(fmt.Sprintf("living=%d,departed=%d", living, 6*living), func(b *testing.B) {
			names := numbered(living)
			w := newWorld(names...)
			for i, name := range slices.Concat(names, numbered(7 * living)[living:]) {
				w.give(name, names[(i+1)%living], names[(i+2)%living])
			}
			for i, name := range names {
				m := w.machines[name]
				m.Zone = fmt.Sprint(i % 3)
				if i%20 == 1 {
					m.Created = w.now.Add(-48 * time.Hour)
				} else if i%100 == 0 {
					m.Leaving = "cordoned"
				}
			}
			in := w.input(2, w.reports())
			b.ReportAllocs()
			for b.Loop() {
				if s := plan(in, memory{}).status; s.Living != living || s.Departed != 6*living || s.Making == 0 {
					b.Fatalf("%d living, %d departed, %d transfers", s.Living, s.Departed, s.Making)
				}
			}
		})
	}
}
