// Package inventory tracks which history each agent can serve, and keeps the register up to date.
//
// It polls the report of every agent that can hold copies: once a minute, and at once when that
// agent or a node that it holds changes in the roster. A report tells the register what the agent's
// own node has sampled. The copies in it count only with a valid grant, and only for the periods
// that the register has. Queries and placement read an immutable [View] of both.
//
//	watch.go    the roster and the expected nodes
//	poll.go     when to poll
//	attach.go   polls that go with the request for the newest values
//	report.go   fetching and validating a report
//	clock.go    the clocks of agents
//	publish.go  building a view
//	objects.go  the Kubernetes facts of departed nodes
package inventory

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// workers limits the concurrent polls.
	workers = 32
	// queued limits the polls that wait for a worker, in each of two queues. Others wait for the
	// next pass.
	queued = 4096
	// readyWithin is how long a settled aggregator waits for the register and the first reports.
	readyWithin = 10 * time.Second
	// maxWait limits [Inventory.Wait]. It adds the time that the roster takes to settle.
	maxWait = readyWithin + 6*time.Second
)

// Agents fetches reports and sends orders. *agents.Client implements it.
type Agents interface {
	Report(ctx context.Context, node string) (copies.Report, error)
	Order(ctx context.Context, node string, orders copies.Orders) (copies.Report, error)
}

// Expected lists the nodes that should respond. Only these enter the register.
type Expected interface {
	// Nodes returns their names, sorted.
	Nodes() []string
}

// A Config holds the collaborators of an [Inventory].
type Config struct {
	Agents Agents
	// Identity verifies grants.
	Identity *identity.Source
	// Members returns the live agents, and a channel that is closed when they change. If the channel
	// is nil, Members is called every second.
	Members  func() ([]roster.Member, <-chan struct{})
	Expected Expected
	// Store holds the register. If it is nil, the register is only in memory.
	Store sharedstate.Store
	// Objects provides the capacity and the zone of nodes. It may be nil.
	Objects hardware.Source
	// NodesChanged returns a channel that is closed at the next change of Expected or Objects that is not
	// a change of Members. If NodesChanged is nil, both are read every 5 s.
	NodesChanged func() <-chan struct{}
	// Settled returns an error while Members may still lack running agents. It may be nil.
	Settled func() error
}

// An Inventory holds the reports of all agents, and the register. It is safe for concurrent use.
type Inventory struct {
	cfg             Config
	log             *slog.Logger
	register        *register.Register
	polls           *prometheus.CounterVec
	wake            chan struct{}
	urgent, routine chan *agent
	current         atomic.Pointer[published]

	mu     sync.Mutex
	agents map[string]*agent
	// missed holds the nodes with an open period and without an agent.
	missed map[string]absence
	// started holds the nodes with a new agent, whose facts may have changed.
	started      map[string]bool
	expected     []string       // at the last pass
	settled      time.Time      // zero until Config.Settled has succeeded
	described    time.Time      // when the facts of all nodes were last recorded
	compared     *register.View // the last one whose capacities were compared with the Nodes
	nextPass     time.Time      // unless something changes before
	polling      int            // the agents whose poll is queued or running
	awaiting     bool           // see [View.Awaiting]
	halfReported time.Time      // since when half of the expected agents have reported, or zero
	joined       bool           // no agent is awaited any more
	ready        bool
	stale        bool // the view lacks a change of the agents
}

// New returns an Inventory, which is empty until [Inventory.Run]. It registers metrics with reg, so
// it can be called only once per registry.
func New(cfg Config, log *slog.Logger, reg prometheus.Registerer) *Inventory {
	inv := &Inventory{
		cfg: cfg, log: log, wake: make(chan struct{}, 1), urgent: make(chan *agent, queued), routine: make(chan *agent, queued),
		agents: map[string]*agent{}, missed: map[string]absence{}, started: map[string]bool{},
	}
	inv.register = register.New(cfg.Store, inv.notify, log, reg)
	inv.current.Store(&published{&View{Register: inv.register.View()}, make(chan struct{})})
	inv.registerMetrics(reg)
	return inv
}

// Run polls the agents and stores the register until ctx ends. It must be called once.
func (inv *Inventory) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { inv.register.Run(ctx) })
	for range workers {
		wg.Go(func() { inv.work(ctx) })
	}
	inv.watch(ctx)
}

// View returns the latest view.
func (inv *Inventory) View() *View { return inv.current.Load().view }

// Changed returns a channel that is closed when the view is replaced. To miss no change, call it
// before View.
func (inv *Inventory) Changed() <-chan struct{} { return inv.current.Load().replaced }

// Ready returns an error until the view is [View.Ready].
func (inv *Inventory) Ready() error {
	if !inv.View().Ready {
		return errors.New("the register of nodes and the agents' reports have not been read yet")
	}
	return nil
}

// Wait waits until the view is [View.Ready]. It returns the error of [Inventory.Ready] if ctx ends
// first, or if that takes longer than any start that has found its fleet.
func (inv *Inventory) Wait(ctx context.Context) error {
	if inv.View().Ready {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	for p := inv.current.Load(); !p.view.Ready && ctx.Err() == nil; p = inv.current.Load() {
		select {
		case <-p.replaced:
		case <-ctx.Done():
		}
	}
	return inv.Ready()
}

// Order sends orders to an agent. Its report is in the next view; see [Inventory.Refresh].
func (inv *Inventory) Order(ctx context.Context, agent string, orders copies.Orders) error {
	defer inv.notify()
	return inv.fetch(ctx, agent, &orders)
}

// Refresh polls the named agents, and returns a view with everything that is known then. A failed
// poll shows in [Agent.Err].
func (inv *Inventory) Refresh(ctx context.Context, agents ...string) *View {
	var requests errgroup.Group
	requests.SetLimit(workers)
	for _, agent := range agents {
		requests.Go(func() error { return inv.fetch(ctx, agent, nil) })
	}
	_ = requests.Wait() // the view has each agent's error
	if len(agents) > 0 {
		inv.notify()
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.publish()
	return inv.View()
}

// notify makes watch run another pass.
func (inv *Inventory) notify() {
	select {
	case inv.wake <- struct{}{}:
	default:
	}
}

// ClusterFiles yields each live agent with each file of the cluster log that it has reported.
func (inv *Inventory) ClusterFiles(yield func(agent string, f copies.ClusterFile) bool) {
	for _, a := range inv.View().Agents() {
		for _, f := range a.Cluster {
			if a.Alive && !yield(a.Name, f) {
				return
			}
		}
	}
}
