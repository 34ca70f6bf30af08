package promql

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/features"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Fleet provides the samples and the change logs of all nodes. *fleet.Scoped implements it.
type Fleet interface {
	query.Source
	// Policy returns the access rules that the fleet enforces. The evaluator applies them to
	// Kubernetes objects and cached results.
	Policy() query.Policy
	// Series runs operations on the series of the summary and of the sources.
	Series(ctx context.Context, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error)
	// CachedCoverage returns the coverage of an aggregate's cached steps, or nil if their holes are outdated.
	CachedCoverage(ctx context.Context, o eval.Operation, holes coverage.Holes, timeout time.Duration) (*coverage.Coverage, error)
	// States runs a query on the change logs. Unrecorded returns why a kind is not watched, or nil.
	States(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
	Unrecorded(kind state.Kind) error
	// Revision changes when cached results about the past may no longer be valid.
	Revision() uint64
	// StatesRevision is like Revision, but concerns only the results that depend on states.
	StatesRevision() uint64
	// KnownSince returns the time at which the history begins if that is after from, or else 0. Both are in Unix seconds.
	KnownSince(from int64) int64
}

// An Evaluator evaluates PromQL over a fleet. It is safe for concurrent use.
type Evaluator struct {
	cfg      Config
	fleet    Fleet
	engine   *promql.Engine
	parser   parser.Parser
	cache    *cache.Cache
	features features.Collector
	resolver selector.Resolver // has Recordings only in the evaluator of a session
	log      *slog.Logger
	// allowances is shared by all ports.
	allowances *allowances
}

// New returns an evaluator. cfg.Resolution, cfg.Timeout and cfg.Memory must be set.
func New(cfg Config, fleet Fleet, log *slog.Logger) *Evaluator {
	cfg.MaxSamples = cmp.Or(cfg.MaxSamples, DefaultMaxSamples)
	if cfg.Scraped != nil && len(fleet.Policy().Shares) > 0 {
		cfg.Scraped = scrapedWithShares{cfg.Scraped, fleet.Policy().Shares}
	}
	e := &Evaluator{
		cfg: cfg, fleet: fleet, log: log, features: features.NewRegistry(), allowances: newAllowances(),
		parser: expression.NewCachingParser(), cache: cache.New(cfg.Memory.CacheBytes()),
		resolver: selector.Resolver{Kinds: fleet, HasJournal: cfg.Journal != nil, Scrapes: cfg.Scraped != nil, Machines: cfg.Scraped},
	}
	e.engine = promql.NewEngine(promql.EngineOpts{
		Logger: log, Parser: e.parser, MaxSamples: cfg.MaxSamples, Timeout: e.maxTimeout(), LookbackDelta: e.defaultLookback(),
		EnableAtModifier: true, EnableNegativeOffset: true, FeatureRegistry: e.features,
		NoStepSubqueryIntervalFn: func(int64) int64 { return cfg.Resolution.Milliseconds() },
	})
	return e
}

// WithFleet returns an evaluator for the same nodes under another policy. It shares the engine and
// the result cache with e.
func (e *Evaluator) WithFleet(fleet Fleet) *Evaluator {
	other := *e
	other.fleet = fleet
	other.resolver.Kinds = fleet
	return &other
}

// defaultLookback returns the default of [Options.Lookback].
func (e *Evaluator) defaultLookback() time.Duration {
	return summary.Lookback(e.cfg.Resolution)
}

// Settings are the properties of an [Evaluator] that any client may see.
type Settings struct {
	Resolution, Lookback, Timeout time.Duration
	MaxSamples                    int
	// Features reports, by category and name, which parts of PromQL are enabled.
	Features map[string]map[string]bool
}

// Settings returns the defaults and limits of queries.
func (e *Evaluator) Settings() Settings {
	return Settings{e.cfg.Resolution, e.defaultLookback(), e.cfg.Timeout, e.cfg.MaxSamples, e.features.Get()}
}

// OpenAccount opens a memory account with an initial usage of n bytes, for [Options.Account].
// It waits for the memory for at most half of [Config.Timeout]. The caller must close the account.
func (e *Evaluator) OpenAccount(ctx context.Context, n int64) (*budget.Account, error) {
	return e.cfg.Memory.Open(ctx, n, e.cfg.Timeout/2)
}

// Options are the settings of one query or [Session]. The zero value selects the defaults.
type Options struct {
	// Timeout limits the duration, including any wait for memory. The default is [Config.Timeout], and
	// at least [query.LongTimeout] if the session reads a long period or many recording rules.
	Timeout time.Duration
	// Lookback is the engine's lookback delta. If it is not positive, it is one minute, or
	// four sampling intervals if that is longer. The interval is the one with which a sample was stored.
	Lookback time.Duration
	// MinShare is the share of the expected nodes that must have samples for the whole period.
	// A lower share is an error with the code [query.Incomplete]. If MinShare is 0, it is 1 with
	// Strict, and otherwise [Config.Partial] applies.
	// [AnyShare] allows any.
	MinShare float64
	Strict   bool
	// Account is charged for all memory. By default, a temporary account is used.
	Account *budget.Account
	// Recordings, if not nil, replace those of [Config.Recordings].
	Recordings *recording.Set
	// NoMachines limits the metrics of node_exporter to the cluster's nodes, unless a selector lists only other jobs.
	NoMachines bool
	// NoCache bypasses the result cache, for times that no client will query again.
	NoCache bool

	// inBatch is set for a query of [Evaluator.Batch].
	inBatch bool
}

// A Session is a sequence of operations with one deadline and one memory account. It is valid
// until the function passed to [Evaluator.Do] returns, and its methods need that function's context.
type Session struct {
	evaluator *Evaluator
	opts      Options
	covered   *sharedUnion  // of all operations
	failures  *ruleFailures // of all operations
	// readsOthers is [Result.ReadsOthers].
	readsOthers *atomic.Bool
	// lacksBuckets collects [Result.LacksBuckets] from the nested queries of the current query.
	lacksBuckets *atomic.Bool
	// enclosing has the recording rules within which the session runs, outermost first.
	enclosing []*recording.Entry
	// payer is set within a trusted rule that runs for a confined reader. It is the outermost such reader.
	payer *confinedReader
	// inConcurrentRule is set within a recording rule that runs beside others. The rules that it uses run in turn.
	inConcurrentRule bool
	// bypassesCache is set with [Options.NoCache], and within a [subtotalRead], whose pushdowns would otherwise evict its results from the cache.
	bypassesCache bool
	// defaultsLookback is set unless the caller chose the lookback.
	defaultsLookback bool
	// instant is set while an instant query runs. Lost samples then cause only a warning. Otherwise
	// each node that leaves without a copy would stop autoscalers for the length of their window.
	instant bool
	// needsTime is set once the session has refused a long operation. It is nil if the timeout is final.
	needsTime *atomic.Bool
}

// Do calls run with a new session, and returns its error.
//
// If run fails because other queries hold the memory, Do waits for at most half of the timeout
// and calls run again. It also starts again if run turns out to need the timeout of a long query. A run
// that fails must therefore have no lasting effects.
func (e *Evaluator) Do(ctx context.Context, opts Options, run func(context.Context, *Session) error) error {
	if opts.Timeout == 0 {
		opts.Timeout = e.cfg.Timeout
		var needsTime atomic.Bool
		err := e.do(ctx, opts, &needsTime, run)
		if err == nil || !needsTime.Load() {
			return err
		}
		opts.Timeout = e.maxTimeout()
	}
	opts.Timeout = min(cmp.Or(opts.Timeout, e.cfg.Timeout), e.maxTimeout())
	return e.do(ctx, opts, nil, run)
}

// do is like [Evaluator.Do] with a given timeout. See [Session] for needsTime.
func (e *Evaluator) do(ctx context.Context, opts Options, needsTime *atomic.Bool, run func(context.Context, *Session) error) (err error) {
	share, _ := coverage.ParseShare(e.cfg.Partial)
	if opts.Strict {
		share = 1
	}
	opts.MinShare = cmp.Or(opts.MinShare, share)
	defaultsLookback := opts.Lookback <= 0
	if defaultsLookback {
		opts.Lookback = e.defaultLookback()
	}
	if opts.Account == nil {
		if opts.Account, err = e.OpenAccount(ctx, 0); err != nil {
			return err
		}
		defer opts.Account.Close()
	}
	ctx, cancel := context.WithTimeout(ctx, opts.Timeout)
	defer cancel()
	if !opts.Strict { // An autoscaler must not wait for the other queries of a round.
		ctx = fleet.Coalesced(ctx)
	}
	if opts.Recordings == nil {
		opts.Recordings = e.Recordings()
	}
	rules, failure := e.visibleRecordings(ctx, opts.Recordings)
	return opts.Account.Do(ctx, opts.Timeout/2, func(ctx context.Context) error {
		own := *e
		own.resolver.Recordings = rules
		if opts.NoMachines {
			own.resolver.Machines = nil
		}
		s := &Session{evaluator: &own, opts: opts, failures: newRuleFailures(), defaultsLookback: defaultsLookback, needsTime: needsTime}
		s.bypassesCache = opts.NoCache
		s.covered = s.newUnion()
		s.readsOthers = new(atomic.Bool)
		s.lacksBuckets = new(atomic.Bool)
		return cmp.Or(run(ctx, s), failure())
	})
}

// Instant runs [Session.Instant] in a session of its own.
func (e *Evaluator) Instant(ctx context.Context, text string, t time.Time, opts Options) (r *Result, err error) {
	err = e.Do(ctx, opts, func(ctx context.Context, s *Session) (err error) {
		r, err = s.Instant(ctx, text, t)
		return err
	})
	return r, err
}

// Range runs [Session.Range] in a session of its own.
func (e *Evaluator) Range(ctx context.Context, text string, start, end time.Time, step time.Duration, opts Options) (r *Result, err error) {
	err = e.Do(ctx, opts, func(ctx context.Context, s *Session) (err error) {
		r, err = s.Range(ctx, text, start, end, step)
		return err
	})
	return r, err
}
