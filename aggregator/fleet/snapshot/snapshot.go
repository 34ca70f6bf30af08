package snapshot

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/index"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// roundTimeout bounds a round. A slow or dead node takes the node timeout of 1.5 s.
	// The rest allows for thousands of dead nodes that gossip has not reported yet, which
	// are queried 256 at a time.
	roundTimeout = 10 * time.Second
	// retryAfter is the delay before a failed node is queried again in the same slot. It
	// limits the attempts to three per slot.
	retryAfter = 5 * time.Second
)

// Agents fetches the newest scrape of one node. [agents.Client] implements it.
type Agents interface {
	Latest(ctx context.Context, node string, q wire.Latest, reserve func(bytes int) bool) (agents.Latest, error)
}

// A Fanout queries many nodes. [fanout.Fanout] implements it.
type Fanout interface {
	Do(ctx context.Context, nodes []string, timeout time.Duration, request fanout.RequestFunc) []fanout.Result
	// Responded records a response that has arrived after Do gave up on it.
	Responded(node string)
}

// Expected returns the sorted names of the nodes that should respond.
type Expected interface {
	Nodes() []string
}

// A Snapshot caches the newest scrape of every node. It is safe for concurrent use.
type Snapshot struct {
	// Paused, if not nil, reports whether no round may start, because its failures would be wrong and stay
	// for the slot. It must be set before the first use.
	Paused func() bool
	// Log may be replaced before the first use. The default discards everything.
	Log *slog.Logger

	resolution time.Duration
	client     Agents
	fanout     Fanout
	expected   Expected
	metrics    *metrics
	current    atomic.Pointer[View]
	prefetch   prefetch

	life   context.Context // of rounds
	stop   context.CancelFunc
	rounds sync.WaitGroup
	// listing has an element for each running request for a [past].
	listing chan struct{}

	mu    sync.Mutex
	nodes table
	pods  index.Pods
	swept int64 // slot in which expired pods were last removed
	round *round
	// lastSlot and lastExpected are the slot and the expected nodes of the newest round.
	lastSlot     int64
	lastExpected []string
	late         []lateReply // not applied yet
	// pastNamespaces has the namespaces of each [past].
	pastNamespaces map[string]pastNamespace
}

// New returns a snapshot, which is empty until the first request. It registers its metrics
// with reg. The caller must call Close.
func New(resolution time.Duration, client Agents, f Fanout, e Expected, reg prometheus.Registerer) *Snapshot {
	s := &Snapshot{Log: slog.New(slog.DiscardHandler), resolution: resolution, client: client, fanout: f, expected: e}
	s.nodes.numbers = map[string]int32{}
	s.listing = make(chan struct{}, pastListers)
	s.pastNamespaces = map[string]pastNamespace{}
	s.life, s.stop = context.WithCancel(context.Background())
	s.current.Store(&View{resolution: resolution, Index: new(index.Index)})
	s.metrics = newMetrics(reg, s)
	return s
}

// Close cancels the running round, if any, and waits for it.
func (s *Snapshot) Close() {
	s.mu.Lock()
	s.stop()
	s.prefetch.stop()
	s.mu.Unlock()
	s.rounds.Wait()
}

// Current returns the view of the newest visible slot; see [model.NewestVisibleSlot]. If
// there is none yet, it starts or joins a round, and waits until all nodes have responded
// or failed. If ctx ends first, the view has the responses so far. Current does not wait
// again for a slot that becomes visible meanwhile.
func (s *Snapshot) Current(ctx context.Context) *View {
	slot := s.shown()
	for {
		v, f, fresh := s.refresh()
		if fresh || f == nil {
			return v
		}
		select {
		case <-f.done:
			if v := s.current.Load(); v.slot >= slot && v.whole && slices.Equal(v.expected, s.expected.Nodes()) {
				return v
			}
		case <-ctx.Done():
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.round == f { // otherwise it has ended, and its replies are applied
				s.apply(f)
			}
			return s.current.Load()
		}
	}
}

// Ready is like Current, but returns the previous slot's view while a prefetch of the
// visible slot is still running. It is for pages, which prefer older values to a delay.
func (s *Snapshot) Ready(ctx context.Context) *View {
	v, f, fresh := s.refresh()
	if !fresh && f != nil && f.began.Before(model.VisibleFrom(f.slot, s.resolution)) && s.recent(v) {
		return v
	}
	return s.Current(ctx)
}

// recent reports whether v is of the visible slot or the previous one, and has exactly the
// nodes that are expected now.
func (s *Snapshot) recent(v *View) bool {
	return v.slot >= s.shown()-int64(s.resolution/time.Second) && slices.Equal(v.expected, s.expected.Nodes())
}

// Locate returns a view whose index can plan a query about a pod, or about a namespace if
// pod is empty. to is the end of the query, in Unix seconds.
//
// If the last round covers the query, Locate returns its view and queries no node. If a
// named pod was running in the previous slot, Locate starts a round but returns that
// slot's view without waiting; a pod that has just moved is then found on its new node
// one slot later. Otherwise Locate behaves like [Snapshot.Current].
func (s *Snapshot) Locate(ctx context.Context, namespace, pod string, to int64) *View {
	v, now := s.current.Load(), s.shown()
	if v.slot < now && v.whole && v.Covers(namespace, pod, to, now) && slices.Equal(v.expected, s.expected.Nodes()) {
		return v
	}
	if pod != "" {
		if v, _, fresh := s.refresh(); fresh || (v.Running(namespace, pod) && s.recent(v)) {
			return v
		}
	}
	return s.Current(ctx)
}

// refresh starts a round if one is needed. It returns the current view, the running round
// or nil, and whether the view is up to date.
func (s *Snapshot) refresh() (v *View, f *round, fresh bool) {
	expected := s.expected.Nodes()
	if s.Paused != nil && s.Paused() {
		return s.current.Load(), nil, false
	}
	slot := s.shown()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteRequest(slot)
	s.reveal(slot)
	v = s.current.Load()
	fresh = v.slot == slot && v.whole && (s.prefetch.view != nil || slices.Equal(v.expected, expected))
	if !fresh && s.prefetch.view != nil { // the visible slot cannot be fetched after a later one
		s.reveal(s.prefetch.view.slot)
		v = s.current.Load()
		fresh = v.whole
	}
	if s.round == nil && s.prefetch.view == nil && s.life.Err() == nil && (!fresh || v.retryDue(time.Now())) {
		s.start(slot, expected)
	}
	return v, s.round, fresh
}

// shown returns the newest visible slot.
func (s *Snapshot) shown() int64 { return model.NewestVisibleSlot(time.Now(), s.resolution) }
