package block

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

const (
	// entryFormat is the first byte of an entry.
	entryFormat = 1
	// countSize is the length of the number of points at the start of a chunk, in bytes.
	countSize = 2
	// maxLogBytes limits the entries of a block after decompression, and maxLogSeries their series. They bound
	// the memory of Seal. They allow a block that is full of scraped series.
	maxLogBytes, maxLogSeries = 48 << 20, 1 << 17
)

var (
	// ErrLogFull means that a block is too large to be stored as entries.
	ErrLogFull = errors.New("the block exceeds the limits of a log")

	errEntry = invalid("an entry is malformed")
)

// Entry returns what was added since the last call, or since [Builder.Rewind]. After an error, which may be
// [ErrLogFull], the caller must rewind.
func (b *Builder) Entry() ([]byte, error) {
	records := slices.DeleteFunc(slices.Clone(b.records), func(r Record) bool { return !slices.Contains(b.changed, r.Source) })
	head, err := json.Marshal(records)
	if err != nil {
		return nil, err
	}
	body := appendString(nil, head)
	body = binary.AppendUvarint(body, uint64(len(b.all)-b.logged))
	for _, s := range b.all[b.logged:] {
		body = appendString(body, []byte(s.source))
		body = binary.AppendUvarint(body, uint64(s.labels.Len()))
		s.labels.Range(func(l labels.Label) {
			body = appendString(body, []byte(l.Name))
			body = appendString(body, []byte(l.Value))
		})
	}
	var sizes, tails []byte
	next := 0
	for i, s := range b.all {
		if !b.extended[i] {
			continue
		}
		b.extended[i] = false
		points, chunk := s.chunk.NumSamples(), s.chunk.Bytes()
		tail := chunk[tailOffset(int(s.loggedBytes)):]
		sizes = binary.AppendUvarint(sizes, uint64(i-next))
		sizes = binary.AppendUvarint(sizes, uint64(points-int(s.loggedPoints)))
		tails = appendString(tails, tail)
		s.loggedBytes, s.loggedPoints = uint16(len(chunk)), uint16(points)
		next = i + 1
	}
	b.logged, b.changed = len(b.all), nil
	body = append(appendString(body, sizes), tails...)
	b.logBytes += len(body)
	if b.logBytes > maxLogBytes || len(b.all) > maxLogSeries {
		return nil, ErrLogFull
	}
	return append([]byte{entryFormat}, snappy.Encode(nil, body)...), nil
}

// tailOffset returns the offset from which a chunk of that length changes. A point may begin in its last byte.
func tailOffset(length int) int { return max(countSize, length-1) }

// Rewind makes the next entry hold the whole block.
func (b *Builder) Rewind() {
	b.logged, b.logBytes, b.changed = 0, 0, nil
	for _, r := range b.records {
		b.changed = append(b.changed, r.Source)
	}
	for i, s := range b.all {
		s.loggedBytes, s.loggedPoints = 0, 0
		b.extended[i] = s.chunk.NumSamples() > 0
	}
}

// Seal returns the result of [Builder.Encode] for the builder that made the entries. It does not trust them.
func Seal(entries [][]byte) ([]byte, error) {
	var b replay
	left := maxLogBytes
	for _, entry := range entries {
		compressed, ok := bytes.CutPrefix(entry, []byte{entryFormat})
		if !ok {
			return nil, ErrFormat
		}
		size, err := snappy.DecodedLen(compressed)
		if err != nil || size > left {
			return nil, errEntry
		}
		left -= size
		body, err := snappy.Decode(nil, compressed)
		if err != nil {
			return nil, errEntry
		}
		d := decoder{rest: body}
		b.readRecords(&d)
		b.readSeries(&d)
		b.readPoints(&d)
		if d.failed || len(d.rest) > 0 {
			return nil, errEntry
		}
	}
	return encodeBlock(b.records, b.series)
}

// A replay is the block of the entries that have been read.
type replay struct {
	records []Record
	series  []Series // in the order of their creation
}

func (b *replay) indexOf(source labelled.Source) int {
	return slices.IndexFunc(b.records, func(r Record) bool { return r.Source == source })
}

func (b *replay) readRecords(d *decoder) {
	var records []Record
	if head := d.bytes(); len(head) > maxHead || json.Unmarshal(head, &records) != nil || len(records) > maxSources {
		d.fail()
		return
	}
	for _, r := range records {
		if i := b.indexOf(r.Source); i >= 0 {
			b.records[i] = r
		} else {
			b.records = append(b.records, r)
		}
	}
	if len(b.records) > maxSources {
		d.fail()
	}
}

func (b *replay) readSeries(d *decoder) {
	var scratch labels.ScratchBuilder
	for range d.number(maxLogSeries - len(b.series)) {
		i := b.indexOf(labelled.Source(d.bytes()))
		scratch.Reset()
		size := 0
		for range d.number(MaxLabelBytes) {
			name, value := d.bytes(), d.bytes()
			size += len(name) + len(value)
			if size > MaxLabelBytes {
				d.fail()
				break
			}
			scratch.Add(string(name), string(value))
		}
		if i < 0 || d.failed {
			d.fail()
			return
		}
		ls := scratch.Labels()
		b.series = append(b.series, Series{Key{ls.Get(metricLabel), ls}, b.records[i].Source, make(Chunk, countSize)})
	}
}

func (b *replay) readPoints(d *decoder) {
	sizes := decoder{rest: d.bytes()}
	for next := 0; len(sizes.rest) > 0; next++ {
		next += sizes.number(len(b.series) - next - 1)
		added, tail := sizes.number(maxPoints), d.bytes()
		if sizes.failed || d.failed {
			d.fail()
			return
		}
		s := &b.series[next]
		s.Chunk = append(s.Chunk[:tailOffset(len(s.Chunk))], tail...)
		binary.BigEndian.PutUint16(s.Chunk, binary.BigEndian.Uint16(s.Chunk)+uint16(added))
	}
}
