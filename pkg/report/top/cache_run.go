package top

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// IsCacheable reports whether a [Cache] that has the operation's period can run it.
func (o *Operation) IsCacheable() bool {
	isFiltered := o.Text != "" || o.Selection != nil
	isPartial := o.Synopses || len(o.Groups) > 0 || len(o.Probes) > 0
	if isFiltered || isPartial || !o.Weighted || o.validate() != nil {
		return false
	}
	return o.Of == Nodes || (o.Of == Namespaces && o.buckets().width == minBucket)
}

// A CacheRun runs an operation for some nodes on a [Cache], which must not change meanwhile. Its records are
// equivalent to the records of [Operation.Run].
type CacheRun struct {
	cache  *Cache
	filter *state.Filter
	yield  func(node string, record []byte) error
	slots  period.Period // of the operation
	// node is reused for each node. The groups of namespaces are shared.
	node  node
	added map[string]bool
	// existing has the namespaces that are known not to be gone.
	existing map[string]bool
	// sampledSlots holds the result of [CacheRun.sampled].
	sampledSlots [2]period.Set
	// reduced has the sums of the namespaces from which the tails of other nodes were taken out.
	reduced map[string]slotRing
	// scratch has room for the values of one stretch.
	scratch []uint64
}

// Run begins to run a cacheable operation. It returns nil unless the cache has its period and ends with it.
func (c *Cache) Run(o *Operation, f *state.Filter, yield func(node string, record []byte) error) *CacheRun {
	slots := period.Period{From: (o.From + c.interval - 1) / c.interval * c.interval, To: o.End + c.interval}
	if slots.Empty() || slots.From < c.window.From || slots.To != c.window.To {
		return nil
	}
	return &CacheRun{
		cache: c, filter: f, yield: yield, slots: slots, added: map[string]bool{}, existing: map[string]bool{}, reduced: map[string]slotRing{},
		node: node{Operation: o, buckets: o.buckets(), workloads: map[key]state.Owner{}, parts: map[key]*part{}, groups: map[key]*group{}},
	}
}

// NeedsPods reports whether the next log must have the pods of a namespace that have not restarted. They show only that it is not gone.
func (r *CacheRun) NeedsPods(namespace string) bool { return !r.existing[namespace] }

// Add runs the operation for a node of which the cache has all samples. It does not read the source's chunks.
func (r *CacheRun) Add(s *state.Source) error {
	r.added[s.Node] = true
	cached := r.cache.nodes[s.Node]
	if cached == nil {
		cached = new(cachedNode)
	}
	n := &r.node
	n.name = s.Node
	n.sum = summary{}
	clear(n.parts)
	clear(n.workloads)
	n.timeline = cached.own.within(r.slots)
	n.newest = period.Period{}
	if len(n.timeline) > 0 {
		end := n.timeline.Bounds().To
		n.newest = period.Period{From: end - r.cache.interval, To: end}
	}
	if n.Of == Nodes {
		return r.addOwn(cached)
	}
	if err := n.readLog(s); err != nil {
		return err
	}
	for _, p := range n.parts {
		r.merge(p)
	}
	r.addPods(cached)
	return nil
}

// addOwn yields the records of the current node for a ranking of nodes.
func (r *CacheRun) addOwn(cached *cachedNode) error {
	n := &r.node
	p := n.part(key{name: n.name}, "")
	for m := range p.tracks {
		for _, sampled := range cached.own.sampled[m].Within(r.slots) {
			n.addStretch(p, m, r.stretch(cached.values, m, sampled))
		}
	}
	r.setUnborn(p, &cached.own)
	return r.yieldAll(n.name, n.summaries())
}

// addPods merges the pods of the current node into their groups, without their values.
func (r *CacheRun) addPods(cached *cachedNode) {
	for i := range cached.pods {
		pod := &cached.pods[i]
		sampled, isSelected := r.sampled(pod)
		if !isSelected {
			continue
		}
		p := part{group: r.node.group(key{name: pod.namespace.name})}
		for m := range p.tracks {
			t := &p.tracks[m]
			t.sampled = sampled[m]
			t.last = float64(pod.last[m])
			t.lastSlot = max(0, sampled[m].Bounds().To-r.cache.interval)
		}
		r.setUnborn(&p, &pod.cachedSeries)
		r.node.finish(&p)
		r.merge(&p)
	}
}

// merge merges the log or the samples of a pod into its group.
func (r *CacheRun) merge(p *part) {
	g := p.group
	existed := g.current > 0 || g.exists
	g.merge(&p.summary, false)
	if !existed {
		r.existing[g.name] = g.current > 0 || g.exists
	}
}

// sampled returns the slots of each metric that the operation reads of a pod, and whether there are any. The slots are valid
// until the next call.
func (r *CacheRun) sampled(pod *cachedPod) (sampled [2]period.Set, isSelected bool) {
	if !r.filter.Matches(state.Ref{Namespace: pod.namespace.name, Name: pod.name}) {
		return sampled, false
	}
	for m := range sampled {
		sampled[m] = pod.sampled[m].AppendWithin(r.sampledSlots[m][:0], r.slots)
	}
	r.sampledSlots = sampled
	return sampled, len(sampled[cpu])+len(sampled[memory]) > 0
}

// setUnborn sets [part.unborn] of a part that has its sampled time.
func (r *CacheRun) setUnborn(p *part, s *cachedSeries) {
	if len(s.starts) == 0 {
		return
	}
	first := p.sampled().Bounds().From
	if slices.ContainsFunc(s.starts, func(f firstSample) bool { return f.slot == first && f.start > r.node.From }) {
		p.unborn = period.Period{From: r.slots.From, To: first}
	}
}

// stretch returns the values of a metric in some slots. They are valid until the next call.
func (r *CacheRun) stretch(ring slotRing, metric int, slots period.Period) stretch {
	values := r.scratch[:0]
	i := int(r.cache.index(slots.From))
	for slot := slots.From; slot < slots.To; slot += r.cache.interval {
		values = append(values, ring[i][metric])
		i++
		if i == len(ring) {
			i = 0
		}
	}
	r.scratch = values
	return stretch{from: slots.From, interval: r.cache.interval, values: values}
}

func (r *CacheRun) yieldAll(node string, all []*summary) error {
	var b []byte
	for _, s := range all {
		b = r.node.appendRecord(b[:0], s)
		if err := r.yield(node, b); err != nil {
			return err
		}
	}
	return nil
}

// End yields the records of the namespaces, without a node. Their sums also have samples of the nodes that were not
// added, so the records of all such nodes must pass through the overlap. For a ranking of nodes, that is nil.
func (r *CacheRun) End() (*Overlap, error) {
	n := &r.node
	if n.Of == Nodes {
		return nil, nil
	}
	overlap := &Overlap{request: &n.Request, counted: r.addOthers(), confirmed: map[string]bool{}}
	var all []*summary
	var sum summary
	for _, g := range n.groups {
		r.finish(g)
		all = append(all, &g.summary)
		for m := range g.tracks {
			sum.tracks[m].sampled = sum.tracks[m].sampled.Union(g.tracks[m].sampled)
			if n.Step > 0 {
				sum.tracks[m].curve.merge(&g.tracks[m].curve, false)
			}
		}
	}
	return overlap, r.yieldAll("", append(all, &sum))
}

// addOthers adds the sampled time of the other nodes' pods to the groups, and returns that time by node and metric. It takes
// the tails of those nodes out of the sums, because their records may lack them.
func (r *CacheRun) addOthers() map[string][2]period.Set {
	counted := map[string][2]period.Set{}
	for name, cached := range r.cache.nodes {
		if r.added[name] {
			continue
		}
		tail := r.cache.tailOf(cached)
		for i := range cached.pods {
			pod := &cached.pods[i]
			sampled, isSelected := r.sampled(pod)
			if !isSelected {
				continue
			}
			for m := range sampled {
				r.takeOut(pod, m, sampled[m].Within(tail))
				rest := sampled[m].Subtract(period.Set{tail})
				if len(rest) == 0 {
					continue
				}
				t := &r.node.group(key{name: pod.namespace.name}).tracks[m]
				t.sampled = t.sampled.Union(rest)
				ofNode := counted[name]
				ofNode[m] = ofNode[m].Union(rest)
				counted[name] = ofNode
			}
		}
	}
	return counted
}

// takeOut subtracts a metric of a pod from the sums of this run, in some slots of its node's tail.
func (r *CacheRun) takeOut(pod *cachedPod, metric int, slots period.Set) {
	namespace := pod.namespace
	for _, p := range slots {
		if r.reduced[namespace.name] == nil {
			r.reduced[namespace.name] = slices.Clone(namespace.sums)
		}
		sums := r.reduced[namespace.name]
		for slot := p.From; slot < p.To; slot += r.cache.interval {
			sums[r.cache.index(slot)][metric] -= pod.tail[r.cache.tailIndex(slot)][metric]
		}
	}
}

// sumsOf returns the sums of a namespace that has samples.
func (r *CacheRun) sumsOf(namespace string) slotRing {
	if sums, ok := r.reduced[namespace]; ok {
		return sums
	}
	return r.cache.namespaces[namespace].sums
}

// finish adds the sums of its namespace to a group.
func (r *CacheRun) finish(g *group) {
	for m := range g.tracks {
		for _, sampled := range g.tracks[m].sampled {
			g.sums[m].add(r.stretch(r.sumsOf(g.name), m, sampled))
		}
		g.tracks[m].total = g.sums[m].overall.total
	}
	g.finish(r.node.Bounds)
}
