package block

import (
	"io"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/bloom"
)

// recordBytes is the memory of a [Record] without its periods and texts, and periodBytes the memory of a period.
const recordBytes, periodBytes = 200, 16

// A Meta is what is worth remembering of a [Block]: most queries need no more of it. It is immutable.
type Meta struct {
	size    int64
	records []Record
	index   int64 // the offset of the index
	// symbols has the names and values of all labels. It is nil if the index has not been read.
	symbols bloom.Filter
}

// Records returns the records, which the caller must not modify.
func (m *Meta) Records() []Record { return m.records }

// Open is like the function [Open], but does not read the head again. in may also have a longer version of the block.
func (m *Meta) Open(in io.ReaderAt, size int64) (*Block, error) {
	if size != m.size {
		return Open(in, size)
	}
	return &Block{in: in, Meta: *m}, nil
}

// MayMatch reports whether the block may have a series that satisfies some matchers.
func (m *Meta) MayMatch(ms []*labels.Matcher) bool {
	return m.symbols == nil || mayMatch(ms, func(value string) bool { return m.symbols.Has(bloom.KeyOf(value)) })
}

// mayMatch reports whether each matcher that lists its values has one that exists.
func mayMatch(ms []*labels.Matcher, exists func(value string) bool) bool {
	for _, m := range ms {
		var values []string
		switch m.Type {
		case labels.MatchEqual:
			values = []string{m.Value}
		case labels.MatchRegexp:
			values = m.SetMatches()
		}
		if len(values) > 0 && !slices.ContainsFunc(values, exists) && !m.Matches("") {
			return false
		}
	}
	return true
}

// Bytes estimates the memory of the meta.
func (m *Meta) Bytes() int {
	bytes := recordBytes + len(m.symbols)
	for i := range m.records {
		r := &m.records[i]
		bytes += recordBytes + len(r.Why) + r.Periods()*periodBytes
		for metric := range r.Dropped {
			bytes += len(metric)
		}
	}
	return bytes
}

func filterOf(symbols *symbolTable) bloom.Filter {
	f := make(bloom.Filter, symbols.len())
	for i := range symbols.len() {
		f.Add(bloom.KeyOf(symbols.at(i)))
	}
	return f
}
