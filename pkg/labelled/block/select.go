package block

import (
	"cmp"
	"sort"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

var (
	errIndex   = invalid("the index is malformed")
	errSection = invalid("a section is malformed")
)

// A Scanner applies a filter to one block after another. It keeps its buffers, and what it has derived from their symbols.
// Its matchers must not change.
type Scanner struct {
	Filter

	index, sections partReader
	symbols         symbolTable
	matchers        []symbolMatcher // valid for symbols
	keys            keyCache
	run             run

	// These are buffers for one series.
	series  symbolLabels
	list    []labels.Label
	builder labels.ScratchBuilder
}

// A run is the adjacent sections of one metric and source. Their series are sorted.
type run struct {
	metric   string
	source   labelled.Source
	sections []extent
}

// Select calls yield for each series that a scanner selects. The chunk is valid during the call.
func (b *Block) Select(s *Scanner, yield func(Series)) error {
	s.index.in, s.index.size = b.in, b.size
	s.sections.in, s.sections.size = b.in, b.size
	index, end, err := s.index.part(b.index, maxIndex)
	if err != nil {
		return err
	}
	d := decoder{rest: index}
	if changed := s.symbols.read(&d); changed {
		s.matchers = symbolMatchers(s.Matchers, &s.symbols)
		s.keys.changeSymbols(&s.symbols)
	}
	if d.failed {
		return errIndex
	}
	if b.symbols == nil {
		b.symbols = filterOf(&s.symbols)
	}
	if !b.MayMatch(s.Matchers) {
		return nil
	}
	return s.selectEntries(d, end, yield)
}

// selectEntries reads the sections of the matching metrics, given the entries of the index and the offset of the first section.
func (s *Scanner) selectEntries(entries decoder, at int64, yield func(Series)) error {
	r := &s.run
	r.sections = r.sections[:0]
	previous := -1
	matches := false
	for len(entries.rest) > 0 {
		metric := entries.number(s.symbols.len() - 1)
		source := entries.number(s.symbols.len() - 1)
		section := extent{at, at + int64(entries.number(int(s.sections.size)))}
		at = section.end
		if entries.failed || len(r.sections) > maxSeries {
			return errIndex
		}
		if metric != previous {
			matches = s.matchesMetric(s.symbols.at(metric))
			previous = metric
		}
		if !matches {
			continue
		}
		if s.symbols.at(metric) != r.metric || sourceOf(s.symbols.at(source)) != r.source {
			if err := s.selectRun(yield); err != nil {
				return err
			}
			// Callers keep these names, which must not keep all symbols in memory.
			r.metric = strings.Clone(s.symbols.at(metric))
			r.source = sourceOf(strings.Clone(s.symbols.at(source)))
			r.sections = r.sections[:0]
		}
		r.sections = append(r.sections, section)
	}
	return s.selectRun(yield)
}

// selectRun reads only the sections that can have series within the filter's limits.
func (s *Scanner) selectRun(yield func(Series)) error {
	if len(s.run.sections) == 0 {
		return nil
	}
	first, err := s.firstSection()
	if err != nil {
		return err
	}
	for _, section := range s.run.sections[first:] {
		if err := s.selectSection(section, yield); err != nil {
			return err
		}
		if s.Until == nil {
			continue
		}
		last, err := s.key()
		if err != nil || s.endsBefore(last) {
			return err
		}
	}
	return nil
}

// firstSection returns the index of the run's section in which the filter begins.
func (s *Scanner) firstSection() (i int, failed error) {
	if s.From.Metric != s.run.metric {
		return 0, nil
	}
	later := s.run.sections[1:]
	i = sort.Search(len(later), func(i int) bool {
		first, err := s.firstKey(later[i])
		failed = cmp.Or(failed, err)
		return first.Compare(s.From) > 0
	})
	return i, failed
}

func (s *Scanner) firstKey(section extent) (Key, error) {
	contents, err := s.sections.partAt(section, maxSection)
	if err != nil {
		return Key{}, err
	}
	d := decoder{rest: contents}
	s.readLabels(&d)
	if d.failed {
		return Key{}, errSection
	}
	return s.key()
}

// selectSection yields the selected series of a section. s.series is then its last one.
func (s *Scanner) selectSection(section extent, yield func(Series)) error {
	contents, err := s.sections.partAt(section, maxSection)
	if err != nil {
		return err
	}
	d := decoder{rest: contents}
	for count := 0; count == 0 || len(d.rest) > 0; count++ {
		s.readLabels(&d)
		chunk := d.bytes()
		if d.failed || count == maxSeries {
			return errSection
		}
		if !s.matchesSeries() {
			continue
		}
		if s.Skip != nil && s.resolve() && s.Skip(s.run.source, s.list) {
			continue
		}
		key, err := s.cachedKey()
		if err != nil {
			return err
		}
		if s.spans(key) {
			yield(Series{Key: key, Source: s.run.source, Chunk: chunk})
		}
	}
	return nil
}

// readLabels sets s.series.
func (s *Scanner) readLabels(d *decoder) {
	count := d.number(MaxLabelBytes)
	s.series = d.numbers(s.series[:0], 2*count, s.symbols.len()-1)
}

// matchesSeries reports whether s.series satisfies the matchers.
func (s *Scanner) matchesSeries() bool {
	for i := range s.matchers {
		if !s.matchers[i].matches(s.series) {
			return false
		}
	}
	return true
}

// resolve sets s.list to the labels of s.series, and reports whether they are valid.
func (s *Scanner) resolve() (valid bool) {
	s.list, valid = appendLabels(s.list[:0], s.series, &s.symbols, s.run.metric)
	return valid
}

// key returns that of s.series.
func (s *Scanner) key() (Key, error) {
	if !s.resolve() {
		return Key{}, errSection
	}
	s.builder.Reset()
	for _, l := range s.list {
		s.builder.Add(l.Name, l.Value)
	}
	return Key{s.run.metric, s.builder.Labels()}, nil
}

// cachedKey is like key, but builds the labels of a series only once for all blocks.
func (s *Scanner) cachedKey() (Key, error) {
	id, ok := s.keys.identify(s.series, &s.symbols)
	if !ok {
		return s.key()
	}
	if key, found := s.keys.get(id); found && key.Metric == s.run.metric {
		return key, nil
	}
	key, err := s.key()
	if err == nil {
		s.keys.add(id, key)
	}
	return key, err
}
