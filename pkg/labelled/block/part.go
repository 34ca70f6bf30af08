package block

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/snappy"
)

// A partReader reads and verifies the parts of a block.
type partReader struct {
	in   io.ReaderAt
	size int64
	// raw and contents are buffers for the last part.
	raw, contents []byte
}

// read returns bytes that are valid until the next call.
func (r *partReader) read(at, length int64) ([]byte, error) {
	if at+length > r.size {
		return nil, invalid("it is cut short")
	}
	buf := slices.Grow(r.raw[:0], int(length))[:length]
	r.raw = buf
	switch n, err := r.in.ReadAt(buf, at); {
	case n == len(buf):
		return buf, nil
	case errors.Is(err, io.EOF):
		return nil, invalid("it is cut short")
	default:
		return nil, err
	}
}

// part returns the contents of the part at an offset, which are valid until the next call, and the offset of its end.
func (r *partReader) part(at int64, limit int) (contents []byte, end int64, err error) {
	header, err := r.read(at, partHeaderSize)
	if err != nil {
		return nil, 0, err
	}
	length := int64(binary.BigEndian.Uint32(header))
	end = at + partHeaderSize + length
	contents, err = r.partAt(extent{at, end}, limit)
	return contents, end, err
}

// An extent is the position of a part in a block, in bytes.
type extent struct{ at, end int64 }

// partAt is like part, but needs only one read.
func (r *partReader) partAt(e extent, limit int) ([]byte, error) {
	raw, err := r.read(e.at, e.end-e.at)
	if err != nil {
		return nil, err
	}
	if len(raw) < partHeaderSize || int(binary.BigEndian.Uint32(raw)) != len(raw)-partHeaderSize {
		return nil, invalid("a part has the wrong length")
	}
	sum := binary.BigEndian.Uint32(raw[4:])
	compressed := raw[partHeaderSize:]
	if crc32.Checksum(compressed, castagnoli) != sum {
		return nil, invalid("a checksum is wrong")
	}
	n, err := snappy.DecodedLen(compressed)
	if err != nil || n > limit {
		return nil, invalid("a part is too large")
	}
	r.contents, err = snappy.Decode(slices.Grow(r.contents[:0], n)[:n], compressed)
	if err != nil {
		return nil, invalid("a part cannot be decompressed")
	}
	return r.contents, nil
}
