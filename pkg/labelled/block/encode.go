package block

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"
)

// format is the first byte of a block.
const format = 1

// sectionSeries is the number of series that are written to one section. A query that needs one of them
// decodes all, and fewer would compress less well.
const sectionSeries = 128

// These limits bound the memory that it takes to read a block from any source.
const (
	partHeaderSize = 8 // bytes
	// The limits of the parts are in bytes, before compression.
	maxHead, maxIndex, maxSection = 256 << 10, 4 << 20, 16 << 20
	maxSymbols                    = 1 << 18
	// maxSeries limits a section.
	maxSeries = 1 << 17
)

var (
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
	errTooLarge = errors.New("the block exceeds the limits of its format")
)

// Encode returns the block in its stored form.
func (b *Builder) Encode() ([]byte, error) {
	all := make([]Series, 0, len(b.all))
	_ = b.Select(new(Scanner), func(s Series) { all = append(all, s) }) // never fails
	return encodeBlock(b.records, all)
}

// encodeBlock returns a block in its stored form. It sorts the series.
func encodeBlock(records []Record, all []Series) ([]byte, error) {
	head, err := json.Marshal(records)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b Series) int {
		if a.Metric != b.Metric || a.Source != b.Source {
			return cmp.Or(cmp.Compare(a.Metric, b.Metric), cmp.Compare(a.Source, b.Source))
		}
		return labels.Compare(a.Labels, b.Labels)
	})
	e := encoder{symbols: map[string]uint64{}}
	var entries, section, sections []byte
	for len(all) > 0 {
		first := all[0]
		section = section[:0]
		for n := 0; n < sectionSeries && len(all) > 0 && all[0].Metric == first.Metric && all[0].Source == first.Source; n++ {
			section = binary.AppendUvarint(section, uint64(all[0].Labels.Len()))
			all[0].Labels.Range(func(l labels.Label) { section = e.appendSymbols(section, l.Name, l.Value) })
			section = appendString(section, all[0].Chunk)
			all = all[1:]
			if len(e.symbols) > maxSymbols {
				return nil, errTooLarge
			}
		}
		before := len(sections)
		sections = e.appendPart(sections, section)
		entries = e.appendSymbols(entries, first.Metric, sectionOf(first.Source))
		entries = binary.AppendUvarint(entries, uint64(len(sections)-before))
	}
	index := slices.Concat(binary.AppendUvarint(nil, uint64(len(e.symbols))), e.strings, entries)
	if len(head) > maxHead || len(records) > maxSources || len(index) > maxIndex || len(e.symbols) > maxSymbols {
		return nil, errTooLarge
	}
	return slices.Concat(e.appendPart(e.appendPart([]byte{format}, head), index), sections), nil
}

type encoder struct {
	symbols    map[string]uint64
	strings    []byte // the symbols, in order
	compressed []byte // reused between parts
}

func (e *encoder) appendSymbols(b []byte, all ...string) []byte {
	for _, s := range all {
		n, ok := e.symbols[s]
		if !ok {
			n = uint64(len(e.symbols))
			e.symbols[s], e.strings = n, appendString(e.strings, []byte(s))
		}
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func (e *encoder) appendPart(b, contents []byte) []byte {
	e.compressed = snappy.Encode(e.compressed[:cap(e.compressed)], contents)
	b = binary.BigEndian.AppendUint32(b, uint32(len(e.compressed)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(e.compressed, castagnoli))
	return append(b, e.compressed...)
}

func appendString(b, s []byte) []byte { return append(binary.AppendUvarint(b, uint64(len(s))), s...) }
