package block

import (
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// A block is full with these amounts of scraped series. They keep its index and its log within the limits of
	// the format, whatever targets return, and leave room for the other sources. Text is measured by [Text].
	maxScrapedText, maxScrapedLabels = 5 << 19, 24 << 20 // bytes
	maxScrapedSeries                 = 80_000
	// symbolBytes is the usual size of the references to a label's name and value.
	symbolBytes = 4
	// MinSpacing is the shortest time from a point of a scraped series to its next value, in milliseconds.
	MinSpacing = 1000
	// TextOverhead is what [Text] counts for each string besides its length, in bytes. So it also limits their number.
	TextOverhead = 16
	// scrapedSection stands for [labelled.Scrape] in the index. Agents of 52dc209 skip a section whose source has no
	// record. They would otherwise return a pod's go_goroutines as the kubelet's.
	scrapedSection = "scraped"
)

// Text measures the distinct names and values of labels, which a block stores once. The zero value is empty.
type Text struct {
	Bytes int
	seen  map[string]struct{}
}

// Add adds the labels of a series.
func (t *Text) Add(series labels.Labels) {
	series.Range(func(l labels.Label) {
		t.add(l.Name)
		t.add(l.Value)
	})
}

// Has reports whether a name or a value has been added.
func (t *Text) Has(s string) bool {
	_, ok := t.seen[s]
	return ok
}

func (t *Text) add(s string) {
	if t.Has(s) {
		return
	}
	if t.seen == nil {
		t.seen = map[string]struct{}{}
	}
	t.seen[s] = struct{}{}
	t.Bytes += len(s) + TextOverhead
}

// AddScraped adds samples of [labelled.Scrape] until the block is full, and returns the others. A stale marker
// ends its series. Labels must not exceed [MaxLabelBytes].
//
// last is the period of the source's previous batch, and since is the value of [Record.Since]. They give the
// block a valid record until it gets a batch of its own.
func (b *Builder) AddScraped(samples []labelled.Sample, last period.Period, since int64) (rest []labelled.Sample) {
	if b.record(labelled.Scrape) == nil {
		r := b.changeRecord(labelled.Scrape, labelled.ScrapeSlot, since)
		r.Enabled = period.Set{last}
	}
	next := 0
	for i, sample := range samples {
		if b.isFull() {
			return samples[i:]
		}
		s := b.scrapedSeries(sample.Labels, next)
		next = s.index + 1
		// Several targets may have the same series. Their points must not overfill its chunk.
		point := aggregate.Point{T: sample.T, V: sample.V}
		if (point.IsStale() || sample.T-MinSpacing >= s.last) && s.chunk.NumSamples() < maxPoints {
			b.add(s, point)
		}
	}
	return nil
}

// scrapedSeries returns a series, which it creates if necessary. It first tries the one at an index, because a target
// repeats its series in the same order.
func (b *Builder) scrapedSeries(ls labels.Labels, likely int) *openSeries {
	if likely < len(b.all) && b.all[likely].labels == ls && b.all[likely].source == labelled.Scrape {
		return b.all[likely]
	}
	key := sectionKey{ls.Get(metricLabel), labelled.Scrape}
	s := b.sections[key][ls]
	if s == nil {
		s = b.newSeries(key, ls)
		b.labelBytes += int(ls.ByteSize())
		b.chunkBytes += symbolBytes * ls.Len()
	}
	return s
}

// isFull reports whether a new block must begin.
func (b *Builder) isFull() bool {
	if b.chunkBytes >= maxChunkBytes || b.ended >= maxEnded {
		return true
	}
	hasScraped := b.labelBytes > 0
	return hasScraped && (b.text.Bytes >= maxScrapedText || b.labelBytes >= maxScrapedLabels || len(b.all) >= maxScrapedSeries)
}

// sectionOf returns the name of a source in the index, and sourceOf is its inverse.
func sectionOf(source labelled.Source) string {
	if source == labelled.Scrape {
		return scrapedSection
	}
	return string(source)
}

func sourceOf(section string) labelled.Source {
	if section == scrapedSection {
		return labelled.Scrape
	}
	return labelled.Source(section)
}
