package alert

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// pollEvery is how soon a change of the rules is noticed.
	pollEvery = 5 * time.Second
	// maxUnloaded is how long stored alerts wait for a rule whose source fails to load.
	maxUnloaded = time.Hour
)

// An Evaluator runs the queries of rules. [promql.Evaluator] implements it.
type Evaluator interface {
	Catalogue
	Recordings() *recording.Set
	Batch(ctx context.Context, queries []promql.Query) []promql.BatchResult
}

// Rules provides the current rules. [rule.Loader] implements it.
type Rules interface {
	Groups() []rule.Group
	Errors() []rule.Error
	// Complete reports whether every source has been loaded.
	Complete() bool
}

// A Companion has periodic queries of its own, which share the requests of the rules.
type Companion interface {
	// Due returns its queries for an evaluation, and a function that takes their results and must not block. accept is nil if
	// nothing is due.
	Due(at time.Time) (_ []promql.Query, accept func([]promql.BatchResult))
}

// Env holds the collaborators of a [Manager].
type Env struct {
	Rules     Rules
	Evaluator Evaluator
	// Objects adapts the built-in rules and their alerts to the cluster. It may be nil.
	Objects Objects
	// Store holds the states for all aggregators. Without it, alerts wait anew after a restart.
	Store     sharedstate.Store
	Notifiers []Notifier
	// Recorder keeps the history of alerts. It may be nil.
	Recorder   Recorder
	Companions []Companion
	Causes     []Causes
	// Silences may be nil.
	Silences *silence.Index
	// Ready returns an error until the aggregator can answer queries. It may be nil.
	Ready func() error
	// APIServerDown reports whether the API server is down. It may be nil.
	APIServerDown func() bool
	// TookOver reports whether the aggregator has another's states of objects from before its own start. It may be nil.
	TookOver func() bool
	// Delay is how long after its time an evaluation runs. All samples up to that time must have
	// been collected by then, so that aggregators get the same result.
	Delay time.Duration
}

// A Manager evaluates rules on a schedule. It is safe for concurrent use. [Manager.Groups] and
// [Manager.Alerts] accept a nil Manager, which has no rules.
type Manager struct {
	cfg      Config
	env      Env
	log      *slog.Logger
	metrics  metrics
	view     atomic.Pointer[view]
	restored atomic.Bool
	// recordedUntil is in Unix seconds; see [Manager.RecordedUntil].
	recordedUntil atomic.Int64
	// incomplete is the result of [Manager.Incomplete].
	incomplete atomic.Bool

	// Only Run uses the other fields.
	loaded     []rule.Group
	groups     []*group
	analysis   analysis
	prober     *prober
	exceptions exceptionFilter
	// loadedAll reports whether loaded has the groups of every source.
	loadedAll bool
	// rules holds the rules of groups by key, and the alerts of rules that are not loaded.
	rules map[string]*scheduled
	// started is when the aggregator became ready. It has not watched objects before that time.
	started time.Time
	// journalSince is the first time after a backfill for which the journal has values. It is zero without a backfill.
	journalSince time.Time
	store        storeState
	// nextCheck is the earliest time at which urgent checks of selectors are finished again.
	nextCheck time.Time
	// sent holds the alerts of the last notification.
	sent []Alert
	// storedResolved holds the resolved alerts of the store, for the history. Only another aggregator may have seen them.
	storedResolved []Alert
}

type group struct {
	rule.Group
	rules []*scheduled
}

// A scheduled is a rule with its alerts and the outcome of its last evaluation.
type scheduled struct {
	tracker
	// needs is nil if the rule is not loaded. Its rule and group are then those of its last version, or empty.
	needs *needs
	// selectors come from the rule's last analysis, and outlast the wait for the next.
	selectors []*checkedSelector
	// status lacks the alerts.
	status RuleStatus
	// first is the first evaluation in this process. No evaluation precedes notBefore, which is usually
	// the last one before the restart.
	first, notBefore time.Time
	outage           outage
	absent           absentTargets
	// failedRules are those of its last evaluation.
	failedRules failedRules
	// postponed counts its last evaluations that have failed with errBatchTime.
	postponed int
	// replacement has the twins that [Config.Twins] prefers to the rule.
	replacement replacement
}

// New returns a Manager. cfg must be valid.
func New(cfg Config, env Env, log *slog.Logger, reg prometheus.Registerer) *Manager {
	cfg.Interval = cmp.Or(cfg.Interval, DefaultInterval)
	m := &Manager{cfg: cfg, env: env, log: log, rules: map[string]*scheduled{}}
	m.prober = newProber(env.Evaluator, cfg.Rules.TrustedNamespaces)
	m.reload(time.Now())
	m.publish()
	m.metrics = newMetrics(m, reg)
	return m
}

// Run evaluates the rules until ctx ends. It first waits until the aggregator is ready.
func (m *Manager) Run(ctx context.Context) {
	for m.env.Ready != nil && m.env.Ready() != nil {
		if !sleep.For(ctx, time.Second) {
			return
		}
	}
	m.started = time.Now()
	m.reload(m.started)
	m.load(ctx)
	m.publish()
	m.incomplete.Store(m.env.Store != nil && !m.store.restored)
	if len(m.cfg.Backfill) == 0 { // Otherwise the history begins with the backfill.
		m.record(m.started.Add(-m.env.Delay))
	}
	m.restored.Store(true)
	m.backfill(ctx)
	m.publish()
	m.notify()
	defer m.saveLast(ctx)
	for sleep.For(ctx, m.untilNext()) {
		now := time.Now().Add(-m.env.Delay)
		changed := m.reload(now)
		if m.retryRestore(ctx) {
			changed = true
		}
		m.catchUp(ctx)
		due := m.due(now)
		if len(due) == 0 && !changed && (len(m.rules) == 0 || time.Since(m.view.Load().at) < min(m.cfg.Interval, exchangeEvery)+pollEvery) {
			continue
		}
		periodic := m.store.due(now)
		if periodic {
			m.load(ctx)
		}
		m.evaluateUnlessReplaced(ctx, due)
		if ctx.Err() != nil {
			return
		}
		m.retire(now)
		m.confirmOverdue(now)
		m.publish()
		if periodic || m.hasNews() {
			// The exchange comes first, so that a successor does not contradict what was sent, and so that
			// this aggregator does not send what another one has resolved.
			m.exchange(ctx)
			m.publish()
			m.notify()
		}
		m.checkComplete()
		m.record(now)
		m.finishUrgentChecks(ctx, now)
	}
}

// Restored reports whether [Manager.Run] has tried to read the stored alerts. Until then, the manager lacks
// all alerts that are firing.
func (m *Manager) Restored() bool { return m.restored.Load() }
