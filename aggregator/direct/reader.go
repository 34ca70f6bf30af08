package direct

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// maxFormer limits the nodes that are remembered after they are no longer read.
	maxFormer = 2000
	// startDelay is the time that a new node may take to its first sample, in seconds.
	startDelay = 60
)

// Env holds what a [Reader] takes from its aggregator.
type Env struct {
	Resolution time.Duration
	// Namespaces restricts sampling to the pods of these namespaces. Empty means all.
	Namespaces []string
	// Agents lists the nodes that have an agent, and those that cannot run one.
	Agents Expected
	// NodesChanged returns a channel that is closed at the next change of Config.Nodes. It is nil if they never change.
	NodesChanged func() <-chan struct{}
	// Created returns when a node was created, in Unix seconds, or 0 if that is unknown.
	Created func(node string) int64
	// HistoryStart, if not 0, is when all history began, in Unix seconds. No node lacks the time before.
	HistoryStart int64
	// Patience is how long [Reader.Ready] waits for a kubelet.
	Patience time.Duration
}

// A Reader reads kubelets and serves their samples. It is safe for concurrent use.
type Reader struct {
	cfg         Config
	env         Env
	log         *slog.Logger
	requests    *prometheus.CounterVec
	turns, slow chan struct{} // have an element for each request in flight
	current     atomic.Pointer[selection]
	merged      atomic.Pointer[merged]
	ready       atomic.Bool
}

// A selection is the result of one call of Config.Nodes. It is immutable.
type selection struct {
	wanted        []string
	names, beyond []string // those of wanted within and beyond the limit
	nodes         map[string]*node
	// former has the lifetime of each node that was read, up to when its samples were dropped.
	former map[string]period.Period
}

// New returns a Reader, which has no nodes until [Reader.Run]. It registers metrics with reg.
func New(cfg Config, env Env, log *slog.Logger, reg prometheus.Registerer) *Reader {
	cfg.Retention, cfg.MaxNodes = cmp.Or(cfg.Retention, DefaultRetention), cmp.Or(cfg.MaxNodes, DefaultMaxNodes)
	cfg.MaxBytes = cmp.Or(cfg.MaxBytes, DefaultMaxBytes)
	r := &Reader{
		cfg: cfg, env: env, log: log,
		turns: make(chan struct{}, cmp.Or(cfg.Concurrency, DefaultConcurrency)), slow: make(chan struct{}, cmp.Or(cfg.MaxSlow, DefaultMaxNodes)),
	}
	r.current.Store(&selection{former: map[string]period.Period{}})
	r.registerMetrics(reg)
	return r
}

// Run reads the kubelets until ctx ends. It must be called once.
func (r *Reader) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	ticker := time.NewTicker(r.env.Resolution)
	defer ticker.Stop()
	for {
		var changed <-chan struct{}
		if r.env.NodesChanged != nil {
			changed = r.env.NodesChanged()
		}
		if wanted := r.cfg.Nodes(); !slices.Equal(wanted, r.current.Load().wanted) {
			r.choose(ctx, wanted, &running)
		}
		var expiry <-chan time.Time // A ticker without a receiver does not wake the process.
		if len(r.current.Load().nodes) > 0 {
			expiry = ticker.C
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-expiry:
			r.expire()
		}
	}
}

// choose starts and stops nodes. At the limit, those that are already read keep their place.
func (r *Reader) choose(ctx context.Context, wanted []string, running *sync.WaitGroup) {
	old := r.current.Load()
	s := &selection{wanted: wanted, nodes: make(map[string]*node, len(old.nodes)), former: maps.Clone(old.former)}
	for name, n := range old.nodes {
		if _, ok := slices.BinarySearch(wanted, name); ok {
			s.nodes[name] = n
			continue
		}
		n.stop()
		if n.history.since() != 0 {
			s.former[name] = period.Period{From: n.born(), To: time.Now().Unix()}
		}
	}
	if excess := len(s.former) - maxFormer; excess > 0 {
		oldestFirst := slices.SortedFunc(maps.Keys(s.former), func(a, b string) int { return cmp.Compare(s.former[a].To, s.former[b].To) })
		for _, name := range oldestFirst[:excess] {
			delete(s.former, name)
		}
	}
	for _, name := range wanted {
		if s.nodes[name] == nil && len(s.nodes) < r.cfg.MaxNodes {
			n := r.newNode(name)
			life, stop := context.WithCancel(ctx)
			s.nodes[name], n.stop = n, stop
			running.Go(func() { n.run(life) })
		}
		if s.nodes[name] != nil {
			s.names = append(s.names, name)
		} else {
			s.beyond = append(s.beyond, name)
		}
	}
	r.current.Store(s)
}

// expire drops the blocks beyond the retention, and then the oldest until the rest fits in MaxBytes.
func (r *Reader) expire() {
	nodes, before := r.current.Load().nodes, time.Now().Add(-r.cfg.Retention).Unix()
	sizes, total := r.sizes(), 0
	for _, start := range slices.Backward(slices.Sorted(maps.Keys(sizes))) {
		total += sizes[start]
		if total > r.cfg.MaxBytes {
			before = max(before, start+model.BlockSeconds)
		}
	}
	for _, n := range nodes {
		n.history.expire(before)
	}
}

// sizes returns the bytes of all nodes by the start of the block.
func (r *Reader) sizes() map[int64]int {
	sizes := map[int64]int{}
	for _, n := range r.current.Load().nodes {
		for _, b := range n.history.all() {
			sizes[model.BlockOf(b.first)] += b.bytes
		}
	}
	return sizes
}

// Ready returns an error until the kubelets of the first list of nodes have been read, or have had
// Env.Patience to respond.
func (r *Reader) Ready() error {
	if r.ready.Load() {
		return nil
	}
	listed, wanted, s := len(r.env.Agents.Nodes()) > 0, r.cfg.Nodes(), r.current.Load()
	waiting := 0
	for _, name := range wanted {
		_, beyond := slices.BinarySearch(s.beyond, name)
		if n := s.nodes[name]; n == nil && !beyond || n != nil && !n.isCurrent() && time.Since(n.started) < r.env.Patience {
			waiting++
		}
	}
	if waiting > 0 {
		return fmt.Errorf("still reading the kubelets of %s without an agent", obs.Count(waiting, "node"))
	}
	if listed || len(wanted) > 0 {
		r.ready.Store(true)
	}
	return nil
}

// Handler returns the handler of a node's peer API, or nil if the node is not read.
func (r *Reader) Handler(node string) http.Handler {
	if n := r.current.Load().nodes[node]; n != nil {
		return n
	}
	return nil
}

// Reads reports whether a node's kubelet is being read.
func (r *Reader) Reads(node string) bool { return r.current.Load().nodes[node] != nil }

// Unkept returns the time in which a node had no agent, and of which no samples are in memory.
func (r *Reader) Unkept(node string) period.Set {
	s := r.current.Load()
	var unkept period.Set
	if p, ok := s.former[node]; ok {
		unkept = period.Of(p)
	}
	if n := s.nodes[node]; n != nil {
		if p := (period.Period{From: n.born(), To: n.history.since()}); p.From < p.To {
			unkept = unkept.Union(period.Of(p))
		}
	}
	return unkept
}

// Known returns the nodes that are or were read, sorted.
func (r *Reader) Known() []string {
	s := r.current.Load()
	if len(s.former) == 0 {
		return s.names
	}
	names := slices.AppendSeq(slices.Clone(s.names), maps.Keys(s.former))
	slices.Sort(names)
	return slices.Compact(names)
}

// born returns the time from which the node should have samples, or 0 if it is unknown.
func (n *node) born() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	earliest := max(n.created, n.reader.env.HistoryStart)
	if earliest == 0 {
		return 0
	}
	return min(earliest+startDelay, max(earliest, n.first))
}
