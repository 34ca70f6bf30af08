package top

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

var errCacheFull = errors.New("the cache of rankings is full")

// A stagedSeries has the range from..to of [Cache.points]. Its names are empty for the node itself.
type stagedSeries struct {
	namespace, pod string
	from, to       int
}

type stagedPoint struct {
	firstSample
	has    uint32 // a bit for each metric
	values [2]uint64
}

// Add adds a node's samples of some slots. The chunks must have all samples of the node and its pods in those slots. Add
// skips the slots that the node has already. After an error, it has added nothing.
func (c *Cache) Add(node string, slots period.Period, own, pods [][]byte) error {
	n := cmp.Or(c.nodes[node], new(cachedNode))
	lacking := period.Set{slots}.Within(c.window).Subtract(n.sampled)
	if len(lacking) == 0 {
		return nil
	}
	c.staged, c.points = c.staged[:0], c.points[:0]
	if err := c.stage(model.Query{From: slots.From, To: slots.To - 1}, own, lacking); err != nil {
		return err
	}
	if err := c.stage(model.Query{Pods: true, Sum: true, From: slots.From, To: slots.To - 1}, pods, lacking); err != nil {
		return err
	}
	if !c.hasRoom(n) {
		return errCacheFull
	}
	place := 0
	for _, s := range c.staged {
		place, _ = n.seek(place, s)
		c.commit(n, s, place)
	}
	if len(n.sampled) > 0 {
		c.nodes[node] = n
	}
	return nil
}

// stage decodes the response to a query, and keeps the samples of some slots.
func (c *Cache) stage(q model.Query, chunks [][]byte, slots period.Set) error {
	request := query.Request{Query: q}
	result := query.Collect(&request, []query.Reply{{Chunks: chunks}}, coverage.Coverage{Expected: 1, Answered: 1})
	c.reader.Reset(request, result, columns())
	for series := range c.reader.Series() {
		s := stagedSeries{from: len(c.points)}
		if q.Pods {
			s.namespace, s.pod = series.Namespace, series.Pod
		}
		for _, p := range series.Points() {
			if !hasSlot(slots, p.Slot) {
				continue
			}
			if int64(p.Interval) != c.interval {
				return fmt.Errorf("a sample has an interval of %d s", p.Interval)
			}
			c.points = append(c.points, stagedPoint{firstSample{p.Slot, p.Start()}, p.Has, [2]uint64(series.Values(&p))})
		}
		s.to = len(c.points)
		if s.to > s.from {
			c.staged = append(c.staged, s)
		}
	}
	if missing := result.Coverage.Missing; len(missing) > 0 {
		return errors.New(missing[0].Err)
	}
	return nil
}

func (s *stagedSeries) isOfNode() bool { return s.namespace == "" && s.pod == "" }

// hasRoom reports whether the staged series of a node are within the limits.
func (c *Cache) hasRoom(n *cachedNode) bool {
	var pods, namespaces, place int
	for _, s := range c.staged {
		var found bool
		place, found = n.seek(place, s)
		if found || s.isOfNode() {
			continue
		}
		pods++
		if c.namespaces[s.namespace] == nil {
			namespaces++
		}
	}
	hasRoomForPods := c.pods+pods <= maxCachedPods && len(n.pods)+pods <= maxCachedPodsPerNode
	return hasRoomForPods && len(c.namespaces)+namespaces <= maxCachedNamespaces
}

// seek returns the place of a series among the pods from some index on, and whether it is there. Staged series are sorted like pods,
// so that one pass finds all of them.
func (n *cachedNode) seek(from int, s stagedSeries) (place int, found bool) {
	for place = from; place < len(n.pods); place++ {
		p := &n.pods[place]
		order := cmp.Or(strings.Compare(p.namespace.name, s.namespace), strings.Compare(p.name, s.pod))
		if order >= 0 {
			return place, order == 0
		}
	}
	return place, false
}

// commit adds a staged series. place is the result of [cachedNode.seek].
func (c *Cache) commit(n *cachedNode, s stagedSeries, place int) {
	if n.values == nil {
		n.values = make(slotRing, c.slots())
	}
	points := c.points[s.from:s.to]
	series := &n.own
	if s.isOfNode() {
		for _, p := range points {
			n.values[c.index(p.slot)] = p.values
		}
	} else {
		pod := c.pod(n, s, place)
		series = &pod.cachedSeries
		for _, p := range points {
			sums := &pod.namespace.sums[c.index(p.slot)]
			sums[cpu] += p.values[cpu]
			sums[memory] += p.values[memory]
			if p.slot >= c.tailOf(n).From {
				pod.tail[c.tailIndex(p.slot)] = p.values
			}
		}
	}
	for _, p := range points {
		slot := period.Period{From: p.slot, To: p.slot + c.interval}
		n.sampled = with(n.sampled, slot)
		series.add(p, slot, c.window.From)
	}
}

// pod returns the pod of a staged series, which it creates if necessary.
func (c *Cache) pod(n *cachedNode, s stagedSeries, place int) *cachedPod {
	i, found := n.seek(place, s)
	if found {
		return &n.pods[i]
	}
	namespace := c.namespaces[s.namespace]
	if namespace == nil {
		namespace = &cachedNamespace{name: s.namespace, sums: make(slotRing, c.slots())}
		c.namespaces[s.namespace] = namespace
	}
	namespace.pods++
	c.pods++
	n.pods = slices.Insert(n.pods, i, cachedPod{namespace: namespace, name: s.pod})
	return &n.pods[i]
}

// add adds the point of a slot. since is the start of the window.
func (s *cachedSeries) add(p stagedPoint, slot period.Period, since int64) {
	continues := hasSlot(s.sampled[cpu], slot.From-1) || hasSlot(s.sampled[memory], slot.From-1)
	if !continues && p.start > since {
		s.starts = append(s.starts, p.firstSample)
	}
	for m := range s.sampled {
		if p.has&(1<<m) == 0 {
			continue
		}
		if slot.To > s.sampled[m].Bounds().To {
			s.last[m] = p.values[m]
		}
		s.sampled[m] = with(s.sampled[m], slot)
	}
}

func hasSlot(s period.Set, at int64) bool {
	return slices.ContainsFunc(s, func(p period.Period) bool { return p.From <= at && at < p.To })
}

// with adds a slot to a set. It reuses the memory of the set if the slot continues one of its periods.
func with(s period.Set, slot period.Period) period.Set {
	for i := range s {
		if s[i].From <= slot.From && slot.To <= s[i].To {
			return s
		}
		reachesNext := i+1 < len(s) && s[i+1].From <= slot.To
		if s[i].To == slot.From && !reachesNext {
			s[i].To = slot.To
			return s
		}
	}
	return s.Union(period.Set{slot})
}
