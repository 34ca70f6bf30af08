package block

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"maps"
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
	head, err := json.Marshal(b.records)
	if err != nil {
		return nil, err
	}
	e := encoder{symbols: map[string]uint64{}}
	var entries, section []byte
	sections := make([]byte, 0, b.chunkBytes)
	for _, key := range slices.SortedFunc(maps.Keys(b.sections), compareKeys) {
		all := b.sections[key]
		sorted := slices.SortedFunc(maps.Keys(all), labels.Compare)
		for some := range slices.Chunk(sorted, sectionSeries) {
			section = section[:0]
			for _, ls := range some {
				section = binary.AppendUvarint(section, uint64(ls.Len()))
				ls.Range(func(l labels.Label) { section = e.appendSymbols(section, l.Name, l.Value) })
				section = appendString(section, all[ls].chunk.Bytes())
			}
			before := len(sections)
			sections = e.appendPart(sections, section)
			entries = e.appendSymbols(entries, key.metric, string(key.source))
			entries = binary.AppendUvarint(entries, uint64(len(sections)-before))
		}
	}
	index := slices.Concat(binary.AppendUvarint(nil, uint64(len(e.symbols))), e.strings, entries)
	if len(head) > maxHead || len(b.records) > maxSources || len(index) > maxIndex || len(e.symbols) > maxSymbols {
		return nil, errTooLarge
	}
	return slices.Concat(e.appendPart(e.appendPart([]byte{format}, head), index), sections), nil
}

func compareKeys(a, b sectionKey) int {
	return cmp.Or(cmp.Compare(a.metric, b.metric), cmp.Compare(a.source, b.source))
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
