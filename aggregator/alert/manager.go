package alert

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/shared"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// pollEvery is how soon a change of the rules is noticed.
	pollEvery = 5 * time.Second
	// maxUnloaded is how long stored alerts wait for a rule whose source fails to load.
	maxUnloaded = time.Hour
	// backfillSteps is the number of intervals into which [Config.Backfill] is divided. Each costs an evaluation.
	backfillSteps = 4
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

// A Companion has a periodic query of its own, which shares the requests of the rules.
type Companion interface {
	// Due returns its query for an evaluation, if one is due.
	Due(at time.Time) (_ promql.Query, ok bool)
	Accept(at time.Time, result promql.BatchResult)
}

// Env holds the collaborators of a [Manager].
type Env struct {
	Rules     Rules
	Evaluator Evaluator
	// Objects adapts the built-in rules and their alerts to the cluster. It may be nil.
	Objects Objects
	// Store holds the states for all aggregators. Without it, alerts wait anew after a restart.
	Store     shared.Store
	Notifiers []Notifier
	// Recorder keeps the history of alerts. It may be nil.
	Recorder Recorder
	// Companion may be nil.
	Companion Companion
	// Ready returns an error until the aggregator can answer queries. It may be nil.
	Ready func() error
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
	// incomplete is the result of [Manager.Incomplete].
	incomplete atomic.Bool

	// Only Run uses the other fields.
	loaded     []rule.Group
	groups     []*group
	analysis   analysis
	prober     *prober
	exceptions exceptionFilter
	// rules holds the rules of groups by key, and the alerts of rules that are not loaded.
	rules map[string]*scheduled
	// started is when the aggregator became ready. It has not watched objects before that time.
	started time.Time
	store   storeState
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
	m.record(m.started.Add(-m.env.Delay))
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
		due := m.due(now)
		if len(due) == 0 && !changed && (len(m.rules) == 0 || time.Since(m.view.Load().at) < min(m.cfg.Interval, exchangeEvery)+pollEvery) {
			continue
		}
		periodic := m.store.due(now)
		if periodic {
			m.load(ctx)
		}
		m.evaluate(ctx, due)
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
	}
}

// Restored reports whether [Manager.Run] has tried to read the stored alerts. Until then, the manager lacks
// all alerts that are firing.
func (m *Manager) Restored() bool { return m.restored.Load() }

// backfill runs the evaluations of [Config.Backfill].
func (m *Manager) backfill(ctx context.Context) {
	if m.cfg.Backfill <= 0 {
		return
	}
	for _, r := range m.rules {
		if r.needs != nil && r.needs.journal {
			r.notBefore = m.started.Add(m.env.Delay) // The journal has no past, and begins within a slot.
		}
	}
	now := m.started.Add(-m.env.Delay)
	m.started = now.Add(-m.cfg.Backfill - m.cfg.Interval)
	for left := backfillSteps; left >= 0; left-- {
		m.evaluate(ctx, m.due(now.Add(-m.cfg.Backfill*time.Duration(left)/backfillSteps)))
	}
	m.record(now)
}

// align returns the last multiple of interval since the Unix epoch that is not after t.
func align(t time.Time, interval time.Duration) time.Time {
	return time.Unix(0, t.UnixNano()/int64(interval)*int64(interval)).UTC()
}

func (m *Manager) untilNext() time.Duration {
	now := time.Now().Add(-m.env.Delay)
	wait := time.Until(sleep.NextTick(time.Now(), pollEvery))
	for _, g := range m.groups {
		wait = min(wait, align(now, g.Interval).Add(g.Interval).Sub(now))
	}
	return wait
}

// A job is one evaluation of a rule.
type job struct {
	*scheduled
	at time.Time
}

// due returns the evaluations to run. If several of one rule have passed, only the last one runs.
func (m *Manager) due(now time.Time) (jobs []job) {
	for _, g := range m.groups {
		t := align(now, g.Interval)
		for _, r := range g.rules {
			last := r.status.Evaluated
			if !t.After(last) || t.Before(m.started) || t.Before(r.notBefore) || r.needs == notAnalyzed {
				continue
			}
			if !last.IsZero() && t.Sub(last) > g.Interval && r.rule.Alert != "" {
				m.metrics.missed.Add(float64(t.Sub(last)/g.Interval - 1))
			}
			jobs = append(jobs, job{r, t})
		}
	}
	return jobs
}

// reload takes over the current rules, and reports whether they have changed. Like Prometheus, it
// keeps the alerts of a rule with the same group, name and labels.
//
// The analysis of untrusted namespaces may take several calls.
func (m *Manager) reload(now time.Time) bool {
	defer m.analysis.proceed(m.analyze)
	loaded := m.currentGroups()
	if reflect.DeepEqual(loaded, m.loaded) {
		return false
	}
	m.loaded, m.groups = loaded, nil
	m.analysis.update(&m.cfg, loaded)
	keys, twins := map[string]bool{}, map[string]int{}
	for _, definition := range loaded {
		g := &group{Group: definition}
		g.Interval = m.cfg.intervalOf(&g.Group)
		for _, definition := range g.Rules {
			first := ruleKey(&g.Group, definition, 0)
			key := ruleKey(&g.Group, definition, twins[first])
			twins[first]++
			keys[key] = true
			r := m.ruleOf(key)
			r.rule, r.status.Rule, r.group, r.confined = definition, definition, &g.Group, g.Namespace != ""
			if m.analysis.waits[g.Namespace] {
				r.needs = notAnalyzed
			}
			g.rules = append(g.rules, r)
		}
		m.groups = append(m.groups, g)
	}
	m.analyze("")
	failing := failingSources(m.env.Rules.Errors())
	for key, r := range m.rules {
		if !keys[key] && r.needs != nil {
			r.needs = nil
			r.unload(align(now, time.Second), failing)
		}
	}
	return true
}

// maxNamespaceResolved limits the resolved alerts of an untrusted namespace.
const maxNamespaceResolved = 2 * maxNamespaceAlerts

// ruleOf returns the rule with a key. If there is none, it adds one that is not loaded.
func (m *Manager) ruleOf(key string) *scheduled {
	if m.rules[key] == nil {
		m.rules[key] = &scheduled{
			tracker: tracker{group: &rule.Group{Interval: m.cfg.Interval}, alerts: map[string]*entry{}},
			status:  RuleStatus{Health: Unknown},
		}
	}
	return m.rules[key]
}

// ruleKey returns a key that identifies a rule in all aggregators. twins is the number of earlier rules with
// the same group, name and labels.
func ruleKey(g *rule.Group, r rule.Rule, twins int) string {
	set := labels.FromMap(r.Labels)
	if g.Source == rule.FromBuiltin {
		set = set.WithoutEmpty() // Release 52dc209 stores PodsUnschedulable without its empty label.
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q %s %d", g.Origin, g.Namespace, g.Name, r.Alert, r.Record, set, twins))
	return hex.EncodeToString(sum[:12])
}

// retire forgets old resolved alerts, and ends the stored alerts of rules that no longer exist.
func (m *Manager) retire(now time.Time) {
	now = align(now, time.Second)
	gone := m.env.Rules.Complete() || now.Sub(m.started) > maxUnloaded
	failing := failingSources(m.env.Rules.Errors())
	for key, r := range m.rules {
		r.prune(now, r.maxAlerts())
		switch {
		case r.needs != nil:
		case len(r.alerts) == 0:
			delete(m.rules, key)
		case gone && reflect.DeepEqual(m.currentGroups(), m.loaded): // A source may have loaded since the reload.
			r.unload(now, failing)
		}
	}
	m.limitResolved()
}

// limitResolved forgets the oldest resolved alerts of each untrusted namespace that has too many. The limit
// of one rule does not suffice, because each edit can make a new rule.
func (m *Manager) limitResolved() {
	type resolved struct {
		rule *scheduled
		key  string
		at   time.Time
	}
	byNamespace := map[string][]resolved{}
	for _, r := range m.rules {
		for key, e := range r.alerts {
			if r.confined && !e.active() {
				byNamespace[r.group.Namespace] = append(byNamespace[r.group.Namespace], resolved{r, key, e.ResolvedAt})
			}
		}
	}
	for _, all := range byNamespace {
		if len(all) <= maxNamespaceResolved {
			continue
		}
		slices.SortFunc(all, func(a, b resolved) int { return b.at.Compare(a.at) })
		for _, old := range all[maxNamespaceResolved:] {
			delete(old.rule.alerts, old.key)
		}
	}
}
