package routing

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// keepFor is how long the index of an unused selector is kept, in seconds. The groups must still have all that has
	// changed since its last use.
	keepFor = 11 * 60
	// maxWeight limits all indexes to about 25 MiB. New ones may fill only half of it, so that the indexes of rules can grow.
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
	TypeOf(namespace, job, workload, metric string) (_ targets.ValueType, hasServed bool)
}

// A Config holds the collaborators and the threshold of a [Router]. All fields are required.
type Config struct {
	// Past is [history.Groups.Past].
	Groups, Past Groups
	Jobs         Jobs
	// Uncataloged returns the nodes that may have scraped a metric before some time that Jobs lacks.
	Uncataloged func(time.Time) []string
	// FewNodes is the number of nodes that are queried rather than ruled out by the metrics of their jobs.
	FewNodes int
	// Retention returns the longest of any agent.
	Retention func() time.Duration
}

// A Router chooses the nodes for operations on scraped series. It is safe for concurrent use.
type Router struct {
	cfg    Config
	survey atomic.Pointer[Survey]

	mu      sync.Mutex
	indexes map[eval.Selection]*selectorIndex
	weight  int   // of all indexes
	expired int64 // when unused indexes were last dropped
}

// New returns a router that knows only the recent targets.
func New(cfg Config) *Router {
	return &Router{cfg: cfg, indexes: map[eval.Selection]*selectorIndex{}}
}

// A Route has the nodes of one operation. The zero Route has all nodes.
type Route struct {
	// Limited is set if only Nodes, which is sorted, may have selected series or lack any.
	Limited bool
	Nodes   []string
	// Survey, if not nil, covers a part of the operation's time. Nodes may then lack what has been restored since: the nodes
	// that the survey lacks, and those that only the records of unscraped targets concern. The caller must add them.
	Survey *Survey

	// router is nil if the responses would add nothing to the index of key. They describe the period read.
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
	s := r.newSelector(o)
	m, err := r.match(ctx, s, groups)
	most := max(r.cfg.FewNodes, size/2)
	isOnMost := func(g *history.Group) bool { return g.Nodes > most && !g.Labels.IsEmpty() }
	if err != nil || slices.ContainsFunc(m.likely, isOnMost) {
		return Route{}, err
	}
	route := Route{key: o.Selection(), read: o.Period(), most: most}
	route.read.To = min(route.read.To, recent.To)
	route.read.From = min(route.read.From, route.read.To-1)
	find := func(x *selectorIndex) {
		x.addGroups(r.cfg.Groups, m, recent)
		route.Nodes, route.Limited = x.nodesIn(route.read)
	}
	if route.read.From >= recent.From {
		find(newSelectorIndex())
	} else {
		r.withIndex(route.key, find)
		if o.ReportsUnmatched() {
			route.router = r
		}
	}
	if survey := r.survey.Load(); survey != nil && route.read.From < survey.period.To {
		route.Survey = survey
	}
	if !route.Limited {
		if err := r.routeByPast(ctx, &route, s, m); err != nil {
			return Route{}, err
		}
	}
	if route.Limited {
		route.Add(r.doubtful(o, m.unlikely))
	}
	return route, nil
}

// Add adds some nodes to a limited route.
func (r *Route) Add(nodes []string) {
	r.Nodes = slices.Concat(r.Nodes, nodes)
	slices.Sort(r.Nodes)
	r.Nodes = slices.Compact(r.Nodes)
}

// routeByPast limits a route that no index has, if the targets of the last day and the survey cover its time. recent is the
// selector's match of the recent targets.
func (r *Router) routeByPast(ctx context.Context, route *Route, s *selector, recent match) error {
	if route.read.From < time.Now().Unix()-history.PastFor {
		return nil
	}
	x := newSelectorIndex()
	x.addGroups(r.cfg.Groups, recent, period.Period{})
	groups, known := r.cfg.Past.All()
	past, err := r.match(ctx, s, groups)
	if err != nil {
		return err
	}
	x.addGroups(r.cfg.Past, past, known)
	if route.Survey != nil && route.read.From < known.From {
		if err := route.Survey.addTo(ctx, x, s); err != nil {
			return err
		}
	}
	if nodes, isKnown := x.nodesIn(route.read); isKnown && len(nodes) <= route.most {
		route.Nodes = nodes
		route.Limited = true
	}
	return nil
}

// Learn records that the operation has run on all nodes of the route. concerned has the nodes that may have or lack its
// series.
func (r *Route) Learn(concerned []string) {
	if r.router != nil && len(concerned) <= r.most {
		r.router.withIndex(r.key, func(x *selectorIndex) { x.addResponses(r.read, concerned) })
	}
}

// withIndex calls use with the index of a selector, which may be new.
func (r *Router) withIndex(key eval.Selection, use func(*selectorIndex)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now().Unix()
	r.expire(now)
	x := r.indexes[key]
	limit := maxWeight
	if x == nil {
		x = newSelectorIndex()
		limit /= 2
	} else {
		r.weight -= x.weight()
		delete(r.indexes, key)
	}
	use(x)
	x.used = now
	if r.weight+x.weight() <= limit {
		r.weight += x.weight()
		r.indexes[key] = x
	}
}

// expire drops the unused indexes, and the nodes whose series have expired, once a minute. The caller holds r.mu.
func (r *Router) expire(now int64) {
	if now-r.expired < 60 {
		return
	}
	r.expired = now
	maps.DeleteFunc(r.indexes, func(_ eval.Selection, x *selectorIndex) bool { return now-x.used > keepFor })
	oldest := now - 2*int64(r.cfg.Retention()/time.Second) // Blocks expire late.
	r.weight = 0
	for _, x := range r.indexes {
		x.dropBefore(oldest)
		r.weight += x.weight()
	}
}
