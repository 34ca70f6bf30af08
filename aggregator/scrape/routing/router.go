package routing

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// keepFor is how long the trail of an unused selector is kept, in seconds. The groups must still have all that has
	// changed since its last use.
	keepFor = 11 * 60
	// maxWeight limits all trails to about 25 MiB. New ones may fill only half of it, so that those of rules can grow.
	maxWeight = 256 << 10
)

// Groups has the recent targets. *history.Groups implements it.
type Groups interface {
	All() (all []history.Group, known period.Period)
	NodesOf(*history.Group) map[string]period.Period
	EndsOf(*history.Group) map[string]period.Period
}

// Jobs reports which metrics the targets of a job serve. *delivery.Jobs implements it.
type Jobs interface {
	MayServe(namespace, job, pod string, selector model.Matchers) bool
	IsEmpty(namespace, job, pod string) bool
	IsKnown(namespace, job, pod string) bool
}

// A Config holds the collaborators of a [Router]. All are required.
type Config struct {
	Groups Groups
	Jobs   Jobs
	// Uncataloged returns the nodes that may have scraped a metric before some time that Jobs lacks.
	Uncataloged func(time.Time) []string
	// Retention returns the longest of any agent.
	Retention func() time.Duration
}

// A Router chooses the nodes for operations on scraped series. It is safe for concurrent use.
type Router struct {
	cfg Config

	mu      sync.Mutex
	trails  map[eval.Selection]*trail
	surveys map[Subject]*Survey
	weight  int   // of all trails
	expired int64 // when unused trails were last dropped
}

// New returns a router that knows only the recent targets.
func New(cfg Config) *Router {
	return &Router{cfg: cfg, trails: map[eval.Selection]*trail{}, surveys: map[Subject]*Survey{}}
}

// A Route has the nodes of one operation. The zero Route has all nodes.
type Route struct {
	// Limited is set if only Nodes, which is sorted, may have selected series or lack any.
	Limited bool
	Nodes   []string

	// router is nil if the responses would add nothing to the trail of key. They describe the period read.
	router *Router
	key    eval.Selection
	read   period.Period
	// most is the number of nodes above which a route is not worth its memory.
	most int
}

// Route returns the nodes of an operation that has its scope. size is the number of nodes in the cluster.
func (r *Router) Route(ctx context.Context, o *eval.Operation, size int) (Route, error) {
	now := time.Now().Unix()
	groups, recent := r.cfg.Groups.All()
	if recent.Empty() {
		return Route{}, nil
	}
	recent.To = now + 1
	m, err := r.match(ctx, o, groups)
	most := max(fewNodes, size/2)
	isOnMost := func(g *history.Group) bool { return g.Nodes > most && !g.Labels.IsEmpty() }
	if err != nil || slices.ContainsFunc(m.likely, isOnMost) {
		return Route{}, err
	}
	route := Route{key: o.Selection(), read: o.Period(), most: most}
	route.read.To = min(route.read.To, recent.To)
	route.read.From = min(route.read.From, route.read.To-1)
	find := func(t *trail) {
		for _, g := range m.likely {
			t.addTargets(r.cfg.Groups.NodesOf(g), now)
		}
		for _, g := range m.unlikely {
			t.addTargets(r.cfg.Groups.EndsOf(g), now)
		}
		t.known = t.known.Union(period.Set{recent})
		route.Nodes, route.Limited = t.nodesIn(route.read)
	}
	if route.read.From >= recent.From {
		find(newTrail())
	} else {
		r.withTrail(route.key, find)
		if o.ReportsUnmatched() {
			route.router = r
		}
	}
	if route.Limited {
		route.Nodes = append(route.Nodes, r.doubtful(o, m.unlikely)...)
		slices.Sort(route.Nodes)
		route.Nodes = slices.Compact(route.Nodes)
	}
	return route, nil
}

// Learn records that the operation has run on all nodes of the route. concerned has the nodes that may have or lack its
// series.
func (r *Route) Learn(concerned []string) {
	if r.router != nil && len(concerned) <= r.most {
		r.router.withTrail(r.key, func(t *trail) { t.addResponses(r.read, concerned) })
	}
}

// withTrail calls use with the trail of a selector, which may be new.
func (r *Router) withTrail(key eval.Selection, use func(*trail)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now().Unix()
	r.expire(now)
	t := r.trails[key]
	limit := maxWeight
	if t == nil {
		t = newTrail()
		limit /= 2
	} else {
		r.weight -= t.weight()
		delete(r.trails, key)
	}
	use(t)
	t.used = now
	if r.weight+t.weight() <= limit {
		r.weight += t.weight()
		r.trails[key] = t
	}
}

// expire drops the unused trails, the old surveys, and the nodes whose series have expired, once a minute. The caller holds r.mu.
func (r *Router) expire(now int64) {
	if now-r.expired < 60 {
		return
	}
	r.expired = now
	maps.DeleteFunc(r.trails, func(_ eval.Selection, t *trail) bool { return now-t.used > keepFor })
	maps.DeleteFunc(r.surveys, func(_ Subject, s *Survey) bool { return now-s.period.To > keepFor })
	oldest := now - 2*int64(r.cfg.Retention()/time.Second) // Blocks expire late.
	r.weight = 0
	for _, t := range r.trails {
		t.dropBefore(oldest)
		r.weight += t.weight()
	}
}
