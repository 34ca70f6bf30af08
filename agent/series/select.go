package series

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// maxGathered limits the encoded series that a query holds in memory, in bytes. A query that selects
	// more takes several passes, each of which reads its own sections of the blocks. Each pass also reads
	// the index of every block, which dominates once a pass has fewer series than a section.
	maxGathered = 4 << 20
	// plannedPercent is the part of maxGathered that a later pass aims at. The rest allows for larger series, because a
	// pass that exceeds the limit drops half of its work.
	plannedPercent = 80
	// seriesOverhead and chunkOverhead estimate the memory besides labels and points, in bytes.
	seriesOverhead, chunkOverhead = 180, 20
	// maxPoints limits one series of a query. It is half a year of slots, and takes 16 MiB.
	maxPoints = 1 << 20
)

// Select implements [labelled.Reader].
func (r *reader) Select(ctx context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		p := r.newPass(start, end, block.Filter{Matchers: matchers})
		for {
			err := p.run(ctx, func(s labelled.Series) bool { return yield(s, nil) })
			if err != nil && !errors.Is(err, errStopped) {
				yield(labelled.Series{}, fmt.Errorf("read the series of %s: %w", r.node, err))
			}
			if err != nil || p.filter.Until == nil {
				return
			}
			p = p.next()
		}
	}
}

var errStopped = errors.New("the caller needs no more series")

// A pass reads the blocks once, and gathers the chunks of as many series as fit into its memory.
type pass struct {
	*reader
	records
	start, end int64
	// filter has the keys of the pass. Its upper limit falls whenever the pass is too large.
	filter block.Scanner
	series map[labels.Labels]*gathered
	// list has the same series. Blocks add them in sorted runs, which makes it cheap to sort.
	list  []*gathered
	bytes int
	// maxInitial is the number of series to take from the first block that has any. hasInitial is set after that block.
	maxInitial int
	hasInitial bool
	decoder    block.PointDecoder
}

func (r *reader) newPass(start, end int64, f block.Filter) *pass {
	return &pass{reader: r, start: start, end: end, filter: block.Scanner{Filter: f}, series: map[labels.Labels]*gathered{}, maxInitial: math.MaxInt}
}

// next returns the pass for the series after p's series. It takes as many series from its first block as will fit in
// the end, if they are like the series of p. It would otherwise gather far more, only to drop them again.
func (p *pass) next() *pass {
	next := p.newPass(p.start, p.end, block.Filter{Matchers: p.filter.Matchers, From: *p.filter.Until})
	var initial int64
	for _, g := range p.list {
		if g.isInitial {
			initial++
		}
	}
	if initial > 0 {
		plannedBytes := int64(p.maxGathered) * plannedPercent / 100
		next.maxInitial = max(1, int(initial*plannedBytes/int64(p.bytes)))
	}
	return next
}

// run gathers the series of the pass, and yields those that have points.
func (p *pass) run(ctx context.Context, yield func(labelled.Series) bool) error {
	if err := p.gather(ctx); err != nil {
		return err
	}
	p.filter = block.Scanner{Filter: p.filter.Filter} // A slow client must not hold its buffers.
	var points []aggregate.Point
	for _, g := range p.sorted() {
		var err error
		points, err = p.points(g, points[:0])
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		newest := g.chunks[0].of
		if len(points) > 0 && !yield(labelled.Series{Labels: g.Labels, Source: newest.Source, Interval: newest.Interval, Intervals: g.intervals(), Points: points}) {
			return errStopped
		}
	}
	return nil
}

type gathered struct {
	block.Key
	chunks []chunk // newest first
	// encoded has the points of all chunks.
	encoded []byte
	// isInitial is set if the series is in the first block that has any of the pass.
	isInitial bool
}

// bytes estimates the memory of the series.
func (g *gathered) bytes() int {
	return seriesOverhead + int(g.Labels.ByteSize()) + cap(g.encoded) + len(g.chunks)*chunkOverhead
}

// intervals returns the intervals of the series' blocks, or nil if they are all the same.
func (g *gathered) intervals() (all aggregate.Intervals) {
	if !slices.ContainsFunc(g.chunks, func(c chunk) bool { return c.of.Interval != g.chunks[0].of.Interval }) {
		return nil
	}
	for _, c := range slices.Backward(g.chunks) {
		if visible := c.of.Stored.Subtract(c.of.hidden); len(visible) > 0 {
			all = all.Add(visible[0].From*1000, c.of.Interval)
		}
	}
	return all
}

// A chunk is the part of a series in one block.
type chunk struct {
	from, to int32 // in [gathered.encoded]
	of       *record
}

// gather reads the blocks of the period, newest first. If a block's first reading lies in the period, it also
// reads the previous block with that source, whose series may end there.
func (p *pass) gather(ctx context.Context) error {
	needPrevious := map[labelled.Source]bool{}
	within := around(p.start, p.end)
	for _, at := range slices.Backward(p.blocks(within)) {
		if err := p.gatherBlock(ctx, at, true, needPrevious); err != nil {
			return err
		}
	}
	if len(needPrevious) > 0 {
		for _, at := range slices.Backward(p.blocks(period.Period{To: within.From})) {
			if len(needPrevious) == 0 || at.id.To > within.From {
				continue
			}
			if err := p.gatherBlock(ctx, at, false, needPrevious); err != nil {
				return err
			}
		}
	}
	p.hideOverlaps()
	return nil
}

// gatherBlock reads the records of a block, and updates needPrevious. It also reads the series if they are needed, or if the
// block has a source in needPrevious.
func (p *pass) gatherBlock(ctx context.Context, at location, needed bool, needPrevious map[labelled.Source]bool) error {
	return p.read(ctx, at, func(c contents) error {
		added, err := p.add(at.id, c)
		for _, r := range added {
			if len(r.Stored) == 0 {
				continue
			}
			needed = needed || needPrevious[r.Source]
			delete(needPrevious, r.Source)
			if r.First >= p.start && r.Source != labelled.Scrape {
				needPrevious[r.Source] = true
			}
		}
		if err != nil || !needed {
			return err
		}
		if err := c.Select(&p.filter, func(s block.Series) { p.keep(s, added) }); err != nil {
			return err
		}
		p.endBlock()
		if p.bytes > maxPoints*16 { // Only a single series can exceed maxGathered.
			return errTooLong
		}
		return nil
	})
}

// keep adds the chunk of a series, given the records of its block.
func (p *pass) keep(s block.Series, records []*record) {
	i := slices.IndexFunc(records, func(r *record) bool { return r.Source == s.Source })
	if i < 0 {
		return
	}
	g := p.series[s.Labels]
	if g == nil {
		g = &gathered{Key: s.Key, isInitial: !p.hasInitial}
		p.series[s.Labels] = g
		p.list = append(p.list, g)
		p.bytes += g.bytes()
	} else if g.chunks[len(g.chunks)-1].of.id == records[i].id {
		return // The block repeats the series.
	}
	before := g.bytes()
	from := len(g.encoded)
	g.encoded = append(g.encoded, s.Chunk...)
	g.chunks = append(g.chunks, chunk{int32(from), int32(len(g.encoded)), records[i]})
	p.bytes += g.bytes() - before
	switch count := len(p.list); {
	case count > 1 && p.bytes > p.maxGathered:
		p.truncate(count / 2)
	case !p.hasInitial && count-count/8 > p.maxInitial: // Without the margin, each series of an unsorted block might cause a sort.
		p.truncate(p.maxInitial)
	}
}

// endBlock applies maxInitial after the first block that has series.
func (p *pass) endBlock() {
	if p.hasInitial || len(p.list) == 0 {
		return
	}
	p.hasInitial = true
	if p.filter.Until != nil && len(p.list) > p.maxInitial { // The last few series are not worth another pass.
		p.truncate(p.maxInitial)
	}
}

// truncate keeps the first count series, and leaves the others to the next pass. count must be less than their number.
func (p *pass) truncate(count int) {
	rest := p.sorted()[count:]
	p.filter.Until = new(rest[0].Key)
	for _, g := range rest {
		delete(p.series, g.Labels)
		p.bytes -= g.bytes()
	}
	clear(rest)
	p.list = p.list[:count]
}

func (p *pass) sorted() []*gathered {
	slices.SortStableFunc(p.list, func(a, b *gathered) int { return a.Compare(b.Key) })
	return p.list
}

// points decodes and merges the chunks of a series into an empty slice, and returns the points of the period.
func (p *pass) points(g *gathered, points []aggregate.Point) (_ []aggregate.Point, err error) {
	for _, c := range slices.Backward(g.chunks) {
		n := len(points)
		points, err = p.decoder.Append(points, g.encoded[c.from:c.to])
		if err != nil {
			return nil, err
		}
		if len(c.of.hidden) > 0 {
			visible := slices.DeleteFunc(points[n:], c.of.hides)
			points = points[:n+len(visible)]
		}
		if len(points) > maxPoints {
			return nil, errTooLong
		}
		c.of.lastFound = g
	}
	points = p.appendEnds(points, g)
	if !isSorted(points) {
		slices.SortStableFunc(points, func(a, b aggregate.Point) int { return cmp.Compare(a.T, b.T) })
	}

	// A block repeats the last point of the previous one if the source does. A marker must end something.
	selected, previous := points[:0], aggregate.Stale(-1)
	if g.chunks[0].of.Source == labelled.Scrape { // Another agent may have the points before its marker.
		previous.V = 0
	}
	for _, point := range points {
		if point.T <= previous.T || point.IsStale() && previous.IsStale() {
			continue
		}
		previous = point
		if point.T >= p.start && point.T <= p.end {
			selected = append(selected, point)
		}
	}
	return selected, nil
}

// appendEnds appends a stale marker for each block that lacks a series, unless no point precedes it.
func (p *pass) appendEnds(points []aggregate.Point, g *gathered) []aggregate.Point {
	source := g.chunks[0].of.Source
	if source == labelled.Scrape {
		return points
	}
	first := int64(math.MaxInt64)
	for _, point := range points {
		first = min(first, point.T)
	}
	for _, r := range slices.Backward(p.bySource[source]) {
		if r.lastFound == g {
			continue
		}
		if t, ok := r.EndOf(g.Metric); ok && t > first && !r.hides(aggregate.Stale(t)) {
			points = append(points, aggregate.Stale(t))
		}
	}
	return points
}

func isSorted(points []aggregate.Point) bool {
	for i := 1; i < len(points); i++ {
		if points[i].T < points[i-1].T {
			return false
		}
	}
	return true
}

// hides reports whether a point of the record's block belongs to an interval that a later block has too.
func (r *record) hides(point aggregate.Point) bool {
	if point.T < r.keptBefore {
		return false
	}
	stored := r.Stored.Bounds()
	at := min(max(point.T/1000, stored.From), stored.To-1) // A sample may be older than its reading.
	for _, p := range r.hidden {
		if p.From <= at && at < p.To {
			return true
		}
	}
	return false
}
