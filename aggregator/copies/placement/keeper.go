package placement

import (
	"context"
	"crypto/x509"
	"hash/maphash"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// quietInterval is the time between rounds while nothing changes.
	quietInterval = time.Minute
	// The pause after a round is pauseFactor times its computation, between minPause and maxPause.
	// That limits its share of a core in a large cluster, and still reacts to a change within 5 s.
	minPause, maxPause = time.Second, 4 * time.Second
	pauseFactor        = 20
	// listWait is how long a new keeper waits for the list of nodes and for all agents' reports.
	listWait = 10 * time.Second
)

// An Inventory provides the agents' reports and delivers orders. [*inventory.Inventory]
// implements it.
type Inventory interface {
	View() *inventory.View
	// Changed returns a channel that is closed at the next view.
	Changed() <-chan struct{}
	// Order sends orders. The agent's response is part of the view after the next Refresh.
	Order(ctx context.Context, agent string, orders copies.Orders) error
	Refresh(ctx context.Context, agents ...string) *inventory.View
}

// Sources holds the collaborators of a [Keeper].
type Sources struct {
	Inventory Inventory
	// Identity signs the grants.
	Identity *identity.Source
	// Expected returns the names of the nodes that should respond. Only their agents get copies.
	Expected func() []string
	// Nodes may be nil. All expected nodes are then alike.
	Nodes *Nodes
}

// A Keeper places copies. See the package documentation for its rules.
type Keeper struct {
	copies  int
	holders labels.Selector
	from    Sources
	log     *slog.Logger

	status  atomic.Pointer[Status]
	metrics *metrics
	failLog *obs.LogLimiter
	// restoring may be nil; see [Keeper.AwaitRestore].
	restoring func() bool

	// Only Run uses these.
	memory      memory
	started     time.Time
	issuer      string // of the aggregator's certificate
	renewBefore time.Time
}

// New returns a keeper, which does nothing until [Keeper.Run]. It fails if cfg is invalid, or if
// it has a selector and there are no nodes to match.
func New(cfg Config, from Sources, log *slog.Logger, reg prometheus.Registerer) (*Keeper, error) {
	holders, err := cfg.selector()
	if err != nil {
		return nil, err
	}
	if !holders.Empty() && from.Nodes == nil {
		return nil, errNoLabels
	}
	k := &Keeper{copies: cfg.Copies, holders: holders, from: from, log: log, metrics: newMetrics(reg), failLog: obs.NewLogLimiter(1, time.Minute)}
	k.setStatus(Status{Problems: obs.Problems{}, Wanted: cfg.Copies, Nodes: []NodeStatus{}})
	return k, nil
}

// Status returns the state of the copies at the last round. The caller must not modify it.
func (k *Keeper) Status() *Status { return k.status.Load() }

func (k *Keeper) setStatus(s Status) {
	k.status.Store(&s)
	k.metrics.setStatus(&s)
}

// Excluded returns the nodes that --holders does not match.
func (k *Keeper) Excluded() map[string]bool {
	if k.holders.Empty() {
		return nil
	}
	excluded := map[string]bool{}
	for name, node := range k.from.Nodes.All() {
		excluded[name] = !node.matches(k.holders)
	}
	return excluded
}

// Page returns the page /debug/copies.
func (k *Keeper) Page() obs.Page {
	return obs.Page{Name: "copies", Title: "Copies of each node's history", Data: func() any { return k.Status() }}
}

// Run places copies until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for !k.from.Inventory.View().Ready {
		if !sleep.For(ctx, minPause) {
			return
		}
	}
	k.started = time.Now()
	for time.Since(k.started) < listWait && (k.from.Inventory.View().Unreported() > 0 || k.from.Nodes != nil && k.from.Nodes.All() == nil) {
		if !sleep.For(ctx, minPause) {
			return
		}
	}
	seed := maphash.MakeSeed()
	for {
		var nodesChanged <-chan struct{}
		if k.from.Nodes != nil {
			nodesChanged = k.from.Nodes.Changed()
		}
		in := k.input()
		res := plan(in, k.memory)
		pause := min(max(pauseFactor*time.Since(in.now), minPause), maxPause)
		k.setStatus(res.status)
		k.send(ctx, &res)
		k.memory = res.memory
		if !sleep.For(ctx, pause-time.Since(in.now)) || !res.pending && !k.await(ctx, nodesChanged, seed, fingerprint(seed, in.view)) {
			return
		}
	}
}

// await waits until the next round is due. It returns false if ctx has ended.
func (k *Keeper) await(ctx context.Context, nodesChanged <-chan struct{}, seed maphash.Seed, planned uint64) bool {
	quiet := time.NewTimer(quietInterval)
	defer quiet.Stop()
	for {
		changed := k.from.Inventory.Changed()
		if fingerprint(seed, k.from.Inventory.View()) != planned {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-quiet.C:
			return true
		case <-nodesChanged:
			return true
		case <-changed:
		}
	}
}

// fingerprint hashes the parts of a view that call for a round when they change. Every report
// differs from the one before, because its periods move and its sizes grow.
func fingerprint(seed maphash.Seed, v *inventory.View) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	for _, a := range v.Agents() {
		h.WriteString(a.Name)
		maphash.WriteComparable(&h, [...]bool{a.Alive, a.Stale, a.Stopping, a.Newest == 0, a.Budget == 0, a.Used > a.Budget/100*fullPercent})
		maphash.WriteComparable(&h, [...]int64{int64(len(a.Ring)), int64(len(a.Rejected))})
		writeKinds(&h, &a.Kinds)
		for _, c := range a.Copies {
			h.WriteString(c.Node)
			maphash.WriteComparable(&h, [...]int64{int64(len(c.Periods)), int64(bit(c.Following))})
			writeKinds(&h, &c.Kinds)
		}
	}
	return h.Sum64()
}

func writeKinds(h *maphash.Hash, k *inventory.Kinds) {
	maphash.WriteComparable(h, [...]int{len(k.States.Periods), len(k.Series.Periods)})
}

// input collects the input of a round.
func (k *Keeper) input() input {
	in := input{now: time.Now(), started: k.started, copies: k.copies, holders: k.holders, view: k.from.Inventory.View()}
	var facts map[string]Node
	if k.from.Nodes != nil {
		facts = k.from.Nodes.All()
	}
	expected := k.from.Expected()
	in.listed, in.nodes = facts != nil, make(map[string]Node, len(expected))
	for _, name := range expected {
		if node, ok := facts[name]; ok || !in.listed {
			in.nodes[name] = node
		}
	}
	if issuer := issuerOf(k.from.Identity); issuer != k.issuer {
		if k.issuer != "" {
			k.renewBefore = in.now.Truncate(time.Second) // the precision of grants
		}
		k.issuer = issuer
	}
	in.renewBefore = k.renewBefore
	in.restoring = k.restoring != nil && k.restoring()
	return in
}

// issuerOf identifies the CA of the current certificate. It returns "" if there is none.
func issuerOf(id *identity.Source) string {
	chain, err := id.Certificate()
	if err != nil {
		return ""
	}
	cert, err := x509.ParseCertificate(chain.Certificate[0])
	if err != nil {
		return ""
	}
	return string(cert.RawIssuer) + string(cert.AuthorityKeyId)
}
