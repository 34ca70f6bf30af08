package fanout

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// DefaultInFlight is the number of nodes that one query contacts concurrently.
	// It is high enough that 100 unresponsive nodes do not block the others, and
	// low enough that as many handshakes fit in one node timeout.
	DefaultInFlight = 256
	// DefaultFewNodes covers a pod by name, or a dashboard's page of nodes.
	DefaultFewNodes = 64
	// DefaultNodeTimeout is how long a node may make no progress. A response begins within
	// milliseconds, or hundreds of them on a starved node. Three timeouts in a row fit in a
	// query's usual 5 s.
	DefaultNodeTimeout = 1500 * time.Millisecond
	// A client's query adds 1/patiencePart of its timeout beyond usualTimeout to the node timeout. By default, that
	// gives a node 7 s of a minute.
	usualTimeout = 5 * time.Second
	patiencePart = 10
	// DefaultQueryBudget limits the bytes of all responses to one query. 15 min of a node
	// with 30 pods take 44 KB, so it allows that range for 5000 such nodes. Longer ranges
	// need a step.
	DefaultQueryBudget = 256 << 20
	// DefaultProcessBudget limits the bytes of the responses to all queries. It allows two
	// of the largest queries, or a hundred typical ones. It is capped at 1/memoryPart of
	// GOMEMLIMIT, because connections, the snapshot and garbage need the rest.
	DefaultProcessBudget = 2 * DefaultQueryBudget
	memoryPart           = 4
	// Clients' queries to many nodes leave 1/reservePart of the process budget to queries to few nodes, which need
	// little memory and are never refused. Queries of a [Reserved] may exceed the budget by half as much.
	reservePart = 4
)

// Agents probes and identifies the agents of all nodes. It must be safe for concurrent
// use. [*agents.Client] implements it.
type Agents interface {
	// Probe sends a cheap request to check that a node responds. It must return when ctx
	// ends. [agents.Outcome] classifies its errors.
	Probe(ctx context.Context, node string) error
	// Incarnation identifies the process and address of a node's agent. It is zero while
	// the agent is not in the roster.
	Incarnation(node string) agents.Incarnation
}

// A Config holds the limits of queries. The zero value selects the defaults.
type Config struct {
	// InFlight is the number of nodes that one query contacts concurrently; 0 means
	// DefaultInFlight. The limit is per query, so that nodes that delay one query do not
	// delay others.
	InFlight int
	// FewNodes is the number of nodes that are cheap to query; 0 means DefaultFewNodes. A query to no more nodes never
	// waits for others, whether for admission or to share requests, and routing does not try to avoid so few requests.
	// Tests lower it to reach the code for large clusters.
	FewNodes int
	// NodeTimeout is how long a node may make no progress; 0 means DefaultNodeTimeout. Until
	// the first progress it counts from the start of the query, so that unresponsive nodes that
	// are contacted late do not delay it. Every node still gets at least two thirds of it.
	// A client's query with a long timeout extends it.
	NodeTimeout time.Duration
	// QueryBudget limits the bytes of all responses to one query, and those of an
	// [budget.Account]; 0 means DefaultQueryBudget. ProcessBudget limits the bytes of all queries
	// that have not ended, and caps QueryBudget; 0 means the smaller of
	// DefaultProcessBudget and a quarter of GOMEMLIMIT.
	QueryBudget, ProcessBudget int64
	// Log receives the panics of requests, which fail only their node. It may be nil.
	Log *slog.Logger
}

// A Fanout runs queries on many nodes. It is safe for concurrent use.
type Fanout struct {
	fewNodes      int
	nodeTimeout   time.Duration
	queryBudget   int64
	processBudget int64
	places        int          // concurrency of one query
	inFlight      atomic.Int64 // requests of all queries
	held          atomic.Int64 // bytes of all queries
	admission     *admission
	longAdmission *admission
	memory        *budget.Memory
	responseLimit int64 // processBudget, less the reserve
	prober        *prober
	history       *history
	metrics       *metrics
	log           *slog.Logger
}

const (
	// Queries that compute their result in the aggregator may use memoryEighths/8 of
	// GOMEMLIMIT, and at most maxMemory bytes. The rest is for connections, the snapshot and
	// garbage.
	memoryEighths = 3
	maxMemory     = 3 * DefaultQueryBudget
)

// New returns a Fanout, and registers its metrics with reg. The caller must call Close.
func New(cfg Config, a Agents, reg prometheus.Registerer) *Fanout {
	limit, perQuery := debug.SetMemoryLimit(-1), cmp.Or(cfg.QueryBudget, DefaultQueryBudget)
	f := &Fanout{
		log:           cfg.Log,
		fewNodes:      cmp.Or(cfg.FewNodes, DefaultFewNodes),
		memory:        budget.NewMemory(min(maxMemory, limit/8*memoryEighths), perQuery),
		nodeTimeout:   cmp.Or(cfg.NodeTimeout, DefaultNodeTimeout),
		processBudget: cmp.Or(cfg.ProcessBudget, processBudget(limit)),
		places:        cmp.Or(cfg.InFlight, DefaultInFlight),
	}
	f.queryBudget = min(perQuery, f.processBudget)
	f.responseLimit = f.processBudget - f.processBudget/reservePart
	f.memory.ShareWith(f.responseLimit)
	maxQueued := limit / queuePart / nodeBytes
	f.admission = newAdmission(maxFull, int64(f.places), maxQueued)
	f.longAdmission = newAdmission(maxLong, int64(f.places), maxQueued)
	f.history = newHistory(a.Incarnation)
	f.metrics = newMetrics(reg, f)
	f.prober = newProber(f.nodeTimeout, a.Probe, func(node string, err error, took time.Duration) bool {
		return f.metrics.probed(f.history.probed(node, err, took))
	})
	return f
}

// processBudget returns the default budget for a memory limit, in bytes.
func processBudget(memory int64) int64 { return min(DefaultProcessBudget, memory/memoryPart) }

// Memory returns the budget of queries that compute their result in the aggregator.
func (f *Fanout) Memory() *budget.Memory { return f.memory }

// FewNodes returns [Config.FewNodes], or its default.
func (f *Fanout) FewNodes() int { return f.fewNodes }

// Close cancels the probes and waits for them. Queries still work afterwards, but failed
// nodes are no longer probed.
func (f *Fanout) Close() { f.prober.close() }

// Begin admits a query to the given number of nodes. The caller must call [Query.End].
//
// If too many queries are running, Begin waits for at most half of timeout, and then fails
// with [query.TooManyRequests]. It fails at once with that code if other responses hold
// half of the process budget, or if the queue is full. Queries to few nodes are never refused.
func (f *Fanout) Begin(ctx context.Context, nodes int, timeout time.Duration) (*Query, error) {
	return f.beginShared(ctx, f.admission, nodes, timeout)
}

// BeginLong is like [Fanout.Begin] for a long query, which may run for minutes. Long queries wait only for
// each other, and no other query waits for them.
func (f *Fanout) BeginLong(ctx context.Context, nodes int, timeout time.Duration) (*Query, error) {
	return f.beginShared(ctx, f.longAdmission, nodes, timeout)
}

// beginShared begins a query that shares the memory of the process with all others.
func (f *Fanout) beginShared(ctx context.Context, a *admission, nodes int, timeout time.Duration) (*Query, error) {
	q := f.newQuery(timeout)
	q.account = budget.AccountOf(ctx)
	q.shares = q.account == nil
	q.patience += max(0, timeout-usualTimeout) / patiencePart
	if nodes <= f.fewNodes {
		return q, nil
	}
	if held := f.held.Load() + q.displaced(); held > f.processBudget/2 {
		f.metrics.refused.Inc()
		return nil, query.Errorf(query.TooManyRequests, "other queries, and responses that are still being read, hold %vB of %vB: try again later, or query one node or pod", cli.Bytes(held), cli.Bytes(f.processBudget))
	}
	return f.begin(ctx, q, a, f.responseLimit, nodes, timeout/2)
}

// begin waits until a admits q. The query may then receive bytes while all queries
// together hold at most maxBytes.
func (f *Fanout) begin(ctx context.Context, q *Query, a *admission, maxBytes int64, nodes int, maxWait time.Duration) (*Query, error) {
	weight := int64(min(nodes, f.places))
	if err := a.enter(ctx, int64(nodes), weight, maxWait); err != nil {
		if ctx.Err() == nil {
			f.metrics.refused.Inc()
		}
		return nil, err
	}
	q.admission, q.weight, q.maxBytes = a, weight, maxBytes
	return q, nil
}

// Do runs a background query, which is never refused. It starts with low concurrency, so
// that other queries go first, and raises it over time. Progress does not extend the node
// timeout. Neither the failures nor the responses of other queries keep it from querying a node.
func (f *Fanout) Do(ctx context.Context, nodes []string, timeout time.Duration, request RequestFunc) []Result {
	q := f.newQuery(timeout)
	q.class = snapshot
	q.maxBytes = math.MaxInt64 // The budget of one query still applies.
	defer q.End()
	return q.Do(ctx, nodes, request)
}

// Responded closes the breakers of a node that has responded after [Fanout.Do] gave up on it.
func (f *Fanout) Responded(node string) { f.history.responded(node) }

func (f *Fanout) newQuery(timeout time.Duration) *Query {
	return &Query{fanout: f, deadline: time.Now().Add(timeout), maxBytes: f.processBudget, patience: f.nodeTimeout}
}
