package scraper

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// A list counts as confirmed for confirmedFor after an update. From outdatedAfter on, queries report that it may lack pods.
	confirmedFor, outdatedAfter = targets.ConfirmEvery * 3 / 2, 3 * targets.ConfirmEvery
	// firstListWait is how long a new agent may lack a list before queries report that. Prometheus also takes that
	// long to scrape a new pod.
	firstListWait = 20 * time.Second
)

var (
	errNoList        = errors.New("no aggregator has sent the node's targets; check that aggregators run with --scrape")
	errOutdated      = errors.New("no aggregator has confirmed the node's targets, so new pods may not have been scraped")
	errNoSummary     = errors.New("neither the kubelet nor an aggregator has confirmed the stored targets since the agent's start")
	errNoCredentials = errors.New("the agent lacks the credentials of a target, which only aggregators can supply")
)

// A Scraper scrapes the targets of one node. It is safe for concurrent use.
type Scraper struct {
	cfg     Config
	env     Env
	log     *slog.Logger
	metrics *metrics
	started time.Time
	budget  *budget
	readers readers
	changed broadcast.Signal // after each update that is applied

	mu sync.Mutex
	// update is the last one that was applied, with its list, and updated is its time. The list is nil until then.
	update  targets.Update
	updated time.Time
	// tokenExpires is the end of the lifetime of the update's token.
	tokenExpires time.Time
	// fromDisk is set until an update replaces or confirms the stored list.
	fromDisk bool
	loops    map[string]*loop // by ID; only Run changes it
	// inherited is [targets.Handover.Open], until the loops have it.
	inherited []targets.OpenSeries
}

// New returns a scraper without targets. It does not access the disk.
func New(cfg Config, env Env, log *slog.Logger, reg prometheus.Registerer) *Scraper {
	if env.FS == nil {
		env.FS = vfs.Default
	}
	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	s := &Scraper{cfg: cfg, env: env, log: log, started: time.Now(), loops: map[string]*loop{}}
	s.budget = &budget{
		nodeLimit:      usageLimit(cmp.Or(cfg.MaxSeries, DefaultMaxSeries)),
		namespaceLimit: usageLimit(cmp.Or(cfg.MaxNamespaceSeries, DefaultMaxNamespaceSeries)),
		namespaces:     map[string]*namespaceBudget{},
	}
	s.metrics = newMetrics(s, reg)
	return s
}

// Apply sets or confirms the targets. It never waits for the disk or for a target.
func (s *Scraper) Apply(u targets.Update) targets.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()
	same := s.update.List != nil && u.Hash == s.update.Hash
	switch {
	case same:
		u.List, u.Serial = s.update.List, max(u.Serial, s.update.Serial)
	case u.Serial < s.update.Serial && time.Since(s.updated) < confirmedFor:
		return targets.Reply{Outdated: true, Catalogs: s.catalogs()}
	case u.List == nil:
		return targets.Reply{NeedsList: true}
	}
	if u.Token.Value == "" { // The aggregator could not get one.
		u.Token = s.token()
	}
	s.update, s.updated, s.fromDisk = u, time.Now().Add(-u.Age), false
	s.tokenExpires = time.Now().Add(u.Token.Lifetime)
	s.changed.Notify()
	return targets.Reply{Catalogs: s.catalogs()}
}

// token returns the token with its remaining lifetime, or none if it has expired. The caller holds s.mu.
func (s *Scraper) token() targets.Token {
	t := s.update.Token
	t.Lifetime = time.Until(s.tokenExpires)
	if t.Value == "" || t.Lifetime <= 0 {
		return targets.Token{}
	}
	return t
}

// authorization returns the value of that header for a target, or [errNoCredentials].
func (s *Scraper) authorization(of *settings) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.authorizationLocked(of)
}

func (s *Scraper) authorizationLocked(of *settings) (string, error) {
	token := s.token()
	switch {
	case of.pool.NeedsCredentials && of.credentials == targets.Credentials{}, of.target.Token && token.Value == "":
		return "", errNoCredentials
	case of.target.Token:
		return "Bearer " + token.Value, nil
	}
	return of.credentials.Authorization, nil
}

// Run scrapes until ctx is done. It begins with the list on disk, unless it has received one.
func (s *Scraper) Run(ctx context.Context) {
	go s.persist(ctx) // A hanging disk must delay neither scrapes nor the agent's stop.
	s.awaitList(ctx)
	// Periods have whole seconds, so scraping begins at one.
	if !sleep.UntilTick(ctx, time.Second) {
		return
	}
	start := time.Now()
	recorded := s.record(periodSince(start.Unix(), start))
	// The store writes the samples with each record, so a new list must not postpone the next one.
	next := sleep.NextTick(time.Now(), labelled.ScrapeSlot)
	for ctx.Err() == nil {
		changed := s.changed.Changed()
		s.reconcile(ctx)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(time.Until(next)):
			now := time.Now()
			recorded = s.record(periodSince(recorded, now))
			next = sleep.NextTick(now, labelled.ScrapeSlot)
		}
	}
	for _, l := range s.loops {
		<-l.done
	}
	last := periodSince(recorded, time.Now())
	s.env.Store.Append(labelled.Batch{Source: labelled.Scrape, Period: last, Err: s.incomplete(), Final: true})
}

// awaitList returns once there is a list, or after [firstListWait].
func (s *Scraper) awaitList(ctx context.Context) {
	changed := s.changed.Changed()
	if u, _ := s.current(); u.List != nil {
		return
	}
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(firstListWait):
	}
}

// current returns the last update, and whether it came from the disk.
func (s *Scraper) current() (_ targets.Update, fromDisk bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.update
	u.Token, u.Age = s.token(), time.Since(s.updated)
	return u, s.fromDisk
}

// isConfirmed reports whether an aggregator has recently sent or confirmed the list.
func (s *Scraper) isConfirmed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.fromDisk && time.Since(s.updated) < confirmedFor
}

// awaitSummary returns an error while nothing shows that the pods of a list from the disk still exist.
func (s *Scraper) awaitSummary() error {
	slot, _, ok := s.env.Latest()
	if _, fromDisk := s.current(); fromDisk && (!ok || slot < s.started.Unix()-recentSummary) {
		return errNoSummary
	}
	return nil
}

// periodSince returns the period of the next batch. The previous one ended at from, in Unix seconds. The period
// is at least a second long, because the store ignores an empty batch.
func periodSince(from int64, now time.Time) period.Period {
	slot := int64(labelled.ScrapeSlot / time.Second)
	to := now.Unix()
	if to < from-1 || to > from+2*slot { // The clock has jumped, or the process was stopped.
		from = to - 1
	}
	return period.Period{From: from, To: max(to, from+1)}
}

// record stores that the node was scraped during a period, and returns its end.
func (s *Scraper) record(p period.Period) int64 {
	s.env.Store.Append(labelled.Batch{Source: labelled.Scrape, Period: p, Err: s.incomplete()})
	return p.To
}

// incomplete returns the reason why some of the node's targets may not be scraped, or nil.
func (s *Scraper) incomplete() error {
	if err := s.awaitSummary(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.update.List == nil:
		return errNoList
	case time.Since(s.updated) > outdatedAfter:
		return errOutdated
	}
	for _, l := range s.loops {
		of := l.settings.Load()
		if _, err := s.authorizationLocked(of); err != nil && of.skipped == nil {
			return err
		}
	}
	return nil
}
