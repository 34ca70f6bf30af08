// Package nodes watches the cluster's Nodes and determines which of them are expected to
// respond to queries: all except those that the agent's DaemonSet excludes.
package nodes

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// DefaultDaemonSet is the name of the agent's DaemonSet in Rollcall's manifests.
const DefaultDaemonSet = "rollcall-agent"

// A Config configures a [Store].
type Config struct {
	Nodes watcher.Client[*corev1.NodeList]
	// DaemonSets is the client for Namespace. Only the agent's DaemonSet is requested; an
	// empty name means [DefaultDaemonSet]. Namespace is used only in messages. If DaemonSets
	// is nil, all nodes are expected.
	DaemonSets           watcher.Client[*appsv1.DaemonSetList]
	Namespace, DaemonSet string
	// AddressTypes selects the address in [Store.Endpoint], in order of preference.
	AddressTypes []corev1.NodeAddressType
	// Feed, if not nil, receives the same Nodes.
	Feed *objects.Feed[corev1.Node]
}

// A Fallback provides the expected nodes until the API server has listed them.
// *expected.Roster implements it.
type Fallback interface {
	Nodes() []string
}

// A Store holds the cluster's nodes. A node is unsupported if the agent's DaemonSet cannot
// run a pod on it, and expected otherwise.
//
// Until the API server has listed the nodes, the Store uses its [Fallback]. During a later
// outage it keeps the last known state. While the DaemonSet is unknown, all nodes count as
// supported. A Store is safe for concurrent use.
type Store struct {
	cfg      Config
	fallback Fallback
	log      *slog.Logger

	nodeWatcher, daemonSetWatcher *watcher.Watcher

	placement placement.Nodes
	changes   broadcast.Signal

	current atomic.Pointer[classification] // nil: must be rebuilt from the fields below

	mu    sync.Mutex
	nodes map[string]node // nil: not listed yet
	rule  *rule           // nil: none is known
	// ruleRequested is true once a request for the DaemonSet has ended, even with an error.
	// No classification is published before that.
	ruleRequested bool
	absent        bool // the DaemonSet does not exist
	listLogged    bool // the first list has been logged
}

// A classification divides the nodes into expected and unsupported ones. It is immutable.
type classification struct {
	listed      bool // false until the API server has listed the nodes
	nodes       []string
	unsupported []coverage.Unsupported
	agentless   []string // the names in unsupported
}

// New returns a Store, which is empty until [Store.Run]. It registers the store's metrics
// with reg, so call it once per registry.
func New(cfg Config, fallback Fallback, metrics *watcher.Metrics, log *slog.Logger, reg prometheus.Registerer) *Store {
	cfg.DaemonSet = cmp.Or(cfg.DaemonSet, DefaultDaemonSet)
	c := &Store{cfg: cfg, fallback: fallback, log: log, ruleRequested: cfg.DaemonSets == nil}
	c.nodeWatcher = watcher.New("nodes", c.nodesImpact, log, metrics)
	c.daemonSetWatcher = watcher.New("daemonsets", c.daemonSetImpact, log, metrics)
	c.register(reg)
	return c
}

// Run watches the Nodes and the agent's DaemonSet until ctx ends.
func (c *Store) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { c.watchNodes(ctx) })
	if c.cfg.DaemonSets != nil {
		wg.Go(func() { c.watchDaemonSet(ctx) })
	}
	wg.Wait()
}

// Nodes returns the sorted names of the expected nodes. The caller must not modify the
// slice. It is shared because queries need it, and 5000 names take 80 KB.
func (c *Store) Nodes() []string {
	if v := c.latest(); v.listed {
		return v.nodes
	}
	return c.fallback.Nodes()
}

// Changed returns a channel that is closed at the next change of the listed nodes, their classification or
// their states. It does not cover the [Fallback].
func (c *Store) Changed() <-chan struct{} { return c.changes.Changed() }

// Listed reports whether the API server has listed the nodes.
func (c *Store) Listed() bool { return c.latest().listed }

// Unsupported returns the nodes that cannot run the agent, sorted by name, with the reasons.
// The caller must not modify the slice.
func (c *Store) Unsupported() []coverage.Unsupported { return c.latest().unsupported }

// Agentless returns the names in [Store.Unsupported]. The caller must not modify the slice.
func (c *Store) Agentless() []string { return c.latest().agentless }

// Reason returns why a node cannot run the agent. It returns "" if the node can, or if the
// API server has not listed it.
func (c *Store) Reason(node string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[node].reason
}

// Labels returns the labels of an expected or unsupported node. ok is false if the API
// server has not listed the node.
func (c *Store) Labels(node string) (l Labels, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, ok := c.nodes[node]
	return Labels{n.labels}, ok
}

// States returns all expected and unsupported nodes, in no particular order. It returns nil
// if the API server has not listed them.
func (c *Store) States() iter.Seq[*hardware.Node] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes == nil {
		return nil
	}
	all := make([]*hardware.Node, 0, len(c.nodes))
	for _, n := range c.nodes {
		state := *n.state
		state.Labels = Labels{n.labels}.All
		all = append(all, &state)
	}
	return slices.Values(all)
}

// Allocatable returns the resources that a node has for pods, or zeros if they are unknown.
func (c *Store) Allocatable(node string) model.Resources {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, ok := c.nodes[node]
	if !ok {
		return model.Resources{}
	}
	return model.Resources{
		CPU:    uint64(1e9 * hardware.AmountOf(n.state.Allocatable, "cpu")),
		Memory: uint64(hardware.AmountOf(n.state.Allocatable, "memory")),
	}
}

// latest returns the current classification. It is rebuilt on demand, so any number of
// changes between two queries cost one rebuild.
func (c *Store) latest() *classification {
	if v := c.current.Load(); v != nil {
		return v
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	v := &classification{listed: c.nodes != nil && c.ruleRequested}
	if v.listed {
		v.nodes = make([]string, 0, len(c.nodes))
		for name, n := range c.nodes {
			if n.reason == "" {
				v.nodes = append(v.nodes, name)
			} else {
				v.unsupported = append(v.unsupported, coverage.Unsupported{Node: name, Reason: n.reason})
			}
		}
		slices.Sort(v.nodes)
		slices.SortFunc(v.unsupported, func(a, b coverage.Unsupported) int { return strings.Compare(a.Node, b.Node) })
		for _, u := range v.unsupported {
			v.agentless = append(v.agentless, u.Node)
		}
	}
	c.current.Store(v)
	return v
}

// change calls do with c.mu held, and invalidates the classification.
func (c *Store) change(do func()) {
	defer c.changes.Notify()
	first := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		defer c.current.Store(nil)
		do()
		first := !c.listLogged && c.nodes != nil && c.ruleRequested
		c.listLogged = c.listLogged || first
		return first
	}()
	if first {
		v := c.latest()
		c.log.Info("expected nodes listed by the API server", "nodes", len(v.nodes), "unsupported", len(v.unsupported))
	}
}
