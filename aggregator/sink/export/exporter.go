package export

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/senders"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// pollEvery is how often an aggregator looks at the claim, and the sender for a new minute.
	pollEvery = 5 * time.Second
	// storeTimeout limits one access to the claim.
	storeTimeout = 5 * time.Second
	// maxRequest is the size of a request before compression. Requests follow one another, so at an agent's size, the
	// store's latency would limit a large cluster.
	maxRequest = 1 << 20
)

// A Fleet describes what the history has. *fleet.Scoped implements it.
type Fleet interface {
	// Unrecorded returns why a kind is not watched, or nil.
	Unrecorded(state.Kind) error
	// KnownSince returns the time at which the history begins if that is after from, or else 0. Both are in Unix seconds.
	KnownSince(from int64) int64
	// NodesIn returns the sorted names of the nodes that may have had pods or samples in a period.
	NodesIn(ctx context.Context, p period.Period, timeout time.Duration) ([]string, error)
	// States runs a query on the change logs.
	States(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
}

// An Env holds the collaborators of an [Exporter].
type Env struct {
	// Name and Version are the aggregator's.
	Name, Version string
	Resolution    time.Duration
	// Evaluator and Fleet must see all nodes and namespaces that are served.
	Evaluator *promql.Evaluator
	Fleet     Fleet
	// Namespaces are those that are served, or none for all.
	Namespaces []string
	// Count returns about how many objects of a kind a node has. For "", it counts the objects without a node, or all Nodes.
	Count func(kind state.Kind, node string) int
	// Senders has the reports of the agents, and Poll returns once they are of the current slot.
	Senders *senders.Tracker
	Poll    func(context.Context)
	// Store holds the claim and the position for all aggregators.
	Store sharedstate.Store
	// Ready returns an error while the aggregator's results would lack data only because it has just started.
	Ready func() error
	// AlertsUntil returns the time up to which ALERTS is recorded. It is nil if alerts are off.
	AlertsUntil func() time.Time
}

// key returns the key with which agents accept a part of the export.
func (e *Env) key(cfg *Config) string {
	return delegation.Key(cfg.Store.Destination(), e.Namespaces, cfg.Rules != noRules)
}

// An Exporter sends while its aggregator holds the claim. Run must be called only once. The other methods may be called at
// any time.
type Exporter struct {
	cfg     Config
	env     Env
	invalid error // of the store's settings; if it is not nil, nothing is sent
	created time.Time
	log     *slog.Logger
	metrics *remotewrite.Metrics

	claim    *claim
	claimLog *obs.TransitionLog
	// shared is a copy of the claim's document, and term is nil unless this aggregator sends.
	shared atomic.Pointer[document]
	term   atomic.Pointer[term]
}

// New returns an exporter, which does nothing until Run.
func New(cfg Config, env Env, log *slog.Logger, reg prometheus.Registerer) *Exporter {
	e := &Exporter{
		cfg: cfg, env: env, invalid: cfg.validateStore(), created: time.Now(), log: log, metrics: remotewrite.NewMetrics(reg),
		claim: newClaim(env.Store, env.Name), claimLog: obs.NewTransitionLog(log, "claim of the export"),
	}
	e.metrics.SetValid(e.invalid == nil)
	e.shared.Store(new(document))
	return e
}

// Run exports until ctx ends, and then hands over to another aggregator.
func (e *Exporter) Run(ctx context.Context) {
	if e.invalid != nil {
		e.log.Error("the export is off because its settings are invalid", "err", e.invalid)
		return
	}
	defer e.resign(context.WithoutCancel(ctx))
	for sleep.For(ctx, pollEvery) {
		e.claimLog.Set(e.step(ctx))
		e.shared.Store(new(e.claim.doc))
	}
}

// step takes or renews the claim, and starts or stops the sender accordingly.
func (e *Exporter) step(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if t := e.term.Load(); t != nil {
		err := e.claim.renew(limited, t.report())
		if !e.claim.isHeld() {
			e.endTerm()
		}
		return err
	}
	if e.env.Ready() != nil {
		_, err := e.claim.read(limited)
		return err
	}
	err := e.claim.take(limited)
	if e.claim.isHeld() {
		e.beginTerm(ctx)
	}
	return err
}

// resign stops the sender, and releases the claim.
func (e *Exporter) resign(ctx context.Context) {
	t := e.term.Load()
	if t == nil {
		return
	}
	e.endTerm()
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	e.claimLog.Set(e.claim.release(ctx, t.report()))
}

func (e *Exporter) beginTerm(ctx context.Context) {
	e.log.Info("this aggregator now sends the export")
	ctx, cancel := context.WithCancel(ctx)
	inherited := e.claim.doc.report
	t := &term{cancel: cancel, feed: newFeed(&e.cfg, e.env, inherited.Mark.Sent, e.log), marks: &marks{mark: inherited.Mark, earlier: inherited.Earlier}}
	t.sender = remotewrite.NewSender(&e.cfg.Store, remotewrite.Options{
		Name: "aggregator", UserAgent: "rollcall-aggregator/" + cmp.Or(e.env.Version, "devel"),
		Feed: t.feed, Marks: t.marks, Metrics: e.metrics, Logger: e.log,
		Interval: pollEvery, FullBatches: true, MaxRequest: maxRequest,
		Retention: e.env.Evaluator.Retention(), Transport: e.cfg.Transport,
	})
	e.env.Senders.Assign(e.env.key(&e.cfg))
	t.running.Go(func() { t.sender.Run(ctx) })
	e.term.Store(t)
}

func (e *Exporter) endTerm() {
	t := e.term.Swap(nil)
	e.env.Senders.Assign("")
	t.cancel()
	t.running.Wait()
	e.log.Info("this aggregator no longer sends the export")
}

// A term is the time in which this aggregator holds the claim.
type term struct {
	sender  *remotewrite.Sender
	feed    *feed
	marks   *marks
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (t *term) report() report {
	last := t.feed.outcome()
	r := t.marks.report()
	r.Incomplete = last.incomplete
	if err := cmp.Or(t.sender.Err(), last.failure); err != nil {
		r.Error = err.Error()
	}
	return r
}
