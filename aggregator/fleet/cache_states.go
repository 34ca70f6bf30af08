package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// CachesEvents reports whether the [Cache] can serve the events of the last hour. Otherwise, each such query may go to all nodes.
func (s *Scoped) CachesEvents() bool {
	c := s.fleet.Cache
	return c != nil && c.isRunning.Load() && c.logs.Works()
}

// readRemote runs the query for the nodes that memory lacks: on the cache if possible, and otherwise at their agents.
func (r *statesRun) readRemote(ctx context.Context, remote []statesPeriod, timeout time.Duration) (err error) {
	var view *snapshot.View
	if r.fleet.Cache != nil && r.isCacheable() {
		if r.ranksCluster(remote) {
			r.fleet.Cache.keepRunning()
		}
		view, timeout = r.fleet.Cache.newest(ctx, timeout)
	}
	var overlap *top.Overlap
	switch {
	case view == nil:
	case r.query.Top != nil:
		remote, overlap, err = r.rankFromCache(view, remote)
	default:
		remote, err = r.eventsFromCache(view, remote)
	}
	if err != nil {
		return err
	}
	if overlap != nil {
		return r.readOverlapping(ctx, remote, overlap, timeout)
	}
	return r.readAgents(ctx, remote, timeout)
}

// isCacheable reports whether the query is for events or a ranking, and reads at most the last hour until now.
func (r *statesRun) isCacheable() bool {
	now := time.Now()
	slot := model.NewestSampledSlot(now, r.fleet.Resolution)
	if o := r.query.Top; o != nil {
		return o.IsCacheable() && o.End == slot && o.From >= slot-top.CacheSeconds
	}
	return r.query.Events != nil && r.query.To > slot && r.query.From >= now.Unix()-logSeconds
}

// ranksCluster reports whether the query is a ranking of all namespaces that needs most nodes.
func (r *statesRun) ranksCluster(remote []statesPeriod) bool {
	needsMostNodes := 2*len(remote) > len(r.known.expected)
	return r.query.Top != nil && r.query.Namespace == "" && needsMostNodes
}

// cachedLog returns the log of an intact node, and whether it equals the agent's for this query. needsPods is
// as in [changelog.Cache.Log].
func (r *statesRun) cachedLog(from *nodeQuery, needsPods func(namespace string) bool) (state.Log, bool) {
	log, cacheState := r.fleet.Cache.logs.Log(from.node, r.known.originOf(from), &r.query.Filter, needsPods)
	if cacheState == changelog.Provisional {
		return log, len(r.unwatched(from, true, log.Watched, false)) == 0
	}
	return log, cacheState == changelog.Cached
}

// eventsFromCache runs the query on the cached logs, and returns the other nodes.
func (r *statesRun) eventsFromCache(view *snapshot.View, remote []statesPeriod) (others []statesPeriod, _ error) {
	for _, t := range remote {
		from, ok := r.fleet.Cache.assume(r.known, view, t.NodePeriod)
		var log state.Log
		if ok {
			log, ok = r.cachedLog(&from, nil)
		}
		if !ok {
			others = append(others, t)
			continue
		}
		from.timeless = true
		if r.scope.wants(t.Node) {
			err := r.query.Run(&state.Source{Node: t.Node, Log: log}, func(record []byte) error {
				from.merged = true
				return r.add(t.Node, record)
			})
			if err != nil {
				return nil, err
			}
		}
		r.report(t, &from, agents.StatesReply{Watched: log.Watched})
	}
	return others, nil
}

// rankFromCache runs a ranking on the cache, and returns the other nodes. If the overlap is not nil, it applies to their records.
func (r *statesRun) rankFromCache(view *snapshot.View, remote []statesPeriod) (others []statesPeriod, _ *top.Overlap, _ error) {
	c, o := r.fleet.Cache, r.query.Top
	c.mu.RLock()
	defer c.mu.RUnlock()
	run := c.usage.Run(o, &r.query.Filter, r.add)
	if run == nil || view.Slot() != o.End || (o.Of == top.Namespaces && r.excludesCachedNodes()) {
		return remote, nil, nil
	}
	for _, t := range remote {
		from, ok := c.assume(r.known, view, t.NodePeriod)
		ok = ok && t.sampled && r.scope.wants(t.Node) && c.hasSamples(&from, view)
		var log state.Log
		switch {
		case !ok:
		case o.Of == top.Nodes: // Such a ranking neither reads the log nor reports its gaps.
			log.Watched = append(log.Watched, r.elapsed)
		default:
			log, ok = r.cachedLog(&from, run.NeedsPods)
		}
		if !ok {
			others = append(others, t)
			continue
		}
		if err := run.Add(&state.Source{Node: t.Node, Log: log}); err != nil {
			return nil, nil, err
		}
		from.merged = len(c.usage.Sampled(t.Node, from.period)) > 0
		r.report(t, &from, agents.StatesReply{Watched: log.Watched, SampleGaps: c.sampleGaps(&from)})
	}
	if len(others) == len(remote) {
		return remote, nil, nil
	}
	overlap, err := run.End()
	return others, overlap, err
}

// excludesCachedNodes reports whether the sums of the cache have a node that the query does not select. Its mutex must be held.
func (r *statesRun) excludesCachedNodes() bool {
	for node := range r.fleet.Cache.nodes {
		if !r.scope.wants(node) {
			return true
		}
	}
	return false
}

// readOverlapping is like [statesRun.readAgents] for the nodes of which the cached sums may have some samples.
func (r *statesRun) readOverlapping(ctx context.Context, remote []statesPeriod, overlap *top.Overlap, timeout time.Duration) error {
	add := r.add
	r.add = func(node string, record []byte) error {
		rest, err := overlap.Subtract(node, record)
		if err != nil {
			return err
		}
		return add(node, rest)
	}
	if err := r.readAgents(ctx, remote, timeout); err != nil {
		return err
	}
	if !overlap.Overcounts() && !overlap.NeedsProbes() {
		return nil
	}
	if overlap.Overcounts() && !slices.ContainsFunc(r.covered.Missing, mayDependOnCaller) {
		r.fleet.Cache.refill()
	}
	return ErrCacheConflict
}

// mayDependOnCaller reports whether a node may be missing only because of the query's limits. That must not cost all other callers the cache.
func mayDependOnCaller(m coverage.Missing) bool {
	return m.Outcome == coverage.Timeout || m.Outcome == coverage.Canceled || m.Outcome == coverage.OverBudget
}
