package replicas

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// The tests count minutes from origin. The clock of package synctest begins at minute 100.
const (
	origin = 946684800 - 100*60
	open   = -1 // the end of an open period
)

// minutes returns the set with the given bounds.
func minutes(bounds ...int64) (s period.Set) {
	for i := 0; i < len(bounds); i += 2 {
		p := period.Period{From: origin + 60*bounds[i], To: origin + 60*bounds[i+1]}
		if bounds[i+1] == open {
			p.To = register.Forever
		}
		s = append(s, p)
	}
	return s
}

func text(from, to int64) string { return fmt.Sprintf("%d-%d", (from-origin)/60, (to-origin)/60) }

// An agent is what the inventory lists of an agent, and how it really responds for the node "n".
type agent struct {
	name            string
	listed, stored  period.Set // stored defaults to listed
	following, dead bool
	fails, empty    bool
}

// A world is the node "n" and the agents that have its history.
type world struct {
	entry      register.Node
	departed   bool
	agents     []agent
	unreported bool
	awaiting   bool
}

func (w *world) node() Node {
	entry := w.entry
	entry.Name, entry.Open = "n", entry.Periods.Bounds().To == register.Forever
	var all []*inventory.Agent
	for _, a := range w.agents {
		report := &inventory.Agent{Name: a.name, Alive: !a.dead, At: time.Now(), Ring: a.listed}
		if a.name != "n" {
			c := &inventory.Copy{Node: "n", Holder: a.name, Reported: a.listed, Periods: a.listed, Following: a.following, Namespaces: []string{"shop"}}
			if a.following {
				c.Periods = extend(a.listed, a.listed.Bounds().To).Intersect(entry.Periods)
			}
			report.Ring, report.Copies = nil, []*inventory.Copy{c}
		}
		all = append(all, report)
	}
	if w.unreported {
		all = append(all, &inventory.Agent{Name: "new", Alive: true})
	}
	view := inventory.NewView(register.NewView(0, []*register.Node{&entry}), all...)
	view.Awaiting = w.awaiting
	return Of(view, "n", !w.departed)
}

// read chooses replicas until they deliver, as a query does.
func (w *world) read(p period.Period) (Node, []agents.Piece) {
	n := w.node()
attempts:
	for {
		pieces := n.Choose(p)
		for _, piece := range pieces {
			i := slices.IndexFunc(w.agents, func(a agent) bool { return a.name == piece.Agent })
			if i < 0 || w.agents[i].fails || w.agents[i].dead {
				n.Fail(piece.Agent)
				continue attempts
			}
			stored := w.agents[i].stored
			if stored == nil && !w.agents[i].empty {
				stored = w.agents[i].listed.Within(minutes(-10000, 100)[0])
			}
			if n.Observe(piece.Agent, stored); !n.Suffice(p, pieces) {
				continue attempts
			}
		}
		return n, pieces
	}
}

func TestChoose(t *testing.T) {
	running, ended := register.Node{Periods: minutes(0, open)}, register.Node{Periods: minutes(0, 50), Copied: true}
	own, follower := agent{name: "n", listed: minutes(0, open)}, agent{name: "a", listed: minutes(0, 89), stored: minutes(0, 90), following: true}
	down := agent{name: "n", listed: minutes(0, 89), dead: true}
	for name, c := range map[string]struct {
		world
		from, to int64
		want     string
	}{
		"steady": {world{entry: running, agents: []agent{own, follower}}, 10, 101, "n 10-101"},
		"the kubelet has failed since the report": {
			world{entry: running, agents: []agent{{name: "n", listed: own.listed, stored: minutes(0, 90, 95, 97)}, follower}}, 10, 101, "n 10-101",
		},
		"expired":                     {world{entry: register.Node{Periods: minutes(-5000, open)}, agents: []agent{{name: "n", listed: minutes(-1340, open)}}}, -4000, 100, "n -4000-100"},
		"no entry":                    {world{agents: []agent{{name: "n", empty: true}}}, 10, 20, "n 10-20"},
		"no entry, down":              {world{}, 10, 20, "missing 10-20 on n"},
		"released, before first seen": {world{entry: register.Node{Periods: minutes(50, open), Unreported: true}}, 10, 20, "missing 10-20 on n"},
		"down, the past":              {world{entry: running, agents: []agent{down, follower}}, 10, 90, "a 10-90"},
		"down, until now":             {world{entry: running, agents: []agent{down, follower}}, 10, 100, "a 10-100, missing 90-100 on n"},
		"down and noticed":            {world{entry: ended, agents: []agent{{name: "a", listed: minutes(0, 50)}}}, 10, 100, "a 10-100, missing 50-100 on n"},
		"down without copies":         {world{entry: running, agents: []agent{down}}, 10, 20, "missing 10-20 on n"},
		"the longer follower": {
			world{entry: running, agents: []agent{down, follower, {name: "b", listed: minutes(0, 89), stored: minutes(0, 91), following: true}}}, 10, 100,
			"b 10-100, missing 91-100 on n",
		},
		"a follower has lost a block since its report": {
			world{entry: running, agents: []agent{down, {name: "a", listed: minutes(0, 89), stored: minutes(0, 30, 45, 90), following: true}}}, 10, 90,
			"a 10-90, missing 30-45 on n",
		},
		"a follower has lost a block that the agent lacks": {
			world{entry: running, agents: []agent{{name: "n", listed: minutes(80, open)}, {name: "a", listed: minutes(0, 89), stored: minutes(0, 30, 45, 90), following: true}}}, 10, 60,
			"a 10-60, no_copy 30-45",
		},
		"departed":                  {world{entry: ended, departed: true, agents: []agent{{name: "a", listed: minutes(0, 50)}}}, 10, 100, "a 10-100"},
		"departed, not noticed yet": {world{entry: running, departed: true, agents: []agent{follower}}, 10, 100, "a 10-100"},
		"departed before":           {world{entry: ended, departed: true, agents: []agent{{name: "a", listed: minutes(0, 50)}}}, 50, 100, ""},
		"a holder fails": {
			world{entry: ended, departed: true, agents: []agent{{name: "a", listed: minutes(0, 50), fails: true}, {name: "b", listed: minutes(20, 50)}}}, 10, 100,
			"b 10-100, missing 10-20 on a",
		},
		"the holder is down":     {world{entry: ended, departed: true, agents: []agent{{name: "a", listed: minutes(0, 50), dead: true}}}, 10, 100, "missing 10-50 on a"},
		"the copy was dropped":   {world{entry: ended, departed: true, agents: []agent{{name: "a", listed: minutes(0, 50), empty: true}}}, 10, 100, "a 10-100, holders_gone 10-50"},
		"holders gone":           {world{entry: ended, departed: true}, 10, 100, "holders_gone 10-50"},
		"an agent may yet join":  {world{entry: ended, departed: true, awaiting: true}, 10, 100, "missing 10-50 on "},
		"an agent has no report": {world{entry: ended, departed: true, unreported: true}, 10, 100, "missing 10-50 on "},
		"never copied":           {world{entry: register.Node{Periods: minutes(0, 20, 30, 50)}, departed: true}, 10, 100, "no_copy 10-20, no_copy 30-50"},
		"evicted": {
			world{entry: register.Node{Periods: minutes(0, 50), Copied: true, EvictedBefore: origin + 20*60}, departed: true, agents: []agent{{name: "a", listed: minutes(30, 50)}}}, 10, 100,
			"a 10-100, no_room 10-20, holders_gone 20-30",
		},
		"two parts": {
			world{entry: ended, departed: true, agents: []agent{{name: "a", listed: minutes(0, 30)}, {name: "b", listed: minutes(15, 50)}}}, 10, 100, "a 10-15, b 15-50",
		},
		"a new disk": {
			world{entry: register.Node{Periods: minutes(0, 50, 52, open)}, agents: []agent{{name: "n", listed: minutes(52, open)}, {name: "a", listed: minutes(0, 50)}}}, 10, 100,
			"a 10-50, n 52-100",
		},
		"a new disk, not reported yet": {
			world{entry: running, agents: []agent{{name: "n", listed: own.listed, stored: minutes(92, 100)}, follower}}, 10, 100, "a 10-92, n 92-100",
		},
		"a new disk without copies": {world{entry: running, agents: []agent{{name: "n", listed: own.listed, stored: minutes(92, 100)}}}, 10, 100, "n 10-100, no_copy 10-92"},
		"restored since the report": {
			world{entry: running, agents: []agent{{name: "n", listed: minutes(92, open), stored: minutes(0, 100)}}}, 10, 100, "n 10-100",
		},
		"a lagging follower does not replace the agent": {
			world{entry: running, agents: []agent{{name: "n", listed: minutes(80, open)}, follower}}, 10, 100, "a 10-89, n 89-100",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := minutes(c.from, c.to)[0]
				n, pieces := c.read(p)
				var got []string
				for _, piece := range pieces {
					got = append(got, piece.Agent+" "+text(piece.From, piece.To))
				}
				rest := n.Rest(p, n.Served(pieces))
				for _, m := range rest.Missing {
					got = append(got, "missing "+text(m.From, m.To)+" on "+rest.Agent)
				}
				for _, l := range rest.Lost {
					got = append(got, l.Why+" "+text(l.From, l.To))
				}
				if got := strings.Join(got, ", "); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

// Whatever the inventory lists, each sampled second of a departed node is read once or reported.
func TestEachSecondIsReadOnceOrReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(1, 2))
		random := func() period.Set {
			a, b := r.Int64N(90), r.Int64N(90)
			return minutes(a, a+1+r.Int64N(90-a)).Union(minutes(b, b+1+r.Int64N(10)))
		}
		for range 5000 {
			w := world{entry: register.Node{Periods: random()}, departed: true}
			for _, name := range []string{"a", "b", "c"} {
				a := agent{name: name, listed: random().Intersect(w.entry.Periods), fails: r.IntN(5) == 0, empty: true}
				if a.stored = a.listed; r.IntN(3) == 0 {
					a.stored = random().Intersect(w.entry.Periods)
				}
				w.agents = append(w.agents, a)
			}
			p := random().Bounds()
			n, pieces := w.read(p)
			rest := n.Rest(p, n.Served(pieces))
			parts := slices.Clone(rest.Missing)
			for _, l := range rest.Lost {
				parts = append(parts, period.Period{From: l.From, To: l.To})
			}
			for _, piece := range pieces {
				parts = append(parts, w.agents[piece.Agent[0]-'a'].stored.Within(piece.Period)...)
			}
			if want := w.entry.Periods.Within(p); !slices.Equal(period.Of(parts...), want) || parts.Seconds() != want.Seconds() {
				t.Fatalf("%+v in %v: pieces %v, rest %+v", w, p, pieces, rest)
			}
		}
	})
}

func TestNodeOfAPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := world{entry: register.Node{Periods: minutes(10, 20, 30, 50)}, agents: []agent{{name: "a", listed: minutes(10, 20)}}}
		expected := w.node()
		w.departed = true
		departed := w.node()
		before, between := minutes(0, 10)[0], minutes(22, 25)[0]
		if expected.Existed(before) || !expected.Existed(between) || departed.Existed(between) || !departed.Existed(minutes(49, 60)[0]) {
			t.Error("Existed is wrong")
		}
		if expected.Observe("n", minutes(5, 50)); !expected.Existed(before) {
			t.Error("the samples that the agent has do not count")
		}
		if expected.End() != 0 || departed.End() != origin+50*60 {
			t.Errorf("ends %d and %d", expected.End(), departed.End())
		}
		want := []query.Gap{{From: origin + 20*60, To: origin + 30*60 - 15}}
		for _, reported := range [][]query.Gap{nil, want} {
			if got := expected.Gaps(between, 15*time.Second, reported); !slices.Equal(got, want) {
				t.Errorf("gaps %v, want %v", got, want)
			}
		}
		for _, c := range []struct {
			namespace      string
			to             int64
			indexed        period.Set
			found, unknown bool
		}{
			{"shop", 20, nil, true, false},
			{"other", 20, nil, false, false},
			{"other", 40, nil, false, true},
			{"shop", 40, minutes(0, 40), false, false},
		} {
			if found, unknown := departed.Contents(minutes(0, c.to)[0], c.indexed, func(s string) bool { return s == c.namespace }); found != c.found || unknown != c.unknown {
				t.Errorf("%+v: found %v, unknown %v", c, found, unknown)
			}
		}
	})
}
