package delivery

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// checkEvery is how often the lists and the roster are compared with what agents have, while any of them changes.
	checkEvery = time.Second
	// maxRequests bounds the concurrent requests to agents, and requestTimeout each update with its catalogs.
	maxRequests, requestTimeout = 64, 5 * time.Second
	// retryAfter is the wait after the first failed update, and after a new list, whose metrics the catalog needs. It then
	// doubles, up to [targets.ConfirmEvery].
	retryAfter = 5 * time.Second
	// Each agent gets an update in the confirmWithin that follow confirmAt in every minute. Its catalogs then have the scrapes
	// of the minute before, and the rules of that minute have not run yet. If possible, it goes with the next request for the newest
	// values instead.
	confirmAt, confirmWithin = 11 * time.Second, 10 * time.Second
)

// Agents sends requests to the agent of a node. *agents.Client implements it.
type Agents interface {
	UpdateTargets(ctx context.Context, node string, u *targets.Update) (targets.Reply, error)
	TargetStatuses(ctx context.Context, node string) ([]targets.Status, error)
	TargetCatalog(ctx context.Context, node, hash string) ([]targets.Metric, error)
}

// A Config holds the collaborators of a [Sender].
type Config struct {
	Discovery *discovery.Discovery
	Agents    Agents
	// Members returns the live agents, and a channel that is closed when they change. While that is nil, they are polled.
	Members func() ([]roster.Member, <-chan struct{})
	// IsDown reports whether Kubernetes reports a node as down.
	IsDown func(node string) bool
	// Token returns the token for the targets that need one. It may be nil.
	Token func(context.Context) (targets.Token, error)
	// APIServerDown reports whether no aggregator reaches the API server. It may be nil.
	APIServerDown func() bool
	// Resolution is the interval of the requests for the newest values. If it is 0, no confirmation goes with them.
	Resolution time.Duration
}

// A Sender keeps the targets of all agents up to date. It is safe for concurrent use.
type Sender struct {
	cfg     Config
	log     *slog.Logger
	catalog *Catalog
	// blocked logs why no lists are sent, and tokens why there is no token.
	blocked, tokens *obs.TransitionLog
	// reporting has an element for each running [Sender.Report].
	reporting chan struct{}
	// updated fires at the end of each update.
	updated broadcast.Signal
	// lastToken is nil until an update has needed a token.
	lastToken atomic.Pointer[datedToken]

	// mu is never held during a call of the discovery, because the requests for the newest values wait for it.
	mu     sync.Mutex
	agents map[string]*agent // by node
}

// An agent is one process. Only the update that has set busy may change the fields below it.
type agent struct {
	roster.Member
	busy bool
	// revision and digest describe the last update that was delivered, and hash its list.
	revision     discovery.Revision
	hash, digest string
	// due is the time of the next update if nothing changes, and wait the time from the last one.
	due  time.Time
	wait time.Duration
	err  error // of the last update
	// attachFrom is when its regular confirmation may go with a request for the newest values, or zero.
	attachFrom time.Time
	// prepared is that confirmation until it is sent, or nil. [Sender.Run] sets it while the agent is not busy.
	prepared *attachment
	// attached is such a confirmation whose reply awaits [Sender.Run], and accepting one that it has taken. Both may be nil.
	attached, accepting *attachment
	catalogs            knownCatalogs
	// cataloged is the last time at which the catalog had all metrics of its targets.
	cataloged time.Time
	// last is the last confirmation that the process has accepted.
	last confirmation
	// successor is the next process of the same pod, if that has started during an outage of the API server.
	successor successor
	// contacted is the beginning of the last update that was sent, or zero.
	contacted time.Time
	// sightings are those of the last reply, which arrived at sighted. [Sender.TakeSightings] clears them.
	sightings targets.Sightings
	sighted   time.Time
}

// New returns a sender, which sends nothing until [Sender.Run].
func New(cfg Config, log *slog.Logger) *Sender {
	cfg.Members = (&memberCache{fetch: cfg.Members}).get
	return &Sender{
		cfg: cfg, log: log, catalog: newCatalog(), agents: map[string]*agent{}, reporting: make(chan struct{}, maxReports),
		blocked: obs.NewTransitionLog(log, "delivery of targets"), tokens: obs.NewTransitionLog(log, "token for targets"),
	}
}

// Catalog returns the metrics that agents have reported.
func (s *Sender) Catalog() *Catalog { return s.catalog }

// Jobs returns the metrics that agents have reported, by job.
func (s *Sender) Jobs() *Jobs { return s.catalog.served }

// The errors of [Sender.CheckAgent].
var (
	errNoAgent = errors.New("no agent was scraping the node")
	errTooOld  = errors.New("the node's agent is too old to scrape; update it")
	errOff     = errors.New("the node's agent runs without --scrape")
)

// CheckAgent returns why a node's agent does not scrape, or nil. It is given the agent's entry in the roster.
func (s *Sender) CheckAgent(m roster.Member, state roster.State) error {
	if state != roster.Alive {
		return errNoAgent
	}
	if !m.Capabilities.Has(roster.CanServeScraped) {
		return errTooOld
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.agents[m.Name]; a != nil && errors.Is(a.err, targets.ErrOff) {
		return errOff
	}
	return nil
}

// Undelivered reports whether the last update of a node's running agent has failed.
func (s *Sender) Undelivered(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.agents[node]
	return a != nil && a.err != nil
}

// TakeSightings returns what a node's agent has reported since the last call, and the time to which the ages refer.
func (s *Sender) TakeSightings(node string) (all targets.Sightings, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.agents[node]
	if a == nil {
		return all, at
	}
	all = a.sightings
	a.sightings = targets.Sightings{}
	return all, a.sighted
}

// HasContactedAll reports whether the first update of each agent has ended. [Sender.Jobs] then has the metrics of those
// that have responded.
func (s *Sender) HasContactedAll() bool {
	members, _ := s.cfg.Members()
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(members, func(m roster.Member) bool {
		a := s.agents[m.Name]
		return a == nil || (a.contacted.IsZero() && a.Capabilities.Has(roster.CanServeScraped))
	})
}

// Uncataloged returns the nodes whose running agents may have scraped a metric before t that [Sender.Jobs] lacks.
func (s *Sender) Uncataloged(t time.Time) (nodes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, a := range s.agents {
		if a.cataloged.Before(t) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Run sends updates until ctx ends.
func (s *Sender) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, maxRequests)
	start := func(agents []*agent, send func(context.Context, *agent)) {
		for _, a := range agents {
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				send(ctx, a)
			})
		}
	}
	await := s.Watch()
	var next time.Time
	for began := time.Now(); await(ctx, next); {
		await = s.Watch()
		start(s.repliedAgents(), s.acceptAttached)
		err := s.cfg.Discovery.Err()
		if time.Since(began) > targets.ConfirmEvery { // The first lists take a while.
			s.blocked.Set(err)
		}
		if err != nil {
			start(s.restartedAgents(), s.repeat)
			continue
		}
		s.catalog.expire()
		s.prepareAttachments()
		start(s.dueAgents(), s.update)
		next = s.nextDue()
	}
}

// nextDue returns when the next update or attachment is due if nothing changes.
func (s *Sender) nextDue() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := time.Now().Add(targets.ConfirmEvery)
	for _, a := range s.agents {
		if a.isReady() && a.due.Before(next) {
			next = a.due
		}
		if at, ok := a.prepareAt(); ok && at.Before(next) {
			next = at
		}
	}
	return next
}

// isReady reports whether the agent can get an update now.
func (a *agent) isReady() bool { return !a.busy && a.Capabilities.Has(roster.CanServeScraped) }

// An idleAgent is an agent that can get an update, with a copy of the fields that decide whether it needs one.
type idleAgent struct {
	agent          *agent
	revision       discovery.Revision
	due, contacted time.Time
	hasFailed      bool
}

// dueAgents follows the roster, and returns the agents that may need an update. It marks them as busy.
func (s *Sender) dueAgents() (due []*agent) {
	for _, idle := range s.idleAgents() {
		name := idle.agent.Name
		hasGlimpse := s.cfg.Discovery.Glimpsed(name, idle.contacted)
		isRevised := !idle.hasFailed && idle.revision != s.cfg.Discovery.Revision(name)
		mayNeedUpdate := hasGlimpse || isRevised || !time.Now().Before(idle.due)
		if mayNeedUpdate && s.claim(idle.agent, hasGlimpse) {
			due = append(due, idle.agent)
		}
	}
	return due
}

// claim marks an agent as busy, and reports false if an attachment has done so first. isUrgent makes its update due.
func (s *Sender) claim(a *agent, isUrgent bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.busy {
		return false
	}
	a.busy = true
	if isUrgent {
		a.due = time.Now()
	}
	return true
}

// idleAgents follows the roster, and returns the agents that can get an update.
func (s *Sender) idleAgents() []idleAgent {
	members, _ := s.cfg.Members()
	idle := make([]idleAgent, 0, len(members))
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range members {
		a := s.agents[m.Name]
		if a == nil || a.Addr != m.Addr || !a.Start.Equal(m.Start) {
			a = &agent{Member: m}
			s.agents[m.Name] = a
		}
		if a.isReady() {
			idle = append(idle, idleAgent{agent: a, revision: a.revision, due: a.due, contacted: a.contacted, hasFailed: a.err != nil})
		}
	}
	if len(s.agents) > len(members) {
		s.dropDeparted(members)
	}
	return idle
}

// dropDeparted removes the agents that are not members. The caller holds s.mu.
func (s *Sender) dropDeparted(members []roster.Member) {
	live := make(map[string]bool, len(members))
	for _, m := range members {
		live[m.Name] = true
	}
	maps.DeleteFunc(s.agents, func(node string, _ *agent) bool { return !live[node] })
}
