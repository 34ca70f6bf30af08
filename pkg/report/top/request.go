// Package top ranks nodes, namespaces, workloads, pods and containers by their usage over a period.
//
// Each node summarizes its own samples ([Operation]), and [Rank] merges the summaries as they arrive. The
// node's change log adds workloads, restarts and pods without samples, and may be empty.
package top

import (
	"errors"
	"iter"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// A Level is the kind of the items of a ranking.
type Level string

// The levels.
const (
	Nodes      Level = "nodes"
	Namespaces Level = "namespaces"
	Workloads  Level = "workloads"
	Pods       Level = "pods"
	Containers Level = "containers"
)

// Valid reports whether l is one of the levels.
func (l Level) Valid() bool {
	return slices.Contains([]Level{Nodes, Namespaces, Workloads, Pods, Containers}, l)
}

// grouped reports whether an item is a sum over several nodes.
func (l Level) grouped() bool { return l == Namespaces || l == Workloads }

// A Sort is the metric that orders the items, largest first, or their name.
type Sort string

// The orders.
const (
	CPU    Sort = "cpu"
	Memory Sort = "memory"
	Name   Sort = "name"
)

// metric returns the index of the metric that orders the items, unless their name does.
func (s Sort) metric() int {
	if s == Memory {
		return memory
	}
	return cpu
}

// A Statistic is the field of [Stats] that orders the items.
type Statistic string

// The statistics.
const (
	Last   Statistic = "last"
	Mean   Statistic = "mean"
	Peak   Statistic = "peak"
	Change Statistic = "change"
)

const (
	// MaxSteps limits the points of a curve. It allows a day at one minute.
	MaxSteps = 2000
	// groupBuckets is the number of parts of the period for which a node reports the sum of a namespace
	// or workload, unless there are more steps. An hour then has a bucket for each slot of 15 s.
	groupBuckets = 240
	// minBucket is the width of the shortest bucket, in seconds, unless the step needs a shorter one. It is
	// the default sampling interval. The current setting must not change the peaks of the past.
	minBucket = 15
	// maxTime bounds times and durations, in seconds, so that no arithmetic on them overflows.
	maxTime = 1 << 40
)

// A Request describes a ranking. Times are in Unix seconds, and durations in seconds.
type Request struct {
	period.Period
	// End is the last time of the period whose slot all nodes should have sampled. Later slots are ignored.
	End int64 `json:"end"`
	// Resolution is the caller's current sampling interval. It matters only to members of 52dc209.
	Resolution int64 `json:"resolution"`
	// Weighted is set by [Rank], and makes nodes weigh each sample by the interval that it was stored with.
	// Aggregators of 52dc209 do not set it, and agents of that release ignore it.
	Weighted bool  `json:"weighted,omitempty"`
	Of       Level `json:"of"`
	// Text must occur in an item's namespace/name. If it is set, items without samples are listed too.
	Text string `json:"text,omitempty"`
	// Selection, if not nil, selects the pods that count.
	Selection *workload.Selection `json:"selection,omitempty"`
	Sort      Sort                `json:"sort"`
	By        Statistic           `json:"by"`
	// Limit is the number of items, or 0 for all.
	Limit int `json:"limit,omitempty"`
	// Step, if not 0, requests points. Max makes those of items maxima.
	Step int64 `json:"step,omitempty"`
	Max  bool  `json:"max,omitempty"`
	// P95OfSlots requests the percentiles of groups from all their slots, instead of the means of their buckets.
	P95OfSlots bool `json:"-"`
	// MeansOnly takes the extremes of groups from those means too. It keeps one value for a bucket instead of three.
	MeansOnly bool `json:"-"`
	// Also lists further orders of groups. Each adds its first [AlsoLimit] groups to [Result.Also].
	Also []Order `json:"-"`
	// Shortlist fetches curves only for the groups that may be listed, at the price of another run. It does not change the result.
	Shortlist bool `json:"-"`
}

// NeedsStates reports whether the values depend on the change log.
func (r *Request) NeedsStates() bool { return r.Of == Workloads || r.Selection != nil }

func (r *Request) validate() error {
	switch {
	case !r.Of.Valid(), r.Limit < 0:
		return errors.New("the level or the limit of the ranking is invalid")
	case len(r.Also) > 0 && !r.Of.grouped():
		return errors.New("only a ranking of groups can have further orders")
	case r.From < 0, r.To > maxTime, r.End < 0, r.End >= r.To, r.From >= r.To, r.Resolution < 1, r.Resolution > model.BlockSeconds:
		return errors.New("the period of the ranking is invalid")
	case r.Step < 0, r.Step > maxTime, r.Step%r.Resolution != 0, r.Step > 0 && (r.End-r.From)/r.Step > MaxSteps:
		return errors.New("the step of the ranking is invalid")
	}
	return nil
}

// A grid divides the sampled part of a period into n buckets of equal width. The first one begins at a
// multiple of the width.
type grid struct {
	start, width int64
	n            int
}

func (r *Request) grid(width int64) grid {
	if width == 0 {
		return grid{}
	}
	return grid{start: r.From - r.From%width, width: width, n: int(max(0, r.End/width-r.From/width+1))}
}

func (g grid) index(t int64) int { return int((t - g.start) / g.width) }

func (g grid) bucket(i int) period.Period {
	from := g.start + int64(i)*g.width
	return period.Period{From: from, To: from + g.width}
}

// overlaps yields each bucket that a period overlaps, with the seconds that they share.
func (g grid) overlaps(p period.Period) iter.Seq2[int, int64] {
	return func(yield func(int, int64) bool) {
		for i := g.index(p.From); p.From < p.To && i < g.n; i++ {
			end := min(p.To, g.bucket(i).To)
			if !yield(i, end-p.From) {
				return
			}
			p.From = end
		}
	}
}

// buckets returns the grid of the items' curves. For groups it is the finest that divides the step and
// has no more than about groupBuckets buckets.
func (r *Request) buckets() grid {
	if !r.Of.grouped() {
		return r.grid(r.Step)
	}
	unit := r.bucketUnit()
	units := max(1, (r.End-r.From-1)/(groupBuckets*unit)+1)
	if r.Step == 0 {
		return r.grid(units * unit)
	}
	perStep := r.Step / unit
	parts := max(1, min(perStep/units, groupBuckets))
	for perStep%parts != 0 {
		parts--
	}
	return r.grid(r.Step / parts)
}

// bucketUnit returns the seconds of which the width of a group's buckets is a multiple.
func (r *Request) bucketUnit() int64 {
	if !r.Weighted {
		return r.Resolution
	}
	unit := int64(minBucket)
	for r.Step%unit != 0 {
		unit--
	}
	return unit
}

// seconds returns the length of a set in each bucket.
func (g grid) seconds(sampled period.Set) []int64 {
	all := make([]int64, g.n)
	for _, p := range sampled {
		for i, seconds := range g.overlaps(p) {
			all[i] += seconds
		}
	}
	return all
}
