package inventory

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
)

const (
	epoch   = 946684800 // the start of a synctest bubble
	slot    = 15
	forever = register.Forever
)

var silent = slog.New(slog.DiscardHandler)

// set returns periods from pairs of seconds since the epoch.
func set(bounds ...int64) (s period.Set) {
	for pair := range slices.Chunk(bounds, 2) {
		s = append(s, period.Period{From: epoch + pair[0], To: min(epoch+pair[1], forever)})
	}
	return s
}

// at sleeps until a number of seconds after the epoch, and waits for the inventory.
func at(seconds int64) {
	time.Sleep(time.Until(time.Unix(epoch+seconds, 0)))
	synctest.Wait()
}

// A fake is an agent that samples from its start until it dies.
type fake struct {
	roster.Member
	died   time.Time
	hangs  bool
	polls  int
	ahead  time.Duration // of its clock
	cpus   float64       // of its Node, besides 4
	copies []copies.Copy // those without periods follow their node
}

// A fleet implements the collaborators of an inventory.
type fleet struct {
	hardware.Source
	t     *testing.T
	id    *identity.Source
	store sharedstate.Store

	rosterChanges, nodeChanges broadcast.Signal
	passes                     int

	mu       sync.Mutex
	agents   map[string]*fake
	expected map[string]int64 // the creation time of each Node
}

func newFleet(t *testing.T, nodes ...string) *fleet {
	f := &fleet{t: t, id: newIdentity(t), store: new(sharedstate.Memory), agents: map[string]*fake{}, expected: map[string]int64{}}
	for _, name := range nodes {
		f.add(name)
	}
	return f
}

// newIdentity returns an aggregator's identity under a new CA.
func newIdentity(t *testing.T) *identity.Source {
	authority, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	peer, roots := identity.Peer{Role: identity.Aggregator, Name: "aggregator"}, x509.NewCertPool()
	roots.AddCert(authority.Cert)
	cert, err := authority.IssueInMemory(peer)
	id := identity.New(peer, silent, prometheus.NewRegistry())
	if err = errors.Join(err, id.Install(cert, roots)); err != nil {
		t.Fatal(err)
	}
	return id
}

func (f *fleet) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
	f.rosterChanges.Notify()
	f.nodeChanges.Notify()
}

func (f *fleet) read(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fleet) add(name string) {
	f.change(func() {
		f.agents[name] = &fake{Member: roster.Member{Name: name, Start: time.Now(), Capabilities: roster.CanHold}}
		f.expected[name] = time.Now().Unix()
	})
}

// gossipDelay is how long a dead agent stays in the roster.
const gossipDelay = 20 * time.Second

func (f *fleet) kill(name string) {
	f.change(func() { f.agents[name].died = time.Now() })
	time.AfterFunc(gossipDelay, f.rosterChanges.Notify)
}

func (f *fleet) delete(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.expected, name)
	f.nodeChanges.Notify()
}

func (f *fleet) grant(id *identity.Source, node, holder string) copies.Grant {
	g, err := copies.NewGrant(id, node, holder)
	if err != nil {
		f.t.Fatal(err)
	}
	return g
}

func (f *fleet) hold(inv *Inventory, holder, node string) {
	if err := inv.Order(f.t.Context(), holder, copies.Orders{Hold: []copies.Hold{{Node: node, Grant: f.grant(f.id, node, holder)}}}); err != nil {
		f.t.Fatal(err)
	}
}

func (a *fake) ring() period.Set {
	end := time.Now()
	if !a.died.IsZero() {
		end = a.died
	}
	return period.Of(period.Period{From: (a.Start.Unix() + slot - 1) / slot * slot, To: end.Unix()/slot*slot + slot})
}

func (f *fleet) Report(ctx context.Context, node string) (copies.Report, error) {
	return f.Order(ctx, node, copies.Orders{})
}

func (f *fleet) Order(ctx context.Context, node string, o copies.Orders) (copies.Report, error) {
	f.mu.Lock()
	a := f.agents[node]
	if a.polls++; a.hangs || !a.died.IsZero() {
		f.mu.Unlock()
		<-ctx.Done()
		return copies.Report{}, ctx.Err()
	}
	defer f.mu.Unlock()
	for _, h := range o.Hold {
		a.copies = append(a.copies, copies.Copy{Node: h.Node, Grant: h.Grant})
	}
	r := copies.Report{Resolution: slot, Retention: register.DefaultRetention, Ring: copies.History{Periods: a.ring()}}
	r.Time = time.Now().Add(a.ahead).UnixMilli()
	for _, c := range a.copies {
		if source := f.agents[c.Node]; c.Periods == nil {
			c.Periods, c.Following, c.Followed = source.ring(), source.died.IsZero(), true
		}
		r.Copies = append(r.Copies, c)
	}
	return r, nil
}

func (f *fleet) members() (live []roster.Member, changed <-chan struct{}) {
	changed = f.rosterChanges.Changed()
	f.read(func() {
		f.passes++
		for _, a := range f.agents {
			if a.died.IsZero() || time.Since(a.died) < gossipDelay {
				live = append(live, a.Member)
			}
		}
	})
	return live, changed
}

type expectedOf struct{ *fleet }

func (f expectedOf) Nodes() (names []string) {
	f.read(func() { names = slices.Sorted(maps.Keys(f.expected)) })
	return names
}

func (f *fleet) Nodes() iter.Seq[*hardware.Node] {
	var all []*hardware.Node
	f.read(func() {
		for name, created := range f.expected {
			cpus := 4 + cmp.Or(f.agents[name], new(fake)).cpus
			all = append(all, &hardware.Node{
				Name: name, Start: created, Capacity: []hardware.Amount{{Resource: "cpu", Value: cpus}}, Labels: maps.All(map[string]string{zoneLabel: "west"}),
			})
		}
	})
	return slices.Values(all)
}

// start runs a new inventory until the test ends or stop is called, and waits until it is ready.
func (f *fleet) start() (_ *Inventory, stop func()) {
	inv := New(Config{Agents: f, Identity: f.id, Members: f.members, Expected: expectedOf{f}, Store: f.store, Objects: f, NodesChanged: f.nodeChanges.Changed}, silent, prometheus.NewRegistry())
	if inv.Ready() == nil {
		f.t.Error("a new inventory is ready")
	}
	ctx, cancel := context.WithCancel(f.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { inv.Run(ctx) })
	stop = func() { cancel(); wg.Wait() }
	f.t.Cleanup(stop)
	if err := inv.Wait(ctx); err != nil {
		f.t.Fatal(err)
	}
	return inv, stop
}

func expect(t *testing.T, inv *Inventory, node string, bounds ...int64) {
	t.Helper()
	var got period.Set
	if n := inv.View().Register.Node(node); n != nil {
		got = n.Periods
	}
	if !slices.Equal(got, set(bounds...)) {
		t.Errorf("%s has the periods %v, want %v", node, got, set(bounds...))
	}
}

func TestNodeDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a", "b", "c")
		inv, stop := f.start()
		f.hold(inv, "b", "a")
		if got := inv.Refresh(t.Context()).Copies("a"); len(got) != 1 || !slices.Equal(got[0].Periods, set(0, forever)) {
			t.Fatalf("got the copies %v", got)
		}
		at(640)
		if f.agents["c"].polls > 12 {
			t.Errorf("got %d polls in 640 s", f.agents["c"].polls)
		}
		f.kill("a")
		f.kill("c")
		at(661)
		expect(t, inv, "a", 0, 645)
		if n := inv.View().Register.Node("c"); n.Open || n.Copied || !n.Periods.Contains(set(0, 660)) {
			t.Errorf("the node without a copy is %+v", n)
		}
		if a := inv.View().Agent("a"); a == nil || a.Alive {
			t.Errorf("the agent of the expected node is %+v", a)
		}
		f.delete("a")
		f.kill("b")
		f.delete("b")
		at(700)
		stop()

		inv, _ = f.start()
		expect(t, inv, "a", 0, 645)
		if n := inv.View().Register.Node("a"); !n.Copied || n.Machine.Zone != "west" || len(inv.View().Copies("a")) != 0 {
			t.Errorf("after a restart, the node is %+v", n)
		}
		at(1995)
		f.add("b")
		at(2000)
		got := map[string]period.Set{}
		for n := range inv.Objects(f).Nodes() {
			got[n.Name] = n.Periods
			for _, earlier := range n.Earlier {
				got[n.Name] = got[n.Name].Union(earlier.Periods)
			}
			if hardware.AmountOf(n.Capacity, "cpu") != 4 {
				t.Errorf("%s has lost its capacity", n.Name)
			}
		}
		if !slices.Equal(got["a"], set(0, 661)) || len(got["b"]) != 2 || got["c"] != nil {
			t.Errorf("the objects have the periods %v", got)
		}
	})
}

func TestNodeDiesWhileNoAggregatorRuns(t *testing.T) {
	for name, store := range map[string]sharedstate.Store{"stored": new(sharedstate.Memory), "in memory": nil} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, "a", "b")
				f.store = store
				inv, stop := f.start()
				f.hold(inv, "b", "a")
				stop()
				at(1000)
				f.kill("a")
				f.delete("a")
				at(5000)
				inv, _ = f.start()
				expect(t, inv, "a", 0, 1005)
			})
		})
	}
}

func TestCopiesNeedAGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "b")
		inv, _ := f.start()
		expired := f.grant(f.id, "expired", "b")
		const now = 26 * 3600
		at(now)
		f.add("a")
		at(now + 100)
		all := copies.History{Periods: period.Set{{From: math.MinInt64, To: math.MaxInt64}}, Bytes: math.MaxInt64}
		f.change(func() {
			f.agents["b"].copies = []copies.Copy{
				{Node: "a", History: all, Grant: f.grant(f.id, "a", "b")},
				{Node: "none", History: all},
				{Node: "expired", History: all, Grant: expired},
				{Node: "foreign", History: all, Grant: f.grant(newIdentity(t), "foreign", "b")},
				{Node: "other", History: all, Grant: f.grant(f.id, "other", "c")},
			}
		})
		v := inv.Refresh(t.Context(), "b")
		if got := v.Agent("b"); !slices.Equal(got.Rejected, []string{"expired", "foreign", "none", "other"}) || got.Used < 0 || len(v.Register.Nodes()) != 2 {
			t.Errorf("got %+v and %d nodes", got, len(v.Register.Nodes()))
		}
		if got := v.Copies("a")[0].Periods; !slices.Equal(got, set(now, forever)) {
			t.Errorf("the copy has %v, more than the register", got)
		}
	})
}

func TestAgentsWithoutAReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "hanging", "released", "unexpected")
		f.agents["hanging"].hangs, f.agents["released"].Capabilities = true, 0
		f.delete("unexpected")
		f.expected["no agent"] = epoch
		at(100)
		inv, _ := f.start()
		at(200)
		expect(t, inv, "hanging", 0, forever)
		expect(t, inv, "released", 0, forever)
		expect(t, inv, "unexpected")
		expect(t, inv, "no agent")
		if v := inv.View(); v.Unreported() != 1 || v.Agent("released") != nil || v.Agent("hanging").Err == "" {
			t.Errorf("got the agents %+v", v.Agents())
		}
	})
}

// A hanging store never responds.
type hanging struct{ sharedstate.Store }

func (hanging) Load(ctx context.Context) ([]byte, string, error) {
	<-ctx.Done()
	return nil, "", ctx.Err()
}

func TestNewAggregatorAwaitsFirstReports(t *testing.T) {
	for name, c := range map[string]struct {
		silent []string
		want   [3]bool // after 25, 110 and 130 s
	}{
		"all report":           {nil, [3]bool{false, false, false}},
		"a minority is silent": {[]string{"c"}, [3]bool{true, true, false}},
		"a majority is silent": {[]string{"b", "c"}, [3]bool{true, true, true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, "a", "b", "c")
				for _, name := range c.silent {
					f.kill(name) // It stays in the roster for 20 s, and never reports.
				}
				inv, stop := f.start()
				defer stop()
				var got [3]bool
				for i, second := range []int64{25, 110, 130} {
					at(second)
					got[i] = inv.View().Awaiting
				}
				if got != c.want {
					t.Errorf("Awaiting is %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestWaitForLateAgentsBeginsWhenHalfHaveReported(t *testing.T) {
	var inv Inventory
	start := time.Now()
	inv.settled = start
	expected := []string{"a", "b"}
	if !inv.awaitsAgents(expected, start.Add(5*time.Minute)) {
		t.Fatal("no agent is awaited, although none has reported")
	}
	inv.agents = map[string]*agent{"a": {member: roster.Member{Capabilities: roster.CanHold}, report: new(report)}}
	more := []string{"a", "b", "c"}
	for _, c := range []struct {
		after    time.Duration
		expected []string
		want     bool
	}{
		{5 * time.Minute, expected, true},
		{6 * time.Minute, more, true}, // The wait begins again.
		{7 * time.Minute, expected, true},
		{8 * time.Minute, expected, true},
		{9 * time.Minute, expected, false},
	} {
		if got := inv.awaitsAgents(c.expected, start.Add(c.after)); got != c.want {
			t.Errorf("after %v: got %t, want %t", c.after, got, c.want)
		}
	}
}

func TestStoreHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a")
		f.store = hanging{}
		inv, _ := f.start()
		expect(t, inv, "a", 0, forever)
		if problems := inv.pageData().(registerPage).Problems; len(problems) != 1 {
			t.Errorf("got the problems %q", problems)
		}
	})
}

func TestQuietFleetCausesFewPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a", "b", "c", "d", "e", "f")
		f.start()
		at(630)
		f.read(func() { f.passes, f.agents["a"].polls = 0, 0 })
		at(1230)
		f.read(func() {
			// Each minute has a pass before the polls, one after them, and one after the register is read.
			if polls := f.agents["a"].polls; polls != 10 || f.passes > 35 {
				t.Errorf("%d polls and %d passes in ten minutes", polls, f.passes)
			}
		})
	})
}

func TestHangingAgentDoesNotHoldBackOtherReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a", "b")
		inv, _ := f.start()
		at(590)
		f.change(func() { f.agents["b"].hangs = true })
		at(601)
		if got := inv.View().Agent("a").At.Unix() - epoch; got != 600 {
			t.Errorf("the view has the report of second %d", got)
		}
	})
}
