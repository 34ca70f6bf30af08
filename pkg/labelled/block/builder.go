package block

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// MaxLabelBytes limits the names and values of a series' labels.
	MaxLabelBytes = 4 << 10
	// A block is full with maxChunkBytes of points, which is half the limit of a file, or with maxEnded series
	// that have ended. The collector's budget limits the other series.
	maxChunkBytes, maxEnded = 8 << 20, 5000

	metricLabel = "__name__"
)

// A Builder is an open block. The zero value is empty. Add, Entry and Rewind must not run concurrently
// with any method.
type Builder struct {
	records    []Record
	sections   map[sectionKey]map[labels.Labels]*openSeries
	all        []*openSeries // in the order of their creation
	batches    int           // the number of the current batch
	ended      int
	chunkBytes int
	// text and labelBytes measure the labels of the scraped series.
	text       Text
	labelBytes int

	// logged counts the series in the entries so far, and logBytes is their size before compression.
	logged, logBytes int
	changed          []labelled.Source // the sources with batches since the last entry
	// extended is parallel to all, and marks the series with points since the last entry. Most entries have few.
	extended []bool
}

type sectionKey struct {
	metric string
	source labelled.Source
}

type openSeries struct {
	labels   labels.Labels
	source   labelled.Source
	chunk    *chunkenc.XORChunk
	appender chunkenc.Appender
	index    int   // in [Builder.all]
	last     int64 // the time of the last point, in Unix milliseconds
	seen     int   // the number of the last batch that had the series; 0 if it has ended
	// loggedBytes and loggedPoints are the size of the chunk at the last entry.
	loggedBytes, loggedPoints uint16
}

// Accepts reports whether a batch can be added: the block is not full, and the batch follows the previous
// one of its source and has the same interval.
func (b *Builder) Accepts(batch *labelled.Batch) bool {
	if b.isFull() {
		return false
	}
	r := b.record(batch.Source)
	return r == nil || r.Interval == batch.Interval() && r.Enabled.Bounds().To <= batch.Period.From
}

func (b *Builder) record(source labelled.Source) *Record {
	if i := slices.IndexFunc(b.records, func(r Record) bool { return r.Source == source }); i >= 0 {
		return &b.records[i]
	}
	return nil
}

// changeRecord returns the record of a source, which it creates if necessary. The next entry includes it.
func (b *Builder) changeRecord(source labelled.Source, interval time.Duration, since int64) *Record {
	if b.record(source) == nil {
		b.records = append(b.records, Record{Collection: labelled.Collection{Source: source, Interval: interval}, Since: since})
	}
	if !slices.Contains(b.changed, source) {
		b.changed = append(b.changed, source)
	}
	return b.record(source)
}

// Add adds a batch that the block accepts. since is the value of [Record.Since]. A sample adds no point if it
// is not newer than the last one of its series, or if it exceeds [labelled.MaxSkew]. A metric with labels that are too
// long counts as dropped.
func (b *Builder) Add(batch *labelled.Batch, since int64) {
	r := b.changeRecord(batch.Source, batch.Interval(), since)
	during := period.Set{batch.Period}
	r.Enabled = r.Enabled.Union(during)
	if batch.Final {
		r.Final = r.Final.Union(during)
	}
	if batch.Err != nil {
		r.Why = shorten(batch.Err.Error())
		return
	}
	now, dropped := inspect(batch)
	b.batches++
	for _, sample := range batch.Samples {
		key := sectionKey{sample.Labels.Get(metricLabel), batch.Source}
		if dropped[key.metric] {
			continue
		}
		s := b.sections[key][sample.Labels]
		if s == nil {
			s = b.newSeries(key, sample.Labels)
			if end, ok := r.EndOf(key.metric); ok && end < sample.T { // it may have begun in an earlier block
				b.add(s, aggregate.Stale(end))
			}
		}
		s.seen = b.batches
		if sample.T >= (batch.Period.From-labelled.MaxSkew)*1000 && sample.T < (batch.Period.To+labelled.MaxSkew)*1000 {
			b.add(s, aggregate.Point{T: sample.T, V: sample.V})
		}
	}
	if batch.Source != labelled.Scrape {
		b.endMissing(batch.Source, dropped, now)
	}

	if len(r.Stored) == 0 {
		r.First = now
	}
	r.Stored = r.Stored.Union(during)
	for metric := range dropped {
		if r.Dropped == nil {
			r.Dropped = map[string]period.Set{}
		}
		r.Dropped[metric] = r.Dropped[metric].Union(during)
	}
}

// inspect returns the time of a batch, which is that of its newest sample, and the metrics to leave out.
func inspect(batch *labelled.Batch) (now int64, dropped map[string]bool) {
	now, dropped = batch.Period.From*1000, map[string]bool{}
	for _, metric := range batch.Dropped {
		dropped[metric] = true
	}
	for _, sample := range batch.Samples {
		now = max(now, sample.T)
		if sample.Labels.ByteSize() > MaxLabelBytes {
			dropped[sample.Labels.Get(metricLabel)] = true
		}
	}
	return min(now, batch.Period.To*1000-1), dropped
}

func (b *Builder) newSeries(key sectionKey, ls labels.Labels) *openSeries {
	if b.sections == nil {
		b.sections = map[sectionKey]map[labels.Labels]*openSeries{}
	}
	if b.sections[key] == nil {
		b.sections[key] = map[labels.Labels]*openSeries{}
	}
	s := &openSeries{labels: ls, source: key.source, chunk: chunkenc.NewXORChunk(), index: len(b.all), last: math.MinInt64}
	s.appender, _ = s.chunk.Appender() // cannot fail for an empty chunk
	b.sections[key][ls] = s
	if key.source == labelled.Scrape {
		b.text.Add(ls)
	}
	b.all = append(b.all, s)
	b.extended = append(b.extended, false)
	return s
}

func (b *Builder) add(s *openSeries, p aggregate.Point) {
	if p.T <= s.last {
		return
	}
	before := len(s.chunk.Bytes())
	s.appender.Append(0, p.T, p.V)
	s.last = p.T
	b.extended[s.index] = true
	b.chunkBytes += len(s.chunk.Bytes()) - before
}

// endMissing ends the series of a source that the current batch lacks.
func (b *Builder) endMissing(source labelled.Source, dropped map[string]bool, now int64) {
	for key, section := range b.sections {
		if key.source != source || dropped[key.metric] {
			continue
		}
		for _, s := range section {
			if s.seen != 0 && s.seen != b.batches {
				b.add(s, aggregate.Stale(max(now, s.last+1)))
				s.seen = 0
				b.ended++
			}
		}
	}
}

// Len returns the number of series.
func (b *Builder) Len() int { return len(b.all) }

// Records returns a copy of the records.
func (b *Builder) Records() []Record {
	records := slices.Clone(b.records)
	for i := range records {
		records[i].Dropped = maps.Clone(records[i].Dropped)
	}
	return records
}

// Select calls yield for each series that a scanner selects, in no particular order. The chunk is valid during the
// call. The error is always nil.
func (b *Builder) Select(scanner *Scanner, yield func(Series)) error {
	f := &scanner.Filter
	var list []labels.Label
	mayBeScraped := mayMatch(f.Matchers, b.text.Has)
	for key, section := range b.sections {
		if key.source == labelled.Scrape && !mayBeScraped || !f.matchesMetric(key.metric) {
			continue
		}
		for ls, s := range section {
			if f.Skip != nil {
				list = labelled.AppendLabels(list[:0], ls)
				if f.Skip(key.source, list) {
					continue
				}
			}
			if k := (Key{key.metric, ls}); f.matches(ls.Get) && f.spans(k) {
				yield(Series{Key: k, Source: key.source, Chunk: s.chunk.Bytes()})
			}
		}
	}
	return nil
}
