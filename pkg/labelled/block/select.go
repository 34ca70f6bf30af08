package block

import (
	"cmp"
	"sort"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

var errSection = invalid("a section is malformed")

// A run is the adjacent sections of one metric and source. Their series are sorted.
type run struct {
	block    *Block
	symbols  []string
	metric   string
	source   labelled.Source
	sections []extent
}

// An extent is the position of a part in a block, in bytes.
type extent struct{ at, end int64 }

// Select calls yield for each series that f selects. The chunk is valid during the call.
func (b *Block) Select(f *Filter, yield func(Series)) error {
	index, at, err := b.part(b.index, maxIndex)
	if err != nil {
		return err
	}
	d := decoder{rest: index}
	d.readSymbols()
	r := run{block: b, symbols: d.symbols}
	for len(d.rest) > 0 {
		metric := d.symbol()
		source := sourceOf(d.symbol())
		end := at + int64(d.number(int(b.size)))
		if metric != r.metric || source != r.source {
			if err := r.selectSeries(f, yield); err != nil {
				return err
			}
			r.metric, r.source, r.sections = metric, source, r.sections[:0]
		}
		r.sections = append(r.sections, extent{at, end})
		at = end
		if len(r.sections) > maxSeries {
			d.fail()
		}
	}
	if d.failed {
		return invalid("the index is malformed")
	}
	return r.selectSeries(f, yield)
}

// selectSeries reads only the sections that can have series within the filter's limits.
func (r *run) selectSeries(f *Filter, yield func(Series)) error {
	if len(r.sections) == 0 || !f.matchesMetric(r.metric) {
		return nil
	}
	first, err := r.find(f.From)
	if err != nil {
		return err
	}
	for _, section := range r.sections[first:] {
		last, err := r.read(section, f, yield)
		if err != nil || f.endsBefore(last) {
			return err
		}
	}
	return nil
}

// find returns the index of the section in which the series from a key on begin.
func (r *run) find(from Key) (i int, failed error) {
	if from.Metric != r.metric {
		return 0, nil
	}
	later := r.sections[1:]
	i = sort.Search(len(later), func(i int) bool {
		first, err := r.firstKey(later[i])
		failed = cmp.Or(failed, err)
		return first.Compare(from) > 0
	})
	return i, failed
}

func (r *run) firstKey(section extent) (Key, error) {
	d, err := r.open(section)
	if err != nil {
		return Key{}, err
	}
	all, _ := d.series(r.metric, nil)
	if d.failed {
		return Key{}, errSection
	}
	return Key{r.metric, labels.New(all...)}, nil
}

// read yields the selected series of a section, and returns the key of its last series.
func (r *run) read(section extent, f *Filter, yield func(Series)) (last Key, _ error) {
	d, err := r.open(section)
	if err != nil {
		return Key{}, err
	}
	s := Series{Key: Key{Metric: r.metric}, Source: r.source}
	var all labelList
	for count := 0; len(d.rest) > 0; count++ {
		all, s.Chunk = d.series(r.metric, all)
		if d.failed || count == maxSeries {
			return Key{}, errSection
		}
		if !f.matches(all.get) || f.Skip != nil && f.Skip(r.source, all) {
			continue
		}
		s.Labels = labels.New(all...)
		if f.spans(s.Key) {
			yield(s)
		}
	}
	return Key{r.metric, labels.New(all...)}, nil
}

func (r *run) open(section extent) (decoder, error) {
	contents, end, err := r.block.part(section.at, maxSection)
	if err == nil && end != section.end {
		err = errSection
	}
	return decoder{rest: contents, symbols: r.symbols}, err
}
