package ring

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Table holds the chunks of one block, sorted by name. Each part has its own checksum, so a
// query reads only the index and the chunks that it selects.
//
//	table = uint32(length of index) uint32(CRC-32C of index) index chunk…
//	index = uvarint(resolution in s), then for each chunk:
//	        uvarint(len) name uvarint(length of chunk) uint32(CRC-32C of chunk)
//	name  = <namespace>\0<pod>\0<UID>, as in the ring's keys
//
// A uint32 is big-endian.
type Table struct {
	Data io.ReaderAt
	Size int64 // in bytes
}

const (
	// tableHead is the length of the two numbers before the index, in bytes.
	tableHead = 8
	// readAhead is the number of bytes read at a time if a query selects that many.
	readAhead = 64 << 10
	// maxGroups limits the chunks of a copied block, and with them the memory for reading it. A
	// full node would have to replace all of its pods in every slot, twice.
	maxGroups = 1 << 14
)

// ErrDamaged is wrapped by errors about tables and records that no ring has written.
var ErrDamaged = errors.New("damaged")

// encodeTable sorts the chunks and returns their table.
func encodeTable(resolution time.Duration, chunks []entry) []byte {
	slices.SortStableFunc(chunks, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
	b, size := binary.AppendUvarint(make([]byte, tableHead), uint64(resolution/time.Second)), 0
	for _, e := range chunks {
		name := e.key[len(chunkPrefix(0)):]
		b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
		b = binary.AppendUvarint(b, uint64(len(e.value)))
		b = binary.BigEndian.AppendUint32(b, crc32.Checksum(e.value, castagnoli))
		size += len(e.value)
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-tableHead))
	binary.BigEndian.PutUint32(b[4:], crc32.Checksum(b[tableHead:], castagnoli))
	b = slices.Grow(b, size)
	for _, e := range chunks {
		b = append(b, e.value...)
	}
	return b
}

// A tableBuffer holds the memory for reading tables, one after the other.
type tableBuffer struct {
	index, window, key []byte
	selected           []indexEntry
	resolution         int64 // of the last table, in seconds
}

// An indexEntry locates a chunk in a table.
type indexEntry struct {
	name     []byte
	from, to int64
	sum      uint32
}

// read reads the bytes [from, to) into b, or into a larger slice.
func (t *Table) read(b []byte, from, to int64) ([]byte, error) {
	if to > t.Size {
		return b, fmt.Errorf("%w: the table is cut short", ErrDamaged)
	}
	b = slices.Grow(b[:0], int(to-from))[:to-from]
	n, err := t.Data.ReadAt(b, from)
	switch {
	case n == len(b):
		return b, nil
	case err == nil || errors.Is(err, io.EOF):
		return b, fmt.Errorf("%w: the table is cut short", ErrDamaged)
	}
	return b, err
}

// selectChunks sets buf.selected to the chunks whose names have the prefix.
func (t *Table) selectChunks(buf *tableBuffer, prefix []byte) (err error) {
	if buf.index, err = t.read(buf.index, 0, tableHead); err != nil {
		return err
	}
	at, sum := tableHead+int64(binary.BigEndian.Uint32(buf.index)), binary.BigEndian.Uint32(buf.index[4:])
	if buf.index, err = t.read(buf.index, tableHead, at); err != nil {
		return err
	}
	if crc32.Checksum(buf.index, castagnoli) != sum {
		return fmt.Errorf("%w: the checksum of the index is wrong", ErrDamaged)
	}
	r := reader{b: buf.index}
	buf.selected, buf.resolution = buf.selected[:0], int64(r.uvarint(model.BlockSeconds))
	for n := 0; len(r.b) > 0; n++ {
		name, size, sum := r.bytes(r.uvarint(maxKey)), int64(r.uvarint(maxValue)), r.bytes(4)
		if r.failed || len(name) < 2 || n == maxGroups {
			return fmt.Errorf("%w: the index is invalid", ErrDamaged)
		}
		if bytes.HasPrefix(name, prefix) {
			buf.selected = append(buf.selected, indexEntry{name, at, at + size, binary.BigEndian.Uint32(sum)})
		} else if bytes.Compare(name, prefix) > 0 {
			return nil // the names are sorted
		}
		at += size
	}
	if at != t.Size {
		return fmt.Errorf("%w: the table has %d bytes instead of %d", ErrDamaged, t.Size, at)
	}
	return nil
}

// scan calls visit for each chunk whose name has the prefix, until it returns false. The entry is
// valid during the call, and its key has the sequence number 0.
func (t *Table) scan(buf *tableBuffer, prefix []byte, keysOnly bool, visit func(entry) bool) (err error) {
	if err := t.selectChunks(buf, prefix); err != nil {
		return err
	}
	var from, to int64 // the bytes in buf.window
	for _, c := range buf.selected {
		buf.key = append(append(buf.key[:0], chunkPrefix(0)...), c.name...)
		e := entry{key: buf.key}
		if !keysOnly {
			if c.to > to {
				from, to = c.from, max(c.to, min(c.from+readAhead, buf.selected[len(buf.selected)-1].to))
				if buf.window, err = t.read(buf.window, from, to); err != nil {
					return err
				}
			}
			e.value = buf.window[c.from-from : c.to-from]
			if crc32.Checksum(e.value, castagnoli) != c.sum {
				return fmt.Errorf("%w: the checksum of a chunk is wrong", ErrDamaged)
			}
		}
		if !visit(e) {
			break
		}
	}
	return nil
}

// Check reads the whole table. It returns an error unless the chunks are sorted, have the names
// that the index lists, and belong to the block id. Their tuples are checked when they are decoded.
func (t *Table) Check(id BlockID) error {
	start := model.BlockOf(id.From)
	valid := !id.Empty() && id.To <= start+model.BlockSeconds
	var previous []byte
	err := t.scan(&tableBuffer{}, nil, false, func(e entry) bool {
		c, err := chunk.Parse(e.value)
		valid = valid && err == nil && c.Block == start && bytes.Equal(e.key, chunkKey(0, c.Pod)) && bytes.Compare(previous, e.key) <= 0
		previous = append(previous[:0], e.key...)
		return valid
	})
	if err == nil && !valid {
		err = fmt.Errorf("%w: the table does not match the block of %d", ErrDamaged, id.From)
	}
	return err
}

// Namespaces returns the namespaces that have samples in the table, in any order and possibly twice.
func (t *Table) Namespaces() (all []string, err error) {
	err = t.scan(&tableBuffer{}, nil, true, func(e entry) bool {
		namespace, rest, _ := bytes.Cut(e.key[len(chunkPrefix(0)):], []byte{0})
		name, _, _ := bytes.Cut(rest, []byte{0})
		all = appendNamespace(all, model.PodRef{Namespace: string(namespace), Name: string(name)})
		return true
	})
	return all, err
}

// appendNamespace appends the namespace of a regular chunk or an extension chunk, if it has one
// that differs from the last in the list.
func appendNamespace(list []string, ref model.PodRef) []string {
	namespace := ref.Namespace
	if namespace == "" {
		namespace, _ = parseExtensionRef(ref)
	}
	if namespace == "" || len(list) > 0 && list[len(list)-1] == namespace {
		return list
	}
	return append(list, namespace)
}
