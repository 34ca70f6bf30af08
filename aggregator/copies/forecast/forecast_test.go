package forecast

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	hour, day = 3600, 24 * 3600
	mebi      = 1 << 20
)

// A fleet is the input of a forecast.
type fleet struct {
	agents        []*inventory.Agent
	nodes         []*register.Node
	unnamed       []register.Count
	excluded      map[string]bool
	awaiting      bool
	registerBytes int
	clusterFile   int64
	memory        fill
}

// newFleet returns three full nodes with the chart's budgets for 14 days, which have run for so many seconds.
func newFleet(age int64) *fleet {
	f, now := &fleet{}, time.Now().Unix()
	stored, open := period.Set{{From: now - age, To: now}}, period.Set{{From: now - age, To: register.Forever}}
	kinds := inventory.Kinds{States: copies.Stored{Periods: stored}, Series: copies.Stored{Periods: stored}}
	usage := func(perDay, budget int64) copies.Usage {
		const openBlock = 100 << 10
		return copies.Usage{Bytes: openBlock + perDay*mebi*age/day, Budget: budget * mebi}
	}
	space := copies.Space{Samples: usage(18, 444), Changes: usage(1, 224), Series: usage(20, 672), ClusterFile: 112 * mebi}
	names := []string{"a", "b", "c"}
	for _, name := range names {
		a := &inventory.Agent{Name: name, Alive: true, At: time.Now(), Ring: open, Newest: now, Kinds: kinds, Space: space, Retention: 14 * day, Budget: 3584 * mebi}
		for _, other := range names {
			if other != name {
				a.Copies = append(a.Copies, &inventory.Copy{
					Node: other, Holder: name, Reported: stored, Kinds: kinds, Bytes: space.Samples.Bytes, SeriesBytes: space.Series.Bytes,
				})
			}
		}
		f.agents = append(f.agents, a)
		f.nodes = append(f.nodes, &register.Node{Name: name, Periods: open, Open: true, Retention: 14 * day})
	}
	return f
}

// depart adds nodes that have run for a minute.
func (f *fleet) depart(count int) {
	now := time.Now().Unix()
	for i := range count {
		f.nodes = append(f.nodes, &register.Node{Name: fmt.Sprint(i), Periods: period.Set{{From: now - 60, To: now}}, Retention: 14 * day})
	}
}

func (f *fleet) RegisterBytes() int { return f.registerBytes }

func (f *fleet) View() *inventory.View {
	view := inventory.NewView(register.NewView(0, f.nodes, f.unnamed...), f.agents...)
	view.Awaiting = f.awaiting
	return view
}

func (f *fleet) forecast() string {
	shortages, err := New(Config{
		Inventory: f, Copies: 2,
		Excluded:    func() map[string]bool { return f.excluded },
		ClusterFile: func() int64 { return f.clusterFile },
		Memory:      func(time.Duration) (float64, float64) { return f.memory.now, f.memory.expected },
	}).Shortages()
	if err != nil {
		return "unknown"
	}
	var texts []string
	for _, s := range shortages {
		text := strings.TrimSpace(fmt.Sprintf("%s %.1f %s", s.Limit, s.Need, s.Evidence))
		if s.Nodes > 0 {
			text += fmt.Sprintf(" on %s of %d", s.Node, s.Nodes)
		}
		if s.Namespace != "" {
			text += " by " + s.Namespace
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

func TestShortages(t *testing.T) {
	copiesBudget := func(f *fleet, mebibytes int64) {
		for _, a := range f.agents {
			a.Budget = mebibytes * mebi
		}
	}
	evictSeriesOfA := func(holder *inventory.Agent) { holder.Copies[0].Kinds.Series.EvictedBefore = time.Now().Unix() - day }
	for _, tt := range []struct {
		name   string
		age    int64
		change func(f *fleet)
		want   string
	}{
		{"first slot", 15, func(*fleet) {}, ""},
		{"first hour", hour, func(*fleet) {}, ""},
		{"whole retention", 14*day + hour, func(*fleet) {}, ""},
		{"no agents", day, func(f *fleet) { f.agents = nil }, ""},
		{"new aggregator", day, func(f *fleet) { f.awaiting = true }, "unknown"},
		{"released agent", day, func(f *fleet) { f.agents[0].Space = copies.Space{} }, ""},
		{"rollout", 14 * day, func(f *fleet) {
			restored := *f.agents[1].Copies[0]
			restored.Holder = "a"
			f.agents[0] = newFleet(15).agents[0]
			f.agents[0].Copies = append(f.agents[0].Copies, &restored)
			f.agents[1].Alive = false
		}, ""},
		{"scale-down after the installation", hour, func(f *fleet) { f.depart(100) }, ""},
		{"samples", day, func(f *fleet) {
			f.agents[0].Space.Samples.Budget = 70 * mebi
			f.agents[1].Space.Samples.Budget = 60 * mebi
		}, "samples 4.2 on b of 2"},
		{"samples, nearly full", 14 * day, func(f *fleet) { f.agents[0].Space.Samples.Bytes = 410 * mebi }, "samples 0.9 on a of 1"},
		{"changes", 7 * day, func(f *fleet) { f.agents[2].Space.Changes.Bytes = 168 * mebi }, "changes 1.5 on c of 1"},
		{"series", day, func(f *fleet) { f.agents[0].Space.Series.Budget = 32 * mebi }, "series 8.8 on a of 1"},
		{"series, with the namespace of the worst node", day, func(f *fleet) {
			for i, namespace := range []string{"shop", "bank", "web"} {
				f.agents[i].Space.LargestNamespace = namespace
			}
			f.agents[0].Space.Series.Budget = 40 * mebi
			f.agents[1].Space.Series.Budget = 32 * mebi
		}, "series 8.8 on b of 2 by bank"},
		{"copies", day, func(f *fleet) { copiesBudget(f, 256) }, "copies 4.2"},
		{"copies, only the excluded have room", day, func(f *fleet) {
			f.agents[0].Budget = 256 * mebi
			f.excluded = map[string]bool{"b": true, "c": true}
		}, "copies 4.2"},
		{"one holder has evicted", 2 * day, func(f *fleet) { evictSeriesOfA(f.agents[1]) }, ""},
		{"both holders have evicted", 2 * day, func(f *fleet) {
			evictSeriesOfA(f.agents[1])
			evictSeriesOfA(f.agents[2])
		}, "copies 1.0 copies_evicted"},
		{"evicted copies that are too short for a rate", minSpan / 2, func(f *fleet) {
			evictSeriesOfA(f.agents[1])
			evictSeriesOfA(f.agents[2])
		}, "copies 1.0 copies_evicted"},
		{"number of copies", 2 * day, func(f *fleet) { f.depart(440) }, "copies_per_agent 2.0"},
		{"register", 2 * day, func(f *fleet) {
			f.depart(300)
			f.registerBytes = sharedstate.MaxContent / 3
		}, "register 2.3"},
		{"register of living nodes", day, func(f *fleet) { f.registerBytes = sharedstate.MaxContent / 3 }, ""},
		{"register has dropped names", day, func(f *fleet) { f.unnamed = []register.Count{{Period: f.nodes[0].Periods[0]}} }, "register 1.0 names_dropped"},
		{"cluster log", day, func(f *fleet) { f.clusterFile = 75 * mebi }, "cluster_log 1.0 current_size"},
		{"cluster log, steady", 14 * day, func(f *fleet) { f.clusterFile = 75 * mebi }, ""},
		{"cluster log, nearly full", 14 * day, func(f *fleet) { f.clusterFile = 103 * mebi }, "cluster_log 0.9 current_size"},
		{"no budgets", day, func(f *fleet) { copiesBudget(f, 0) }, "copies 1.0 no_space"},
		{"one agent without a budget", day, func(f *fleet) { f.agents[0].Budget = 0 }, ""},
		{"no peer with a budget", day, func(f *fleet) { f.agents[0].Budget, f.agents[1].Budget = 0, 0 }, "copies 1.0 no_space"},
		{"single node without a budget", day, func(f *fleet) {
			f.agents, f.nodes = f.agents[:1], f.nodes[:1]
			copiesBudget(f, 0)
		}, ""},
		{"peers have not reported", day, func(f *fleet) {
			f.agents[1], f.agents[2] = &inventory.Agent{Name: "b"}, &inventory.Agent{Name: "c"}
		}, ""},
		{"mature cluster grows", 14 * day, func(f *fleet) {
			young := newFleet(hour).nodes[0].Periods
			for i := range 9 {
				f.nodes = append(f.nodes, &register.Node{Name: fmt.Sprint(i), Periods: young, Open: true, Retention: 14 * day})
			}
		}, "copies 1.2"},
		{"one agent reports large limits", day, func(f *fleet) {
			copiesBudget(f, 256)
			f.clusterFile = 75 * mebi
			a := f.agents[0]
			a.Retention, a.Budget, a.Space.ClusterFile = 366*day, 1<<50, 1<<50
		}, "copies 4.2, cluster_log 1.0 current_size"},
		{"memory", day, func(f *fleet) { f.memory = fill{now: 0.3, expected: 4.2} }, "cluster_log_memory 4.2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(tt.age)
				tt.change(f)
				if got := f.forecast(); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}
