package block

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"
)

var (
	// ErrFormat means that a block has a format that this version does not read.
	ErrFormat = errors.New("the block has an unknown format")
	// ErrInvalid means that a block is damaged.
	ErrInvalid = errors.New("invalid block of series")
)

func invalid(why string) error { return fmt.Errorf("%w: %s", ErrInvalid, why) }

// A Block reads an encoded block, which it does not trust. It verifies each part that it reads. Errors other
// than those of its input wrap [ErrFormat] or [ErrInvalid].
type Block struct {
	in      io.ReaderAt
	size    int64
	records []Record
	index   int64 // the offset of the index
}

// Open reads the head of a block of that size, in bytes.
func Open(in io.ReaderAt, size int64) (*Block, error) {
	b := &Block{in: in, size: size}
	first, err := b.read(0, 1)
	if err != nil {
		return nil, err
	}
	if first[0] != format {
		return nil, fmt.Errorf("%w: %d, and this program reads %d", ErrFormat, first[0], format)
	}
	head, end, err := b.part(1, maxHead)
	if err != nil {
		return nil, err
	}
	b.index = end
	if json.Unmarshal(head, &b.records) != nil || len(b.records) > maxSources {
		return nil, invalid("the head is not a short list of records")
	}
	for i := range b.records {
		r := &b.records[i]
		if !r.normalize() || slices.ContainsFunc(b.records[:i], func(o Record) bool { return o.Source == r.Source }) {
			return nil, invalid("a record is incomplete or repeated")
		}
	}
	return b, nil
}

// Records returns the records, which the caller may modify.
func (b *Block) Records() []Record { return b.records }

func (b *Block) read(at, length int64) ([]byte, error) {
	if at+length > b.size {
		return nil, invalid("it is cut short")
	}
	buf := make([]byte, length)
	switch n, err := b.in.ReadAt(buf, at); {
	case n == len(buf):
		return buf, nil
	case errors.Is(err, io.EOF):
		return nil, invalid("it is cut short")
	default:
		return nil, err
	}
}

// part returns the contents of the part at an offset, and the offset of its end.
func (b *Block) part(at int64, limit int) (contents []byte, end int64, err error) {
	header, err := b.read(at, partHeaderSize)
	if err != nil {
		return nil, 0, err
	}
	length := int64(binary.BigEndian.Uint32(header))
	compressed, err := b.read(at+partHeaderSize, length)
	if err != nil {
		return nil, 0, err
	}
	if crc32.Checksum(compressed, castagnoli) != binary.BigEndian.Uint32(header[4:]) {
		return nil, 0, invalid("a checksum is wrong")
	}
	if n, err := snappy.DecodedLen(compressed); err != nil || n > limit {
		return nil, 0, invalid("a part is too large")
	}
	if contents, err = snappy.Decode(nil, compressed); err != nil {
		return nil, 0, invalid("a part cannot be decompressed")
	}
	return contents, at + partHeaderSize + length, nil
}

// A decoder reads a part. After a failure, it is empty and returns zero values.
type decoder struct {
	rest    []byte
	symbols []string
	failed  bool
}

func (d *decoder) fail() { d.rest, d.failed = nil, true }

// number reads a number up to limit.
func (d *decoder) number(limit int) int {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || limit < 0 || n > uint64(limit) {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return int(n)
}

func (d *decoder) bytes() []byte {
	n := d.number(len(d.rest))
	if n > len(d.rest) {
		d.fail()
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) symbol() string {
	if n := d.number(len(d.symbols) - 1); !d.failed {
		return d.symbols[n]
	}
	return ""
}

func (d *decoder) readSymbols() {
	d.symbols = make([]string, d.number(min(maxSymbols, len(d.rest))))
	for i := range d.symbols {
		d.symbols[i] = string(d.bytes())
	}
}

// series reads the labels and the chunk of a series of a metric. It overwrites buffer.
func (d *decoder) series(metric string, buffer labelList) (labelList, Chunk) {
	all := buffer[:0]
	size, previous := 0, ""
	for range d.number(MaxLabelBytes) {
		l := labels.Label{Name: d.symbol(), Value: d.symbol()}
		size += len(l.Name) + len(l.Value)
		if size > MaxLabelBytes || l.Name <= previous {
			d.fail()
			break
		}
		all = append(all, l)
		previous = l.Name
	}
	if all.get(metricLabel) != metric {
		d.fail()
	}
	return all, d.bytes()
}

// A labelList holds labels that need not be copied to be matched.
type labelList []labels.Label

func (all labelList) get(name string) string {
	if i := slices.IndexFunc(all, func(l labels.Label) bool { return l.Name == name }); i >= 0 {
		return all[i].Value
	}
	return ""
}
