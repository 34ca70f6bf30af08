package history

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	forever = eval.Forever
	// recentFor is how long all targets are remembered, in seconds. It covers the usual windows of autoscalers and alerts.
	recentFor = 15 * 60
	// initialStatus is how soon after its creation a Node gets its first condition Ready, in seconds.
	initialStatus = 60
)

// Discovery lists the targets of each node. *discovery.Discovery implements it.
type Discovery interface {
	Settled() bool
	IsCurrent() bool
	Sighting(namespace, pod string) (_ discovery.Sighting, ok bool)
	Revision(node string) discovery.Revision
	Wanted(node string) []discovery.Wanted
	AssignedTo(host string) (node string)
}

// Objects has the current objects of the cluster. *changelog.Recorder implements it.
type Objects interface {
	// Nodes returns the names of the nodes, including those that only have pods or were deleted recently.
	Nodes() []string
	Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool)
}

// A Config holds the collaborators of a [History]. All are required.
type Config struct {
	Discovery Discovery
	Objects   Objects
	Log       Log
	// Agent returns why no agent scrapes the targets of a node at present, or nil.
	Agent func(node string) error
	// Undelivered reports whether the running agent of a node has not accepted its last list.
	Undelivered func(node string) bool
	// Sightings returns what the agent of a node has reported since the last call, and when.
	Sightings func(node string) (targets.Sightings, time.Time)
	// Restoring reports whether the records of earlier aggregators may still arrive.
	Restoring func() bool
	// Searching returns an error while the agents may not have found this aggregator yet.
	Searching func() error
	// Watch returns a function that waits until a time, or until the results of Discovery, Agent or Undelivered may have
	// changed. That function waits at least until the next second.
	Watch func() (await func(ctx context.Context, until time.Time) bool)
	// WatchAgents returns a function that reports whether the results of Agent, Undelivered or Sightings may have changed since.
	WatchAgents func() (haveChanged func() bool)
}

// A Target is a target of a node, with a period in which it has existed.
type Target struct {
	period.Period
	targets.Outline
	Interval time.Duration
	// FirstScrape is the time by which a running agent would have scraped it.
	FirstScrape int64
	// Refused is set if the target was in no agent's list.
	Refused bool
	// Remote is set if it was only assigned to the node.
	Remote bool
	// Guessed is set if its monitor is refused or could not be listed. It belongs to [AnyNode], and to no [Group].
	Guessed bool
	// Why is the reason why it was not scraped, if that is known.
	Why string
}

// A History records the targets of all nodes. It is safe for concurrent use.
type History struct {
	cfg    Config
	logger *logger
	groups Groups
	// created is when the process began to load its targets.
	created int64
	// reviewed is the time of the last review of all nodes. agentsChanged reports whether an agent may have changed since.
	reviewed      int64
	agentsChanged func() bool

	mu    sync.RWMutex
	nodes map[string]*node
	since int64 // the first update, or 0
	// unlogged is [Records.Unlogged]. Each update replaces it.
	unlogged map[string][]eval.TargetChange
}

type node struct {
	name     string
	listed   bool // revision is set
	revision discovery.Revision
	current  map[targetKey]*entry
	remote   []Target // of current, unless refused
	ended    []Target // within recentFor
	// lastScraped is the last second in which the node had an agent, or 0.
	lastScraped int64
	hasAgent    bool
	// doubtedSince is since when its agent may have had other targets than these, or 0.
	doubtedSince int64
	// needsReview is set if a target is refused or has a record.
	needsReview bool
	down        record
	// moves has the records of the targets that have moved away. They last while the node lacks its agent, because
	// the stored series would suggest that all that time is missing.
	moves    []record
	turnover turnover
	// decidedWaits has the time at which the wait of each pod was logged or dismissed, by its namespace and name.
	decidedWaits map[[2]string]int64
}

// New returns an empty history, which records nothing until [History.Run].
func New(cfg Config) *History {
	return &History{
		cfg: cfg, logger: newLogger(cfg.Log), nodes: map[string]*node{}, created: time.Now().Unix(),
		groups: Groups{groups: map[groupKey]*placedGroup{}, past: &Groups{groups: map[groupKey]*placedGroup{}}},
	}
}

// Groups returns the recent targets by job.
func (h *History) Groups() *Groups { return &h.groups }

// Run follows the targets, the agents and the nodes until ctx ends.
func (h *History) Run(ctx context.Context) {
	await := h.cfg.Watch()
	for next := time.Now(); await(ctx, next); {
		await = h.cfg.Watch()
		next = time.Now()
		if !h.cfg.Discovery.Settled() || h.cfg.Searching() != nil {
			continue
		}
		h.update(next.Unix())
		if h.isSteady() {
			next = sleep.NextTick(next, expireEvery*time.Second)
		}
	}
}

// isSteady reports whether all targets are scraped or logged as refused, and no node is down. A Node that goes down then
// matters only once its agent has left the roster.
func (h *History) isSteady() bool {
	for _, n := range h.nodes {
		if !n.isSteady() {
			return false
		}
	}
	return true
}

func (n *node) isSteady() bool {
	lacksAgent := n.name != AnyNode && !n.hasAgent && len(n.current)+len(n.ended) > 0
	isDoubted := n.hasAgent && n.doubtedSince != 0
	needsUpdates := lacksAgent || isDoubted || n.down.exists() || n.awaitsRecord()
	return !needsUpdates
}

// beginReview reports whether an update must review the steady nodes too. One node that is not steady causes an update in each second.
func (h *History) beginReview(now int64) bool {
	isRecent := h.agentsChanged != nil && now/expireEvery == h.reviewed/expireEvery
	if isRecent && !h.agentsChanged() {
		return false
	}
	h.reviewed = now
	h.agentsChanged = h.cfg.WatchAgents()
	return true
}

// awaitsRecord reports whether a refused target is not logged yet.
func (n *node) awaitsRecord() bool {
	if !n.needsReview {
		return false
	}
	for _, e := range n.current {
		if e.Refused && !e.record.exists() {
			return true
		}
	}
	return false
}

// update brings all nodes up to date. Only its goroutine changes them, so it needs no lock to read them.
func (h *History) update(now int64) {
	names := append([]string{AnyNode}, h.cfg.Objects.Nodes()...)
	for _, name := range names {
		if h.nodes[name] == nil {
			h.locked(func() { h.nodes[name] = &node{name: name} })
		}
	}
	unlogged := map[string][]eval.TargetChange{}
	reviewsAll := h.beginReview(now)
	for _, n := range h.nodes {
		isRevised := h.updateTargets(n, now)
		isHealthy := n.hasAgent && n.isSteady()
		if reviewsAll || isRevised || !isHealthy {
			h.updateRecords(n, now)
			h.updateDoubt(n, now)
			h.updateSightings(n, now)
		}
		for _, c := range n.turnover.changes {
			unlogged[n.name] = append(unlogged[n.name], c.TargetChange)
		}
	}
	h.groups.commit(now, h.cfg.Discovery.IsCurrent())
	h.logger.commit(now)
	h.locked(func() {
		if h.since == 0 {
			h.since = now
		}
		h.unlogged = unlogged
		maps.DeleteFunc(h.nodes, func(name string, n *node) bool {
			n.ended = slices.DeleteFunc(n.ended, func(t Target) bool { return t.To < now-recentFor })
			if len(n.current)+len(n.ended)+len(n.moves) > 0 || n.down.exists() {
				return false
			}
			_, exists := slices.BinarySearch(names, name)
			return !exists
		})
	})
}

func (h *History) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// IsLoaded reports whether the history has the first targets.
func (h *History) IsLoaded() bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.since != 0
}

// Recent returns the targets of a node, and the time for which they are all.
func (h *History) Recent(name string) (all []Target, known period.Period) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.since == 0 {
		return nil, period.Period{}
	}
	if n := h.nodes[name]; n != nil {
		all = slices.Clone(n.ended)
		for _, e := range n.current {
			all = append(all, e.Target)
		}
	}
	return all, period.Period{From: max(h.since, time.Now().Unix()-recentFor), To: forever}
}

// Remote returns the current remote targets of all nodes.
func (h *History) Remote() (all []Target) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, n := range h.nodes {
		all = append(all, n.remote...)
	}
	return all
}

func seconds(d time.Duration) int64 { return int64(d / time.Second) }
