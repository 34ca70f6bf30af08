package scraper

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/textformat"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// A list counts as confirmed for confirmedFor after an update. From outdatedAfter on, the debug page reports that.
	confirmedFor, outdatedAfter = targets.ConfirmEvery * 3 / 2, 3 * targets.ConfirmEvery
	// firstListWait is how long a new agent may lack a list before queries report that. Prometheus also takes that
	// long to scrape a new pod.
	firstListWait = 20 * time.Second
	// recentSummary is how long before the agent's start a summary may have been taken to confirm a pod, in seconds.
	recentSummary = 30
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
	buffers textformat.Buffers
	changed broadcast.Signal // after each update that is applied
	// resumed gets a value when paused is set.
	resumed   chan struct{}
	sightings sightings

	// Only Run uses these, except that any goroutine may note a marker.
	recorder recorder
	// hasReconciled is set once the loops of the first list have started. recalling has the goroutine that they need.
	hasReconciled bool
	recalling     sync.WaitGroup
	predecessors  []predecessor

	mu sync.Mutex
	// update is the last one that was applied, with its list, and updated is its time. The list is nil until then.
	update  targets.Update
	updated time.Time
	// confirmed equals updated, except that it is [storedList.Confirmed] for a list from the disk.
	confirmed time.Time
	// arrivals has the UIDs of the pods that lists have added, each with the time of the update before, until the loops have them.
	arrivals map[string]time.Time
	// tokenExpires is the end of the lifetime of the update's token.
	tokenExpires time.Time
	// fromDisk is set until an update replaces or confirms the stored list.
	fromDisk bool
	loops    map[string]*loop // by ID; only Run changes it
	// inherited is [targets.Handover.Open], until the loops have it.
	inherited []targets.OpenSeries
	// handedOver is set if the previous agent has passed on its list. That agent scrapes until this one does.
	handedOver bool
	// paused is the earliest scrape that a pause has delayed, until Run has recorded that.
	paused time.Time
}

// New returns a scraper without targets. It does not access the disk.
func New(cfg Config, env Env, log *slog.Logger, reg prometheus.Registerer) *Scraper {
	if env.FS == nil {
		env.FS = vfs.Default
	}
	if env.DiskIsShort == nil {
		env.DiskIsShort = func() bool { return false }
	}
	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	if cfg.Lookup == nil {
		cfg.Lookup = net.DefaultResolver.LookupNetIP
	}
	s := &Scraper{cfg: cfg, env: env, log: log, started: time.Now(), loops: map[string]*loop{}}
	s.budget = newBudget(cfg)
	s.recorder.store = env.Store
	s.resumed = make(chan struct{}, 1)
	s.sightings.pods = map[string]*sightedPod{}
	s.arrivals = map[string]time.Time{}
	s.buffers.MaxLine = maxLine
	s.metrics = newMetrics(s, reg)
	return s
}

// Apply sets or confirms the targets. It never waits for the disk or for a target.
func (s *Scraper) Apply(u targets.Update) targets.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()
	same := s.update.List != nil && u.Hash == s.update.Hash
	// An older aggregator would remove the remote targets during an update.
	dropsRemote := !u.Assigns && s.update.Assigns && s.update.List.HasRemote()
	isOlder := u.Serial < s.update.Serial || dropsRemote
	switch {
	case same:
		u.List, u.Serial = s.update.List, max(u.Serial, s.update.Serial)
	case isOlder && time.Since(s.updated) < confirmedFor:
		return targets.Reply{Outdated: true, Catalogs: s.catalogs(), Sightings: s.sightings.report()}
	case u.List == nil:
		return targets.Reply{NeedsList: true}
	case s.update.List != nil: // Otherwise, the previous agent may have scraped the targets.
		u.List = withUnlisted(u.List, s.update.List)
		s.noteArrivals(u.List)
		s.sightings.noteList(s.update.List, u.List)
	}
	u.Credentials = credentialsWithUnlisted(&u, &s.update)
	if u.Token.Value == "" { // The aggregator could not get one.
		u.Token = s.token()
	}
	s.update, s.updated, s.fromDisk = u, time.Now().Add(-u.Age), false
	s.confirmed = s.updated
	s.tokenExpires = time.Now().Add(u.Token.Lifetime)
	s.changed.Notify()
	return targets.Reply{Catalogs: s.catalogs(), Sightings: s.sightings.report()}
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
