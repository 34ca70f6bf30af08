package changelog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A fleet is a set of agents that store their logs in memory.
type fleet struct {
	mu      sync.Mutex
	members []roster.Member
	changed chan struct{} // closed when members changes
	logs    map[string]state.Log
	down    bool
	updates []string
	// seams holds the result of [seam] for all stored updates, until a later one covers it.
	seams     period.Set
	retention func() time.Duration
}

func newFleet(nodes ...string) *fleet {
	f := &fleet{logs: map[string]state.Log{}, changed: make(chan struct{}), retention: day}
	for _, node := range nodes {
		f.members = append(f.members, roster.Member{Name: node, Capabilities: roster.CanRecord})
	}
	return f
}

// with calls do while no update is being applied.
func (f *fleet) with(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := slices.Clone(f.members)
	do()
	if !slices.Equal(f.members, before) {
		close(f.changed)
		f.changed = make(chan struct{})
	}
}

func (f *fleet) SendChanges(_ context.Context, node string, u state.Update) error {
	time.Sleep(100 * time.Millisecond)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.updates = append(f.updates, fmt.Sprintf("%t %s", u.Partial, show(u.Log)))
	if f.down {
		return errors.New("connection refused")
	}
	if err := u.Validate(); err != nil {
		panic(err)
	}
	stored := f.logs[node]
	l, err := stored.Apply(u)
	if err == nil {
		f.seams = f.seams.Subtract(u.Watched).Union(seam(stored, u))
		f.logs[node] = l
	}
	return err
}

// take returns the updates since its last call.
func (f *fleet) take() (updates []string) {
	f.with(func() { updates, f.updates = f.updates, nil })
	return updates
}

func (f *fleet) log(node string) (l state.Log) {
	f.with(func() { l = f.logs[node] })
	return l
}

// serve runs a recorder and its sender until stop is called or the test ends.
func (f *fleet) serve(t *testing.T, r *Recorder) (s *Sender, stop func()) {
	s = NewSender(SenderConfig{Recorder: r, Agents: f, Retention: f.retention, Members: func() (members []roster.Member, changed <-chan struct{}) {
		f.with(func() { members, changed = slices.Clone(f.members), f.changed })
		return members, changed
	}}, NewMetrics(r, prometheus.NewRegistry()), slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { r.Run(ctx, f.retention) })
	wg.Go(func() { s.Run(ctx) })
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	time.Sleep(roundInterval / 2) // Tests then act between two rounds.
	return s, stop
}

// An agent confirms the first update, so history that it omits is never sent.
func TestFirstUpdateIsWholeWhileRetentionIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{}, pod("p", "a", "Running", 1))
		time.Sleep(2 * DefaultRetention)
		f := newFleet("a")
		f.retention = func() time.Duration { return 0 }
		f.serve(t, r)
		time.Sleep(2 * roundInterval)
		expect(t, "stored", f.log("a"), "[0,172802) p: Running@0")
	})
}

func TestDelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := newFleet("a"), watching(Config{}, pod("p", "a", "Pending", 1), pod("q", "a", "Running", 2))
		_, stop := f.serve(t, r)
		after := func(what string, d time.Duration, want ...string) {
			t.Helper()
			time.Sleep(d)
			if got := f.take(); !slices.Equal(got, want) {
				t.Errorf("%s:\n got %q\nwant %q", what, got, want)
			}
		}
		after("first", 10*time.Second, "false [0,2) p: Pending@0 q: Running@0")
		r.Record(pod("p", "a", "Running", 3))
		expect(t, "tail", r.Tail("a", nil, false).Log, "[1,11) p: Pending@0 Running@10")
		after("change", 10*time.Second, "true [1,16) p: Pending@0 Running@10")
		r.Replace(state.KindPod, []Change{pod("p", "a", "Running", 4), pod("q", "a", "Running", 2)})
		after("relist", 100*time.Second)
		expect(t, "lingering", r.NodeLog("a", nil), "[0,121) p: Pending@0 Running@10 q: Running@0")
		after("quiet", 20*time.Second)
		expect(t, "dropped", r.NodeLog("a", nil), "[11,141) p: Running@10 q: Running@0")

		f.with(func() { delete(f.logs, "a") })
		r.Record(deleted(pod("q", "", "", 5)))
		after("gap", 15*time.Second, "true [15,151) q: Running@0 end@140", "false [11,152) p: Running@10 q: Running@0 end@140")
		f.with(func() { f.members[0].Start = time.Now() })
		after("restart", 5*time.Second, "false [11,156) p: Running@10 q: Running@0 end@140")

		time.Sleep(time.Hour)
		if n, lag := len(f.take()), time.Now().Unix()-f.log("a").Watched.Bounds().To; n < 11 || n > 25 || lag > 301 {
			t.Errorf("%d updates in a quiet hour, and the log ends %d s ago", n, lag)
		}
		stop()
		expect(t, "after the exit", f.log("a"), "[11,3761) p: Running@10 q: Running@0 end@140")
	})
}

func TestChangesAreCollected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := newFleet("a"), watching(Config{}, pod("p", "a", "1", 1))
		f.serve(t, r)
		at(2)
		f.take()
		for _, second := range []int64{3, 8, 14, 15, 17} {
			at(second)
			time.Sleep(time.Second / 2)
			r.Record(pod("p", "a", fmt.Sprint(second), uint64(second)))
		}
		at(60)
		want := []string{
			"true [1,16) p: 1@0 3@3 8@8 14@14",
			// The first update has covered this change's second, so its correction does not wait.
			"true [15,17) p: 1@0 3@3 8@8 14@14 15@15",
			"true [16,31) p: 1@0 3@3 8@8 14@14 15@15 17@17",
		}
		if got := f.take(); !slices.Equal(got, want) {
			t.Errorf("got %q\nwant %q", got, want)
		}
	})
}

func TestUndeliveredHistoryStays(t *testing.T) {
	for name, c := range map[string]struct {
		fault    func(*fleet, *Recorder)
		attempts int // at most
		problems int
	}{
		"failing agent":  {func(f *fleet, _ *Recorder) { f.down = true }, 25, 1},
		"released agent": {func(f *fleet, _ *Recorder) { f.members[0].Capabilities = 0 }, 0, 1},
		"no agent":       {func(f *fleet, _ *Recorder) { f.members = nil }, 0, 0},
		"failing watch":  {func(_ *fleet, r *Recorder) { r.SetStatus(state.KindPod, Status{Failing: "timeout"}) }, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, r := newFleet("a"), watching(Config{}, pod("p", "a", "Running", 1))
				s, _ := f.serve(t, r)
				time.Sleep(5 * time.Second)
				f.take()
				f.with(func() { c.fault(f, r) })
				r.Record(deleted(pod("p", "", "", 2)))
				time.Sleep(595 * time.Second)
				expect(t, "memory", r.NodeLog("a", nil), "[0,601) p: Running@0 end@5")
				if n := len(f.take()); n > c.attempts {
					t.Errorf("%d attempts", n)
				}
				if p := Page(r, s, new(Handover), NewArchive(ArchiveConfig{}, slog.New(slog.DiscardHandler))).Data().(page); len(p.Problems) != c.problems || p.WaitingNodes != 1 {
					t.Errorf("the page is %+v", p)
				}
			})
		})
	}
}

func TestHistoryOfDyingNodeStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := newFleet("a"), watching(Config{}, pod("p", "a", "Running", 1))
		f.serve(t, r)
		r.Record(pod("p", "a", "Failed", 2))
		time.Sleep(30 * time.Second)
		f.with(func() { f.members = nil })
		time.Sleep(570 * time.Second)
		expect(t, "memory", r.NodeLog("a", nil), "[0,601) p: Running@0 Failed@0")
	})
}

func TestFailuresOfStoppingAgentAreNotCounted(t *testing.T) {
	for _, stopping := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f, r := newFleet("a"), watching(Config{}, pod("p", "a", "Running", 1))
			s, _ := f.serve(t, r)
			time.Sleep(5 * time.Second)
			f.take()
			f.with(func() { f.down, f.members[0].Stopping = true, stopping })
			r.Record(pod("p", "a", "Failed", 2))
			time.Sleep(time.Minute)
			if len(f.take()) == 0 {
				t.Errorf("stopping is %t, and no update was sent", stopping)
			}
			failed := testutil.ToFloat64(s.metrics.updates.WithLabelValues("failed"))
			if counted := failed > 0; counted == stopping {
				t.Errorf("stopping is %t, and %v failures are counted", stopping, failed)
			}
		})
	}
}

func TestNothingIsSentWhenOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet("a")
		_, stop := f.serve(t, watching(Config{Off: true}, pod("p", "a", "Running", 1)))
		time.Sleep(time.Minute)
		if stop(); len(f.updates) > 0 {
			t.Errorf("sent %q", f.updates)
		}
	})
}

func TestFirstUpdatesArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes []string
		r := watching(Config{})
		for i := range 3 * maxWhole {
			nodes = append(nodes, strconv.Itoa(i))
			r.Record(pod(nodes[i], nodes[i], "Running", 1))
		}
		f := newFleet(nodes...)
		f.serve(t, r)
		time.Sleep(roundInterval / 4)
		for round, want := range []int{maxWhole, maxWhole, maxWhole, 0} {
			time.Sleep(roundInterval)
			if n := len(f.take()); n != want {
				t.Errorf("round %d has %d updates, want %d", round, n, want)
			}
		}
	})
}

func TestPastChangesAreDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := newFleet("a"), New(Config{})
		r.ReplaceAt(state.KindNode, epoch-80000, nil)
		r.ReplaceAt(state.KindPod, epoch-80000, []Change{pod("p", "a", "Pending", 0)})
		f.serve(t, r)
		time.Sleep(2 * time.Second)
		past := pod("p", "a", "Running", 0)
		past.At = epoch - 40000
		r.Record(past)
		time.Sleep(storeInterval)
		expect(t, "agent", f.log("a"), "[-80000,16) p: Pending@-80000 Running@-40000")
	})
}

// TestRandomFaults compares what a query would read with a recorder that drops nothing. The agent
// fails and loses its disk, history is evicted, and aggregators replace each other.
func TestRandomFaults(t *testing.T) {
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			dice, cfg := rand.New(rand.NewPCG(seed, 0)), Config{Budget: 1 << (13 + seed%3*4)}
			f, truth, r := newFleet("a"), watching(Config{}), watching(cfg)
			_, stop := f.serve(t, r)
			lossless := seed%3 == 2
			var running []Change
			for step := range uint64(250) {
				time.Sleep(time.Duration(dice.IntN(4)*dice.IntN(8)) * time.Second)
				c, i := pod(fmt.Sprint("p", step), "a", fmt.Sprint(step), step+1), dice.IntN(len(running)+2)
				switch {
				case i >= len(running):
					running = append(running, c)
				case dice.IntN(3) == 0:
					c.Ref, c.Object = running[i].Ref, nil
					running = slices.Delete(running, i, i+1)
				default:
					c.Ref = running[i].Ref
					running[i] = c
				}
				truth.Record(c)
				r.Record(c)
				switch dice.IntN(40) {
				case 0, 1:
					f.with(func() { f.down = !f.down })
				case 2:
					if !lossless {
						f.with(func() { delete(f.logs, "a") })
					}
				case 3:
					next := watching(cfg, slices.Clone(running)...)
					newHandover(next, r).Run(t.Context())
					stop()
					time.Sleep(time.Second - time.Duration(time.Now().Nanosecond()))
					r = next
					_, stop = f.serve(t, r)
				}
				stored := f.log("a")
				tail := r.Tail("a", nil, false)
				got, err := stored.Apply(tail)
				if err != nil {
					tail = r.Tail("a", nil, true)
					got, _ = stored.Apply(tail)
				}
				want := truth.NodeLog("a", nil)
				if lossless && !slices.Equal(got.Watched, want.Watched) {
					t.Fatalf("seed %d, step %d: watched %v, want %v", seed, step, got.Watched, want.Watched)
				}
				if err := got.Validate(); err != nil {
					t.Fatalf("seed %d, step %d: %v", seed, step, err)
				}
				if !lossless {
					var seams period.Set
					f.with(func() { seams = f.seams })
					seams = seams.Subtract(tail.Watched).Union(seam(stored, tail))
					got.Watched = got.Watched.Subtract(seams)
				}
				if step%10 == 9 {
					compare(t, fmt.Sprintf("seed %d, step %d, stored", seed, step), got, want)
					compare(t, fmt.Sprintf("seed %d, step %d, memory", seed, step), r.NodeLog("a", nil), want)
				}
			}
			checkSizes(t, r)
		})
	}
}

// seam returns the last second of a stored log, unless an update covers it again. An update covers the second
// in which it is sent, so a later change in that second is missing if it is evicted before it is delivered.
func seam(stored state.Log, u state.Update) period.Set {
	if len(stored.Watched) == 0 {
		return nil
	}
	end := stored.Watched.Bounds().To
	return period.Of(period.Period{From: end - 1, To: end}).Subtract(u.Watched)
}

// compare checks that two logs have the same states in the time that the first has watched.
func compare(t *testing.T, what string, got, want state.Log) {
	t.Helper()
	states := func(l state.Log) string {
		all := map[string]period.Set{}
		for _, h := range l.Histories {
			for p, o := range h.States() {
				if watched := got.Watched.Within(p); watched != nil {
					all[h.Name+" "+o.Pod.Phase] = watched
				}
			}
		}
		text, _ := json.Marshal(all)
		return string(text)
	}
	if err := got.Validate(); err != nil || states(got) != states(want) {
		t.Fatalf("%s: %v\n got %s\nwant %s", what, err, show(got), show(want))
	}
}

func TestLinger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{Linger: 150 * time.Second}, pod("p", "a", "Pending", 1))
		newFleet("a").serve(t, r)
		time.Sleep(10 * time.Second)
		r.Record(pod("p", "a", "Running", 2))
		time.Sleep(150 * time.Second)
		expect(t, "lingering", r.NodeLog("a", nil), "[0,161) p: Pending@0 Running@10")
		time.Sleep(20 * time.Second)
		expect(t, "dropped", r.NodeLog("a", nil), "[11,181) p: Running@10")
	})
}
