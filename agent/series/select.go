package series

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// maxGathered limits the encoded series that a query holds in memory, in bytes. A query that selects
	// more reads the blocks again for the rest.
	maxGathered = 4 << 20
	// seriesOverhead and chunkOverhead estimate the memory besides labels and points, in bytes.
	seriesOverhead, chunkOverhead = 160, 48
	// maxPoints limits one series of a query. It is half a year of slots, and takes 16 MiB.
	maxPoints = 1 << 20
)

// Select implements [labelled.Reader].
func (r *reader) Select(ctx context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		var points []aggregate.Point
		for from := (&key{}); from != nil; {
			p := &pass{reader: r, start: start, end: end, from: *from, series: map[labels.Labels]*gathered{}}
			err := p.gather(ctx, matchers)
			for _, g := range p.sorted() {
				if err == nil {
					points, err = p.points(g, points[:0])
				}
				if err = cmp.Or(err, context.Cause(ctx)); err != nil {
					break
				}
				s := labelled.Series{Labels: g.labels, Source: g.chunks[0].of.Source, Interval: g.chunks[0].of.Interval, Points: points}
				if len(points) > 0 && !yield(s, nil) {
					return
				}
			}
			if err != nil {
				yield(labelled.Series{}, fmt.Errorf("read the series of %s: %w", r.node, err))
				return
			}
			from = p.until
		}
	}
}

// A key is the position of a series in a result.
type key struct {
	metric string
	labels labels.Labels
}

func (k key) compare(o key) int {
	if k.metric != o.metric {
		return cmp.Compare(k.metric, o.metric)
	}
	return labels.Compare(k.labels, o.labels)
}

// A pass reads the blocks once, and gathers the chunks of as many series as fit into its memory.
type pass struct {
	*reader
	records
	start, end int64
	// The pass has the series from the key from up to but not including until, which is nil if it has all.
	from   key
	until  *key
	series map[labels.Labels]*gathered
	bytes  int
}

type gathered struct {
	key
	chunks []chunk // newest first
	bytes  int
}

type chunk struct {
	block.Chunk
	of *record
}

// gather reads the blocks of the period, newest first. If a block's first reading lies in the period, it also
// reads the previous block with that source, whose series may end there.
func (p *pass) gather(ctx context.Context, matchers []*labels.Matcher) error {
	filter := &block.Filter{Matchers: matchers, Metric: func(name string) bool {
		return name >= p.from.metric && (p.until == nil || name <= p.until.metric)
	}}
	needPrevious := map[labelled.Source]bool{}
	for _, at := range slices.Backward(p.blocks()) {
		before := (at.id.To+margin)*1000 < p.start
		if (at.id.From-margin)*1000 > p.end || before && len(needPrevious) == 0 {
			continue
		}
		err := p.read(ctx, at, func(c contents) error {
			added, err := p.add(at.id, c)
			needed := !before
			for _, r := range added {
				if len(r.Stored) == 0 {
					continue
				}
				needed = needed || needPrevious[r.Source]
				if delete(needPrevious, r.Source); r.First >= p.start {
					needPrevious[r.Source] = true
				}
			}
			if err != nil || !needed {
				return err
			}
			if err := c.Select(filter, func(s block.Series) { p.keep(s, added) }); err != nil {
				return err
			}
			if p.bytes > maxPoints*16 { // Only a single series can exceed maxGathered.
				return errTooLong
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	p.hideOverlaps()
	return nil
}

// keep adds the chunk of a series, given the records of its block. If the pass is then too large, it leaves the
// second half of its series to the next pass.
func (p *pass) keep(s block.Series, records []*record) {
	k, i := key{s.Metric, s.Labels}, slices.IndexFunc(records, func(r *record) bool { return r.Source == s.Source })
	if i < 0 || k.compare(p.from) < 0 || p.until != nil && k.compare(*p.until) >= 0 {
		return
	}
	g, size := p.series[s.Labels], len(s.Chunk)+chunkOverhead
	if g == nil {
		g, size = &gathered{key: k}, size+int(s.Labels.ByteSize())+seriesOverhead
		p.series[s.Labels] = g
	} else if g.chunks[len(g.chunks)-1].of.id == records[i].id {
		return // The block repeats the series.
	}
	g.chunks = append(g.chunks, chunk{slices.Clone(s.Chunk), records[i]})
	g.bytes += size
	if p.bytes += size; p.bytes <= p.maxGathered || len(p.series) == 1 {
		return
	}
	rest := p.sorted()[len(p.series)/2:]
	p.until = new(rest[0].key)
	for _, g := range rest {
		delete(p.series, g.labels)
		p.bytes -= g.bytes
	}
}

func (p *pass) sorted() []*gathered {
	return slices.SortedFunc(maps.Values(p.series), func(a, b *gathered) int { return a.compare(b.key) })
}

// points decodes and merges the chunks of a series into an empty slice, and returns the points of the period.
func (p *pass) points(g *gathered, points []aggregate.Point) (_ []aggregate.Point, err error) {
	has := make(map[*record]bool, len(g.chunks))
	for _, c := range slices.Backward(g.chunks) {
		n := len(points)
		if points, err = c.AppendPoints(points); err != nil {
			return nil, err
		}
		if points = points[:n+len(slices.DeleteFunc(points[n:], c.of.hides))]; len(points) > maxPoints {
			return nil, errTooLong
		}
		has[c.of] = true
	}
	for _, r := range p.bySource[g.chunks[0].of.Source] {
		if t, ok := r.EndOf(g.metric); ok && !has[r] && !r.hides(aggregate.Stale(t)) {
			points = append(points, aggregate.Stale(t))
		}
	}
	slices.SortStableFunc(points, func(a, b aggregate.Point) int { return cmp.Compare(a.T, b.T) })

	// A block repeats the last point of the previous one if the source does. A marker must end something.
	selected, previous := points[:0], aggregate.Stale(-1)
	for _, point := range points {
		if point.T <= previous.T || point.IsStale() && previous.IsStale() {
			continue
		}
		if previous = point; point.T >= p.start && point.T <= p.end {
			selected = append(selected, point)
		}
	}
	return selected, nil
}

// hides reports whether a point of the record's block belongs to an interval that a later block has too.
func (r *record) hides(point aggregate.Point) bool {
	stored := r.Stored.Bounds()
	at := min(max(point.T/1000, stored.From), stored.To-1) // A sample may be older than its reading.
	for _, p := range r.hidden {
		if p.From <= at && at < p.To {
			return true
		}
	}
	return false
}
