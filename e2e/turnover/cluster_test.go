package turnover

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/forecast"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
)

// wanted is the number of copies of each node.
const wanted = 2

var silent = slog.New(slog.DiscardHandler)

// A shape describes a cluster whose oldest node is replaced at regular intervals, without a warning.
type shape struct {
	nodes int
	life  time.Duration
	// past is for how long nodes have been replaced before the test. Their copies are spread evenly.
	past time.Duration
}

func (s shape) interval() time.Duration { return s.life / time.Duration(s.nodes) }

// A cluster is the models of agents, and the parts of one aggregator.
type cluster struct {
	shape
	t         *testing.T
	random    *rand.Rand
	id        *identity.Source
	store     sharedstate.Memory
	listed    placement.Nodes
	changes   broadcast.Signal
	inventory *inventory.Inventory
	forecast  *forecast.Forecast

	mu     sync.Mutex
	all    map[string]*agent
	living []*agent // oldest first
}

func simulate(t *testing.T, s shape, test func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{shape: s, t: t, random: rand.New(rand.NewPCG(1, 2)), all: map[string]*agent{}}
		c.certify()
		for i := range s.nodes {
			c.join(time.Now().Add(-min(s.past, time.Duration(s.nodes-1-i)*s.interval())))
		}
		c.seedPast()
		reg := prometheus.NewRegistry()
		c.inventory = inventory.New(inventory.Config{
			Agents: c, Identity: c.id, Members: c.members, Expected: c, Store: &c.store, NodesChanged: c.changes.Changed,
		}, silent, reg)
		keeper, err := placement.New(placement.Config{Copies: wanted}, placement.Sources{Inventory: c.inventory, Identity: c.id, Expected: c.Nodes, Nodes: &c.listed}, silent, reg)
		c.must(err)
		c.forecast = forecast.New(forecast.Config{
			Inventory: c.inventory, Copies: wanted, Excluded: keeper.Excluded,
			ClusterFile: func() int64 { return 0 }, Memory: func(time.Duration) (float64, float64) { return 0, 0 },
		})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { c.inventory.Run(ctx) })
		running.Go(func() { keeper.Run(ctx) })
		time.Sleep(s.interval())
		test(c)
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) certify() {
	c.id = identity.New(identity.Peer{Role: identity.Aggregator, Name: "aggregator"}, silent, prometheus.NewRegistry())
	authority, err := identitytest.New(c.t.TempDir())
	c.must(err)
	cert, err := authority.IssueInMemory(c.id.Self())
	c.must(err)
	roots := x509.NewCertPool()
	roots.AddCert(authority.Cert)
	c.must(c.id.Install(cert, roots))
}

// newAgent returns an agent with a random name, which takes as much room in the register as that of a cloud's node.
func (c *cluster) newAgent(born time.Time) *agent {
	a := &agent{name: fmt.Sprintf("i-%016x", c.random.Uint64()), born: born, held: map[string]*held{}}
	c.all[a.name] = a
	return a
}

func (c *cluster) join(born time.Time) {
	a := c.newAgent(born)
	c.living = append(c.living, a)
	c.listed.Set(placement.Node{Name: a.name, Zone: fmt.Sprint(len(c.all) % 3), Created: born})
}

// seedPast creates the nodes that have departed before the test, with their copies and their entries in the register.
func (c *cluster) seedPast() {
	var departed []*register.Node
	for i := range int(c.past / c.interval()) {
		died := time.Now().Add(-time.Duration(i) * c.interval())
		a := c.newAgent(died.Add(-c.life))
		a.died = died
		departed = append(departed, &register.Node{Name: a.name, Periods: period.Set{a.sampled()}, Retention: int64(retention.Seconds()), Copied: true})
		for _, at := range c.random.Perm(c.nodes)[:wanted] {
			grant, err := copies.NewGrant(c.id, a.name, c.living[at].name)
			c.must(err)
			c.living[at].held[a.name] = &held{of: a, grant: grant, complete: true}
		}
	}
	c.must(register.Seed(c.t.Context(), &c.store, time.Now().Add(-c.past-c.life).Unix(), departed))
}

// replaceOldest destroys the oldest node, adds a new one, and waits until the next is due.
func (c *cluster) replaceOldest() {
	c.mu.Lock()
	for _, a := range c.living {
		a.finishTransfers()
	}
	oldest := c.living[0]
	oldest.died, oldest.held = time.Now(), nil
	c.living = c.living[1:]
	c.listed.Delete(oldest.name)
	c.join(time.Now())
	c.mu.Unlock()
	c.changes.Notify()
	time.Sleep(c.interval())
	synctest.Wait()
}

// lost counts the departed nodes with unexpired history that a query would not find.
func (c *cluster) lost() (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	view := c.inventory.View()
	unexpired := period.Period{From: time.Now().Add(-retention).Unix(), To: register.Forever}
	for _, a := range c.all {
		want := period.Set{a.sampled()}.Within(unexpired)
		serves := func(found *inventory.Copy) bool { return found.Periods.Contains(want) && c.all[found.Holder].has(a) }
		if !a.alive() && len(want) > 0 && !slices.ContainsFunc(view.Copies(a.name), serves) {
			count++
		}
	}
	return count
}

// fullest returns the highest number and size of the copies on any agent.
func (c *cluster) fullest() (count int, bytes int64) {
	for _, a := range c.inventory.View().Agents() {
		used := a.Used
		for _, held := range a.Copies {
			used += held.SeriesBytes
		}
		count, bytes = max(count, len(a.Copies)), max(bytes, used)
	}
	return count, bytes
}

func (c *cluster) members() (all []roster.Member, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.living {
		all = append(all, roster.Member{Name: a.name, Role: identity.Agent, Start: a.born, Capabilities: roster.CanHold})
	}
	return all, c.changes.Changed()
}

// Nodes implements [inventory.Expected].
func (c *cluster) Nodes() (names []string) {
	members, _ := c.members()
	for _, m := range members {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}

// Report implements [inventory.Agents].
func (c *cluster) Report(ctx context.Context, node string) (copies.Report, error) {
	return c.Order(ctx, node, copies.Orders{})
}

// Order implements [inventory.Agents].
func (c *cluster) Order(_ context.Context, node string, orders copies.Orders) (copies.Report, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.all[node]
	if !a.alive() {
		return copies.Report{}, errors.New("the node is gone")
	}
	a.obey(orders, c.all)
	return a.report(), nil
}
