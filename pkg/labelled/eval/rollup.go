package eval

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A rule with a long window reads almost the same samples each time. A node therefore divides the window into spans, and keeps
// the rollup of each series in those that no longer change. It then reads only the ends of the window, and the time around gaps.

const (
	// shortSpan and longSpan are the lengths of the spans that are kept, in seconds. Two weeks have about 20 of each.
	shortSpan, longSpan int64 = 3600, 16 * 3600
	// minRollupWindow is the window that an operation needs for each of its steps. A step reads up to two short spans.
	minRollupWindow = 4 * time.Hour
	// spanMargin is the scraped time that a kept span has on both sides, in seconds. No late sample or amendment reaches further.
	spanMargin = 2 * int64(labelled.ScrapedLifetime/time.Second)
	// maxRollupSeries and maxRollupSteps limit the series and the steps of an operation, because it holds them all.
	maxRollupSeries, maxRollupSteps = 2000, 32
)

var errTooManyRollups = errors.New("the operation has too many series for rollups")

// usesRollups reports whether a node computes an aggregate from rollups, one step at a time.
func (n *Node) usesRollups(o *Operation) bool {
	isLong := o.Window/minRollupWindow >= time.Duration(o.Steps()) && o.Steps() <= maxRollupSteps
	isSupported := o.Scraped && o.Lookback == 0 && o.Function.SupportsRollups()
	return n.Rollups != nil && isLong && isSupported
}

// A span is the time (from, to], in Unix milliseconds.
type span struct {
	from, to int64
	final    bool
}

// spansOf divides a window, given the time of the stored scrapes.
func spansOf(window span, stored period.Set) (all []span) {
	rest := window
	add := func(to int64, final bool) {
		if to > rest.from {
			all = append(all, span{rest.from, to, final})
			rest.from = to
		}
	}
	for _, p := range stored {
		from := max(p.From+spanMargin, window.from/1000+1)
		from = (from + shortSpan - 1) / shortSpan * shortSpan
		for end := min(p.To-spanMargin, window.to/1000); from+shortSpan <= end; {
			add(from*1000, false)
			if from%longSpan == 0 && from+longSpan <= end {
				from += longSpan
			} else {
				from += shortSpan
			}
			add(from*1000, true)
		}
	}
	add(window.to, false)
	return all
}

// A seriesRollup is a series with the rollup of some time.
type seriesRollup struct {
	labels labels.Labels
	aggregate.Rollup
}

// A rollupRead computes the series of one aggregate from rollups.
type rollupRead struct {
	*Operation
	node  *Node
	ended int64 // see [Request.Ended]
	key   rollupKey
	// series has the result, in the order of their first samples. index has their positions.
	series []*Group
	index  map[labels.Labels]int
	// empty has the final spans without series that were read.
	empty []rollupKey
}

// readRollups returns the function's values for each series of an aggregate. It may fail with errTooManyRollups.
func (n *Node) readRollups(ctx context.Context, o *Operation, ended int64) ([]*Group, error) {
	r := rollupRead{Operation: o, node: n, ended: ended, key: rollupKey{node: n.Name, selection: o.Selection()}, index: map[labels.Labels]int{}}
	window := windowKey{node: n.Name, selection: r.key.selection, window: o.Window, day: o.End / (24 * time.Hour).Milliseconds()}
	if _, isOversized := n.Rollups.oversized.Get(window); isOversized {
		return nil, errTooManyRollups
	}
	for step := range o.Steps() {
		err := r.setStep(ctx, step)
		if errors.Is(err, errTooManyRollups) {
			n.Rollups.oversized.Put(window, struct{}{}, 1)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(r.series) > 0 { // Most nodes have none of a selector's series, and get it only once.
		for _, key := range r.empty {
			n.Rollups.put(key, nil)
		}
	}
	return slices.DeleteFunc(r.series, func(g *Group) bool { return !o.Subset.has(g.Labels) }), nil
}

func (r *rollupRead) setStep(ctx context.Context, step int) error {
	window := span{to: r.Start + int64(step)*r.Step.Milliseconds()}
	window.from = window.to - r.Window.Milliseconds()
	whole := make([]aggregate.Rollup, len(r.series))
	for _, s := range spansOf(window, collectionOf(r.node.collections, labelled.Scrape).Stored) {
		found, err := r.rollupsOf(ctx, s)
		if err != nil {
			return err
		}
		for _, part := range found {
			i := r.indexOf(part.labels)
			if i == len(whole) {
				whole = append(whole, aggregate.Rollup{})
			}
			whole[i].Append(&part.Rollup)
		}
		if len(whole) > maxRollupSeries {
			return errTooManyRollups
		}
	}
	for i := range whole {
		if v, ok := whole[i].Value(r.Function, window.from, window.to); ok {
			r.series[i].Values[step] = v
		}
	}
	return nil
}

// indexOf returns the position of a series in the result, to which it adds a new one.
func (r *rollupRead) indexOf(series labels.Labels) int {
	i, known := r.index[series]
	if known {
		return i
	}
	r.index[series] = len(r.series)
	r.series = append(r.series, &Group{Labels: series, Values: NoValues(r.Steps())})
	r.node.matched = true
	if r.needsWholeSeries() {
		r.node.origins.add(series)
	}
	return len(r.series) - 1
}

// rollupsOf returns the series that have a value in a span.
func (r *rollupRead) rollupsOf(ctx context.Context, s span) ([]seriesRollup, error) {
	r.key.span = s
	found, kept := r.node.Rollups.spans.Get(r.key)
	if kept {
		return found, nil
	}
	part := *r.Operation
	part.Subset = Subset{} // All subsets share the rollups.
	part.Start, part.End = s.to, s.to
	part.Window = time.Duration(s.to-s.from) * time.Millisecond
	err := r.node.read(ctx, &part, r.ended, func(series *labelled.Series) error {
		if len(found) == maxRollupSeries {
			return errTooManyRollups
		}
		if points := aggregate.Between(series.Points, s.from+1, s.to); labelled.HasValue(points) {
			found = append(found, seriesRollup{series.Labels, aggregate.RollupOf(points)})
		}
		return nil
	})
	if err != nil || !s.final {
		return found, err
	}
	if len(found) == 0 {
		r.empty = append(r.empty, r.key)
	} else {
		r.node.Rollups.put(r.key, found)
	}
	return found, nil
}
