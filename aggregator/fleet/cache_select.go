package fleet

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// pressureMetrics returns the metrics from which the page computes the pressure of nodes.
func pressureMetrics() model.Metrics {
	return model.MetricsOf(model.Measured, model.PSICPUSome, model.PSIMemorySome, model.PSIIOSome)
}

// A cachedReply is the reply of a node that the cache has served.
type cachedReply struct {
	NodePeriod
	from  nodeQuery
	reply query.Reply
}

// readsRecentPressure reports whether a request selects steps of the pressure of nodes, from a few minutes ago until now.
func readsRecentPressure(q *query.Request) bool {
	now := time.Now().Unix()
	isOfPressure := !q.Pods && q.Metrics != 0 && q.Metrics&^pressureMetrics() == 0
	isRecent := q.From >= now-pressureSeconds && q.To >= now-1
	isPlain := q.Step > 0 && !q.Ends && !q.AnyDelay
	return isOfPressure && isRecent && isPlain
}

// readPressure returns the replies that the cache has for a plan, and leaves the plan with the other node periods. c may be nil.
func (c *Cache) readPressure(ctx context.Context, known topology, p *plan, q *query.Request) (cached []cachedReply) {
	if !readsRecentPressure(q) {
		return nil
	}
	view, timeout := c.newest(ctx, p.timeout)
	p.timeout = timeout
	if view == nil {
		return nil
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	end := c.usage.Window().To
	isCurrent := view.Slot()+c.interval() == end && view.Slot() >= model.NewestSampledSlot(time.Unix(q.To, 0), c.fleet.Resolution)
	if !isCurrent || q.From < end-pressureSeconds {
		return nil
	}
	var others []NodePeriod
	for _, t := range p.nodePeriods {
		from, intact := c.assume(known, view, t)
		n := c.nodes[t.Node]
		if !intact || n == nil || !c.hasSamples(&from, view) {
			others = append(others, t)
			continue
		}
		reply := query.Reply{Node: t.Node, SampleGaps: c.sampleGaps(&from)}
		for _, own := range n.recent {
			if own.until > q.From {
				reply.Chunks = append(reply.Chunks, own.bytes)
			}
		}
		cached = append(cached, cachedReply{t, from, reply})
	}
	p.nodePeriods = others
	return cached
}
