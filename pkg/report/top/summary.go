package top

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The indexes of the metrics.
const cpu, memory = 0, 1

// nanocores is the number of nanocores in a millicore.
const nanocores = 1e6

// A key identifies an item.
type key struct {
	namespace, name, container string
	kind                       state.Kind
}

// text returns the string that [Request.Text] is searched in.
func (k key) text() string {
	if k.namespace == "" {
		return k.name
	}
	return k.namespace + "/" + k.name
}

func (k key) compare(o key) int {
	return cmp.Or(cmp.Compare(k.namespace, o.namespace), cmp.Compare(k.name, o.name), cmp.Compare(k.container, o.container), cmp.Compare(k.kind, o.kind))
}

// spansNodes reports whether other nodes may have parts of an item. A pod can return on another node,
// unless its name is random or includes that of its node.
func (l Level) spansNodes(k key, node string) bool {
	if l != Pods && l != Containers {
		return l.grouped()
	}
	suffix := workload.PatternOf(k.name, node).Suffix
	return suffix != workload.Random && suffix != workload.NodeName
}

// A summary describes an item, or its part on one node.
type summary struct {
	key
	workload           state.Owner
	restarts, oomKills int
	// current counts the pods, containers or nodes that have a sample at the end of the period.
	current int
	// exists is set if the log has a pod that had not ended by then.
	exists bool
	// absent holds slots in which some part did not exist. Another part may have samples in them.
	absent period.Set
	tracks [2]track
	// use has the distributions of the slots. It is nil for a group, and after [Request.settle].
	use *usage.Use
	// slots has the statistics of a group in single slots, if they were fetched. It is nil after [Request.settle].
	slots *slotStats

	// nodes lists the nodes of the parts. The first has the newest sample. It is empty for a group.
	nodes []string
	// score orders the items. It is negative if the item lacks the statistic.
	score float64
}

// A track summarizes one metric, in nanocores or bytes. Sums weigh each sample by the seconds of its slot,
// because the sampling interval may differ over time and among nodes.
type track struct {
	sampled  period.Set
	lastSlot int64
	total    float64 // of all seconds
	// last is the sum of the values at the end of the period, if hasLast is set.
	last           float64
	hasLast        bool
	low, p95, peak float64
	peakAt         int64
	curve          curve
}

// follows reports whether a slot is later than those of all samples.
func (t *track) follows(slot period.Period) bool {
	return len(t.sampled) == 0 || slot.From > t.lastSlot
}

// add adds a sample that follows all others, and returns the time that it stands for. That is less than its
// slot if a longer slot overlaps it, just after a change of the interval.
func (t *track) add(slot period.Period, v float64) period.Period {
	n := len(t.sampled)
	if n == 0 || v < t.low {
		t.low = v
	}
	if n == 0 || v > t.peak {
		t.peak, t.peakAt = v, slot.From
	}
	own := slot
	if n > 0 && t.sampled[n-1].To >= slot.From {
		own.From = t.sampled[n-1].To
		own.To = max(own.From, own.To)
		t.sampled[n-1].To = own.To
	} else {
		t.sampled = append(t.sampled, own)
	}
	t.total += v * float64(own.To-own.From)
	t.last, t.lastSlot = v, slot.From
	return own
}

// merge adds another part. The extremes are then those of the parts, not of their sum.
func (t *track) merge(o *track, maxima bool) {
	if len(o.sampled) == 0 {
		return
	}
	if len(t.sampled) == 0 || o.low < t.low {
		t.low = o.low
	}
	if len(t.sampled) == 0 || o.peak > t.peak || o.peak == t.peak && o.peakAt < t.peakAt {
		t.peak, t.peakAt = o.peak, o.peakAt
	}
	t.sampled, t.total = t.sampled.Union(o.sampled), t.total+o.total
	t.lastSlot = max(t.lastSlot, o.lastSlot)
	if o.hasLast {
		t.last, t.hasLast = t.last+o.last, true
	}
	t.curve.merge(&o.curve, maxima)
}

// A curve has the weighted sum or the maximum of the samples in the buckets from first on.
type curve struct {
	first  int
	values []float64
}

func (c *curve) add(bucket int, v float64, maxima bool) {
	if len(c.values) == 0 {
		c.first = bucket
	}
	if more := c.first - bucket; more > 0 {
		c.first, c.values = bucket, slices.Concat(make([]float64, more), c.values)
	}
	if more := bucket - c.first + 1 - len(c.values); more > 0 {
		c.values = append(c.values, make([]float64, more)...)
	}
	if at := &c.values[bucket-c.first]; maxima {
		*at = max(*at, v)
	} else {
		*at += v
	}
}

// addSample adds a value that stands for a period to the sums of the buckets that the period overlaps.
func (c *curve) addSample(g grid, p period.Period, v float64) {
	for bucket, seconds := range g.overlaps(p) {
		c.add(bucket, v*float64(seconds), false)
	}
}

// addPeak is like addSample, for a curve of maxima.
func (c *curve) addPeak(g grid, p period.Period, v float64) {
	for bucket := range g.overlaps(p) {
		c.add(bucket, v, true)
	}
}

func (c *curve) merge(o *curve, maxima bool) {
	for i, v := range o.values {
		c.add(o.first+i, v, maxima)
	}
}

func (c *curve) at(bucket int) float64 {
	if i := bucket - c.first; i >= 0 && i < len(c.values) {
		return c.values[i]
	}
	return 0
}

// sampled returns the slots in which any metric has a sample.
func (s *summary) sampled() period.Set { return s.tracks[cpu].sampled.Union(s.tracks[memory].sampled) }

// until returns the end of the last slot with a sample, or 0.
func (s *summary) until() int64 {
	return max(s.tracks[cpu].sampled.Bounds().To, s.tracks[memory].sampled.Bounds().To)
}

// merge adds another part of the item. maxima is set if the curves hold maxima.
func (s *summary) merge(o *summary, maxima bool) {
	if o.until() > s.until() {
		s.nodes, s.workload = slices.Concat(o.nodes, s.nodes), cmp.Or(o.workload, s.workload)
	} else {
		s.nodes, s.workload = append(s.nodes, o.nodes...), cmp.Or(s.workload, o.workload)
	}
	s.restarts, s.oomKills, s.current = s.restarts+o.restarts, s.oomKills+o.oomKills, s.current+o.current
	s.exists = s.exists || o.exists
	for m := range s.tracks {
		s.tracks[m].merge(&o.tracks[m], maxima)
	}
	if len(s.absent)+len(o.absent) > 0 {
		s.absent = s.absent.Union(o.absent).Subtract(s.sampled())
	}
	if s.use != nil && o.use != nil {
		s.use.Merge(o.use)
	}
}

// summaryBytes is the memory of a summary with its entry in a map, without what it refers to.
const summaryBytes = 504

// size returns the approximate memory of s, in bytes.
func (s *summary) size() int64 {
	n := summaryBytes + len(s.namespace) + len(s.name) + len(s.container) + len(s.workload.Name) + 16*(cap(s.absent)+cap(s.nodes))
	for m := range s.tracks {
		n += 16*cap(s.tracks[m].sampled) + 8*cap(s.tracks[m].curve.values)
	}
	if s.use != nil {
		n += s.use.Size()
	}
	return int64(n)
}
