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
	// isSynopsis is set if the curves are those of [Operation.toSynopsis].
	isSynopsis bool
	// absent holds slots in which some part did not exist. Another part may have samples in them.
	absent period.Set
	tracks [2]track
	// use has the distributions of the slots. It is nil for a group, and after [Request.settle].
	use *usage.Use

	// nodes lists the nodes of the parts. The first has the newest sample. A group has only those with samples.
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
	// bounds is nil except for a group. peakAtMost is 0 unless a slot may exceed its peak.
	bounds     *bounds
	peakAtMost float64
}

// cover adds a period to the sampled time, and returns the part of it that is new.
func (t *track) cover(p period.Period) period.Period {
	last := len(t.sampled) - 1
	if last < 0 || t.sampled[last].To < p.From {
		t.sampled = append(t.sampled, p)
		return p
	}
	p.From = t.sampled[last].To
	p.To = max(p.From, p.To)
	t.sampled[last].To = p.To
	return p
}

// add adds samples that follow all others, and returns them with the time that they stand for. That is less
// than a slot if a longer slot overlaps it, just after a change of the interval. Such a sample must be added alone.
func (t *track) add(s stretch) stretch {
	low, high := s.extremes()
	isFirst := len(t.sampled) == 0
	if isFirst || float64(low) < t.low {
		t.low = float64(low)
	}
	if isFirst || float64(high) > t.peak {
		t.peak = float64(high)
		t.peakAt = s.slot(slices.Index(s.values, high))
	}
	last := len(s.values) - 1
	t.last = float64(s.values[last])
	t.lastSlot = s.slot(last)
	if own := t.cover(period.Period{From: s.from, To: s.end()}); own.From > s.from {
		s.from = own.From
		s.interval = own.To - own.From
	}
	t.total += s.total()
	return s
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
	if !t.sampled.Contains(o.sampled) {
		t.sampled = t.sampled.Union(o.sampled)
	}
	t.total += o.total
	t.lastSlot = max(t.lastSlot, o.lastSlot)
	if o.hasLast {
		t.last, t.hasLast = t.last+o.last, true
	}
	t.curve.merge(&o.curve, maxima)
	if t.bounds == nil {
		t.bounds = o.bounds
	} else if o.bounds != nil {
		t.bounds.merge(o.bounds)
	}
}

// wasAbsent reports whether the item did not exist at some time. Its lowest value then counts as 0.
func (s *summary) wasAbsent() bool { return s.current == 0 || len(s.absent) > 0 }

// sampled returns the slots in which any metric has a sample. The caller must not modify them.
func (s *summary) sampled() period.Set {
	if slices.Equal(s.tracks[cpu].sampled, s.tracks[memory].sampled) {
		return s.tracks[cpu].sampled
	}
	return s.tracks[cpu].sampled.Union(s.tracks[memory].sampled)
}

// until returns the end of the last slot with a sample, or 0.
func (s *summary) until() int64 {
	return max(s.tracks[cpu].sampled.Bounds().To, s.tracks[memory].sampled.Bounds().To)
}

// lacksBounds reports whether a part of a group has samples without bounds, as from an agent of 52dc209 or ddd9cfb.
func (s *summary) lacksBounds() bool { return s.until() > 0 && s.tracks[cpu].bounds == nil }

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
const summaryBytes = 528

// size returns the approximate memory of s, in bytes.
func (s *summary) size() int64 {
	n := summaryBytes + len(s.namespace) + len(s.name) + len(s.container) + len(s.workload.Name) + 16*(cap(s.absent)+cap(s.nodes))
	for m := range s.tracks {
		n += 16*cap(s.tracks[m].sampled) + 8*cap(s.tracks[m].curve.values) + s.tracks[m].bounds.size()
	}
	if s.use != nil {
		n += s.use.Size()
	}
	return int64(n)
}
