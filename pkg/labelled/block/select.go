package block

import (
	"cmp"
	"slices"
	"sort"
	"strings"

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
	matchers []symbolMatcher // nil until a section is read

	// These are buffers for one series.
	pairs   []symbolPair
	list    []labels.Label
	builder labels.ScratchBuilder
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
	d.rest = slices.Clone(d.rest) // The sections overwrite the buffer.
	if b.symbols == nil && !d.failed {
		b.symbols = filterOf(d.symbols)
	}
	if !b.MayMatch(f.Matchers) {
		return nil
	}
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
	// Callers keep these names, which must not keep all symbols in memory.
	r.metric = strings.Clone(r.metric)
	r.source = labelled.Source(strings.Clone(string(r.source)))
	if r.matchers == nil {
		r.matchers = symbolMatchers(f.Matchers, r.symbols)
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
	r.pairs, _ = d.series(r.pairs)
	if d.failed || !r.resolve() {
		return Key{}, errSection
	}
	return r.key(), nil
}

// resolve sets r.list to the labels in r.pairs, and reports whether they are valid.
func (r *run) resolve() (valid bool) {
	r.list, valid = appendLabels(r.list[:0], r.pairs, r.symbols, r.metric)
	return valid
}

// key returns that of r.list.
func (r *run) key() Key {
	r.builder.Reset()
	for _, l := range r.list {
		r.builder.Add(l.Name, l.Value)
	}
	return Key{r.metric, r.builder.Labels()}
}

// matches reports whether r.pairs satisfies the matchers.
func (r *run) matches() bool {
	for i := range r.matchers {
		if !r.matchers[i].matches(r.pairs) {
			return false
		}
	}
	return true
}

// read yields the selected series of a section, and returns the key of its last series.
func (r *run) read(section extent, f *Filter, yield func(Series)) (last Key, _ error) {
	d, err := r.open(section)
	if err != nil {
		return Key{}, err
	}
	s := Series{Source: r.source}
	for count := 0; len(d.rest) > 0; count++ {
		r.pairs, s.Chunk = d.series(r.pairs)
		if d.failed || count == maxSeries {
			return Key{}, errSection
		}
		if !r.matches() {
			continue
		}
		if !r.resolve() {
			return Key{}, errSection
		}
		if f.Skip != nil && f.Skip(r.source, r.list) {
			continue
		}
		s.Key = r.key()
		if f.spans(s.Key) {
			yield(s)
		}
	}
	if !r.resolve() {
		return Key{}, errSection
	}
	return r.key(), nil
}

func (r *run) open(section extent) (decoder, error) {
	contents, end, err := r.block.part(section.at, maxSection)
	if err == nil && end != section.end {
		err = errSection
	}
	return decoder{rest: contents, symbols: r.symbols}, err
}
