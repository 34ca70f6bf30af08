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
	// Outline is complete after the first call of Select.
	Outline
	in io.ReaderAt
	// raw and contents are buffers for the last part.
	raw, contents []byte
}

// Open reads the head of a block of that size, in bytes.
func Open(in io.ReaderAt, size int64) (*Block, error) {
	b := &Block{in: in, Outline: Outline{size: size}}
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

// read returns bytes that are valid until the next call.
func (b *Block) read(at, length int64) ([]byte, error) {
	if at+length > b.size {
		return nil, invalid("it is cut short")
	}
	buf := slices.Grow(b.raw[:0], int(length))[:length]
	b.raw = buf
	switch n, err := b.in.ReadAt(buf, at); {
	case n == len(buf):
		return buf, nil
	case errors.Is(err, io.EOF):
		return nil, invalid("it is cut short")
	default:
		return nil, err
	}
}

// part returns the contents of the part at an offset, which are valid until the next call, and the offset of its end.
func (b *Block) part(at int64, limit int) (contents []byte, end int64, err error) {
	header, err := b.read(at, partHeaderSize)
	if err != nil {
		return nil, 0, err
	}
	length := int64(binary.BigEndian.Uint32(header))
	sum := binary.BigEndian.Uint32(header[4:])
	compressed, err := b.read(at+partHeaderSize, length)
	if err != nil {
		return nil, 0, err
	}
	if crc32.Checksum(compressed, castagnoli) != sum {
		return nil, 0, invalid("a checksum is wrong")
	}
	if n, err := snappy.DecodedLen(compressed); err != nil || n > limit {
		return nil, 0, invalid("a part is too large")
	}
	if b.contents, err = snappy.Decode(b.contents[:cap(b.contents)], compressed); err != nil {
		return nil, 0, invalid("a part cannot be decompressed")
	}
	return b.contents, at + partHeaderSize + length, nil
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
	text := string(d.rest) // one allocation for all
	for i := range d.symbols {
		length := len(d.bytes())
		end := len(text) - len(d.rest)
		d.symbols[i] = text[end-length : end]
	}
}

// series reads the labels and the chunk of a series. It overwrites buffer.
func (d *decoder) series(buffer []symbolPair) ([]symbolPair, Chunk) {
	pairs := buffer[:0]
	for range d.number(MaxLabelBytes) {
		name := d.number(len(d.symbols) - 1)
		value := d.number(len(d.symbols) - 1)
		pairs = append(pairs, symbolPair{name, value})
	}
	return pairs, d.bytes()
}
