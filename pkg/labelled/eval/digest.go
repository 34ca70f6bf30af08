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
// the digest of each series in those that no longer change. It then reads only the ends of the window, and the time around gaps.

const (
	// shortSpan and longSpan are the lengths of the spans that are kept, in seconds. Two weeks have about 20 of each.
	shortSpan, longSpan int64 = 3600, 16 * 3600
	// leastDigested is the window that an operation needs for each of its steps. A step reads up to two short spans.
	leastDigested = 4 * time.Hour
	// spanMargin is the scraped time that a kept span has on both sides, in seconds. No late sample or amendment reaches further.
	spanMargin = 2 * int64(labelled.ScrapedLifetime/time.Second)
	// maxDigested and maxDigestedSteps limit the series and the steps of an operation, because it holds them all.
	maxDigested, maxDigestedSteps = 2000, 32
)

var errTooManyDigests = errors.New("the operation has too many series for digests")

// usesDigests reports whether a node computes an aggregate from digests, one step at a time.
func (n *Node) usesDigests(o *Operation) bool {
	isLong := o.Window/leastDigested >= time.Duration(o.Steps()) && o.Steps() <= maxDigestedSteps
	return n.Digests != nil && o.Scraped && isLong && o.Lookback == 0 && o.Function.Digests()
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

// A digestedSeries is a series with the digest of some time.
type digestedSeries struct {
	labels labels.Labels
	aggregate.Digest
}

// A digestRead computes the series of one aggregate from digests.
type digestRead struct {
	*Operation
	node  *Node
	ended int64 // see [Request.Ended]
	key   digestKey
	// series has the result, in the order of their first samples. index has their positions.
	series []*Group
	index  map[labels.Labels]int
	// empty has the final spans without series that were read.
	empty []digestKey
}

// readDigested returns the function's values for each series of an aggregate. It may fail with errTooManyDigests.
func (n *Node) readDigested(ctx context.Context, o *Operation, ended int64) ([]*Group, error) {
	r := digestRead{Operation: o, node: n, ended: ended, key: digestKey{node: n.Name, selection: o.Selection()}, index: map[labels.Labels]int{}}
	note := r.key
	note.tooMany.window = o.Window
	note.tooMany.day = o.End / (24 * time.Hour).Milliseconds()
	if _, noted := n.Digests.get(note); noted {
		return nil, errTooManyDigests
	}
	for step := range o.Steps() {
		err := r.setStep(ctx, step)
		if errors.Is(err, errTooManyDigests) {
			n.Digests.put(note, nil)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(r.series) > 0 { // Most nodes have none of a selector's series, and get it only once.
		for _, key := range r.empty {
			n.Digests.put(key, nil)
		}
	}
	return slices.DeleteFunc(r.series, func(g *Group) bool { return !o.Subset.has(g.Labels) }), nil
}

func (r *digestRead) setStep(ctx context.Context, step int) error {
	window := span{to: r.Start + int64(step)*r.Step.Milliseconds()}
	window.from = window.to - r.Window.Milliseconds()
	whole := make([]aggregate.Digest, len(r.series))
	for _, s := range spansOf(window, collectionOf(r.node.collections, labelled.Scrape).Stored) {
		found, err := r.digestsOf(ctx, s)
		if err != nil {
			return err
		}
		for _, part := range found {
			i := r.indexOf(part.labels)
			if i == len(whole) {
				whole = append(whole, aggregate.Digest{})
			}
			whole[i].Append(&part.Digest)
		}
		if len(whole) > maxDigested {
			return errTooManyDigests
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
func (r *digestRead) indexOf(series labels.Labels) int {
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

// digestsOf returns the series that have a value in a span.
func (r *digestRead) digestsOf(ctx context.Context, s span) ([]digestedSeries, error) {
	r.key.span = s
	found, kept := r.node.Digests.get(r.key)
	if kept {
		return found, nil
	}
	part := *r.Operation
	part.Subset = Subset{} // All subsets share the digests.
	part.Start, part.End = s.to, s.to
	part.Window = time.Duration(s.to-s.from) * time.Millisecond
	err := r.node.read(ctx, &part, r.ended, func(series *labelled.Series) error {
		if len(found) == maxDigested {
			return errTooManyDigests
		}
		if points := aggregate.Between(series.Points, s.from+1, s.to); labelled.HasValue(points) {
			found = append(found, digestedSeries{series.Labels, aggregate.DigestOf(points)})
		}
		return nil
	})
	if err != nil || !s.final {
		return found, err
	}
	if len(found) == 0 {
		r.empty = append(r.empty, r.key)
	} else {
		r.node.Digests.put(r.key, found)
	}
	return found, nil
}
