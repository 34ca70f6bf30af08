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

// A query with a long window reads almost the same samples each time. A node therefore divides the window into spans, and keeps
// the rollup of each series in those that no longer change. It then reads only the ends of the window, and the time around gaps.

const (
	// shortSpan and longSpan are the lengths of the spans that are kept, in seconds. Two weeks have about 20 of each.
	shortSpan, longSpan int64 = 3600, 16 * 3600
	// minRollupWindow is the window that an operation needs for each of its steps. A step reads up to two short spans.
	minRollupWindow = 4 * time.Hour
	// spanMargin is the stored time that a kept span has on both sides, in seconds. No late sample or amendment reaches further.
	spanMargin = 2 * int64(labelled.ScrapedLifetime/time.Second)
	// maxRollupSeries and maxRollupSteps limit the series and the steps of an operation, because it holds them all.
	maxRollupSeries, maxRollupSteps = 2000, 32
	// maxSpansPerRead limits the spans that are read together, to about 2 MB of rollups. Each read also opens the blocks
	// on both sides of its time, which would add half to the cost of a short span.
	maxSpansPerRead = 8
)

var errTooManyRollups = errors.New("the operation has too many series for rollups")

// usesRollups reports whether a node computes an aggregate from rollups, one step at a time. ended is [Request.Ended].
func (n *Node) usesRollups(o *Operation, ended int64) bool {
	isLong := o.Window/minRollupWindow >= time.Duration(o.Steps()) && o.Steps() <= maxRollupSteps
	isSupported := o.Lookback == 0 && o.Function.SupportsRollups()
	if n.Rollups == nil || !isLong || !isSupported {
		return false
	}
	if o.Scraped {
		return true
	}
	// Of the other series, only increases have rollups. The search for throttling needs them, and their memory stays small.
	hasOneSource := !o.Summary && len(o.Sources) == 1
	isPlainIncrease := o.Function == "increase" && o.Join == nil
	// A window of less than a point's lifetime gets additional points, and an absence of the node removes points.
	usesStoredPoints := o.Window >= n.storedReach && len(n.absences(o, ended)) == 0
	return hasOneSource && isPlainIncrease && usesStoredPoints
}

// rollupSource returns the source of an operation that uses rollups.
func (o *Operation) rollupSource() labelled.Source {
	if o.Scraped {
		return labelled.Scrape
	}
	return o.Sources[0]
}

// A span is the time (from, to], in Unix milliseconds.
type span struct {
	from, to int64
	final    bool
}

// spansOf divides a window, given the time for which its source is stored.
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
	node     *Node
	ended    int64 // see [Request.Ended]
	selector selectorKey
	// series has the result. index has their positions until they are sorted.
	series []*Group
	index  map[labels.Labels]int
	// empty has the final spans without series that were read.
	empty []rollupKey
}

// readRollups returns the function's values for each series of an aggregate. It may fail with errTooManyRollups.
func (n *Node) readRollups(ctx context.Context, o *Operation, ended int64) ([]*Group, error) {
	selector := selectorKey{node: n.Name, source: o.rollupSource(), selection: o.Selection()}
	r := rollupRead{Operation: o, node: n, ended: ended, selector: selector, index: map[labels.Labels]int{}}
	window := windowKey{selector: selector, window: o.Window, day: o.End / (24 * time.Hour).Milliseconds()}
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
	// A sum is rounded as without rollups only if its series have the order of the store.
	slices.SortFunc(r.series, func(a, b *Group) int { return labels.Compare(a.Labels, b.Labels) })
	return slices.DeleteFunc(r.series, func(g *Group) bool { return !o.Subset.has(g.Labels) }), nil
}

func (r *rollupRead) setStep(ctx context.Context, step int) error {
	window := span{to: r.Start + int64(step)*r.Step.Milliseconds()}
	window.from = window.to - r.Window.Milliseconds()
	whole := make([]aggregate.Rollup, len(r.series))
	spans := spansOf(window, collectionOf(r.node.collections, r.selector.source).Stored)
	for len(spans) > 0 {
		found, err := r.rollupsOf(ctx, spans)
		if err != nil {
			return err
		}
		spans = spans[len(found):]
		for _, parts := range found {
			whole = r.appendParts(whole, parts)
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

// appendParts adds the series of the next span to their rollups, which are in the order of r.series.
func (r *rollupRead) appendParts(whole []aggregate.Rollup, parts []seriesRollup) []aggregate.Rollup {
	for i := range parts {
		at := r.indexOf(parts[i].labels)
		if at == len(whole) {
			whole = append(whole, aggregate.Rollup{})
		}
		whole[at].Append(&parts[i].Rollup)
	}
	return whole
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

// rollupsOf returns the series that have a value in each of the first spans, and at least in the first one.
func (r *rollupRead) rollupsOf(ctx context.Context, spans []span) ([][]seriesRollup, error) {
	if found, isKept := r.node.Rollups.spans.Get(r.keyOf(spans[0])); isKept {
		return [][]seriesRollup{found}, nil
	}
	missing := 1
	for missing < min(len(spans), maxSpansPerRead) {
		if _, isKept := r.node.Rollups.spans.Get(r.keyOf(spans[missing])); isKept {
			break
		}
		missing++
	}
	found, err := r.readSpans(ctx, spans[:missing])
	if err != nil {
		return nil, err
	}
	for i, s := range spans[:missing] {
		switch {
		case !s.final:
		case len(found[i]) == 0:
			r.empty = append(r.empty, r.keyOf(s))
		default:
			r.node.Rollups.put(r.keyOf(s), found[i])
		}
	}
	return found, nil
}

func (r *rollupRead) keyOf(s span) rollupKey { return rollupKey{r.selector, s} }

// readSpans reads adjacent spans, and returns the series that have a value in each.
func (r *rollupRead) readSpans(ctx context.Context, spans []span) ([][]seriesRollup, error) {
	from, to := spans[0].from, spans[len(spans)-1].to
	part := *r.Operation
	part.Subset = Subset{} // All subsets share the rollups.
	part.Start, part.End = to, to
	part.Window = time.Duration(to-from) * time.Millisecond
	found := make([][]seriesRollup, len(spans))
	err := r.node.read(ctx, &part, r.ended, func(series *labelled.Series) error {
		for i, s := range spans {
			points := aggregate.Between(series.Points, s.from+1, s.to)
			if !labelled.HasValue(points) {
				continue
			}
			if len(found[i]) == maxRollupSeries {
				return errTooManyRollups
			}
			found[i] = append(found[i], seriesRollup{series.Labels, aggregate.RollupOf(points)})
		}
		return nil
	})
	return found, err
}
