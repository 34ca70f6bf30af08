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

// A Table holds the entries of one block, sorted by name. Each part has its own checksum, so a
// query reads only the index and the entries that it selects.
//
//	table = uint32(packed << 31 | length of index) uint32(CRC-32C of index) index value…
//	index = uvarint(resolution in s), then for each entry:
//	        uvarint(len) name uvarint(length of value) uint32(CRC-32C of value)
//
// A uint32 is big-endian, and the names are those in the ring's keys. packed marks a block of format 2. Agents up to
// ddd9cfb take such a table for cut short, and fetch the block again.
type Table struct {
	Data io.ReaderAt
	Size int64 // in bytes
}

const (
	// tableHead is the length of the two numbers before the index, in bytes.
	tableHead   = 8
	packedTable = 1 << 31
	// readAhead is the number of bytes read at a time if a query selects that many.
	readAhead = 64 << 10
	// maxGroups limits the chunks of a copied block, and with them the memory for reading it. A
	// full node would have to replace all of its pods in every slot, twice.
	maxGroups = 1 << 14
)

// ErrDamaged is wrapped by errors about tables and records that no ring has written.
var ErrDamaged = errors.New("damaged")

// encodeTable sorts the chunks and returns their table.
func encodeTable(resolution time.Duration, chunks entryList) []byte {
	sortEntries(chunks)
	b, size := binary.AppendUvarint(make([]byte, tableHead), uint64(resolution/time.Second)), 0
	for _, e := range chunks {
		name := e.name()
		b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
		b = binary.AppendUvarint(b, uint64(len(e.value)))
		b = binary.BigEndian.AppendUint32(b, crc32.Checksum(e.value, castagnoli))
		size += len(e.value)
	}
	head := uint32(len(b) - tableHead)
	if chunks.isPacked() {
		head |= packedTable
	}
	binary.BigEndian.PutUint32(b, head)
	binary.BigEndian.PutUint32(b[4:], crc32.Checksum(b[tableHead:], castagnoli))
	b = slices.Grow(b, size)
	for _, e := range chunks {
		b = append(b, e.value...)
	}
	return b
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

// Check reads the whole table. It returns an error unless the chunks are sorted, have the names
// that the index lists, and belong to the block id. Their samples are checked when they are decoded.
func (t *Table) Check(id BlockID) error {
	var r tableReader
	if err := r.open(t); err != nil {
		return err
	}
	start := model.BlockOf(id.From)
	valid := !id.Empty() && id.To <= start+model.BlockSeconds
	var previous []byte
	follows := func(b []byte) bool {
		c, err := chunk.Parse(b)
		key := chunkKey(0, c.Pod)
		valid = valid && err == nil && c.Block == start && bytes.Compare(previous, key) <= 0
		previous = key
		return valid
	}
	err := r.scan(nameRange{}, func(e entry) bool {
		if r.packed && e.isOfPod() {
			_, _, ofPack := parsePackName(e.name())
			valid = valid && ofPack
		} else {
			valid = follows(e.value) && bytes.Equal(e.key, previous) && !e.isOfPack() && !chunk.IsByColumn(e.value)
		}
		return valid
	})
	if err == nil && valid {
		var size packedSize
		err = new(packScan).run(&r, &model.Query{}, chunk.AllColumns, func(b []byte) bool {
			valid = follows(b) && size.add(b)
			return valid
		})
	}
	if err == nil && !valid {
		err = fmt.Errorf("%w: the table does not match the block of %d", ErrDamaged, id.From)
	}
	return err
}

// A packedSize measures the chunks in the packs of a table. Their rows may take no space, so the table's size does not bound
// the memory of a query.
type packedSize struct {
	chunks, rows int
	decoder      chunk.Decoder
}

// add adds a chunk with a valid header, and reports whether the table is still within the limits of format 1.
func (s *packedSize) add(b []byte) bool {
	c, _ := chunk.Parse(b)
	s.chunks++
	s.decoder.Only(0, nil)
	for s.decoder.Reset(c); s.decoder.Next(); {
		s.rows++
	}
	return s.chunks <= maxGroups && s.rows <= maxValue
}

// Namespaces returns the namespaces that have samples in the table, in any order and possibly twice.
func (t *Table) Namespaces() (all []string, _ error) {
	var r tableReader
	if err := r.open(t); err != nil {
		return nil, err
	}
	for _, e := range r.entries {
		if e.name[0] != packLead {
			namespace, rest, _ := bytes.Cut(e.name, []byte{0})
			name, _, _ := bytes.Cut(rest, []byte{0})
			all = appendNamespace(all, model.PodRef{Namespace: string(namespace), Name: string(name)})
		}
	}
	err := new(packScan).run(&r, &model.Query{}, 0, func(b []byte) bool {
		c, _ := chunk.Parse(b) // Its header is valid.
		all = appendNamespace(all, c.Pod)
		return true
	})
	return all, err
}

// Convert returns the encoded table in a format, or nil if it needs no change.
func (t *Table) Convert(to chunk.Format) ([]byte, error) {
	var r tableReader
	if err := r.open(t); err != nil || r.packed == (to == chunk.Columns) {
		return nil, err
	}
	all, err := readAll(&r)
	if err != nil {
		return nil, err
	}
	resolution := time.Duration(r.resolution) * time.Second
	if to == chunk.Columns {
		return encodeTable(resolution, all.packed()), nil
	}
	all, err = all.unpacked()
	if err != nil {
		return nil, err
	}
	return encodeTable(resolution, all), nil
}

// ConvertTable is like [Table.Convert] for a table in memory, which it returns if it needs no change.
func ConvertTable(encoded []byte, to chunk.Format) ([]byte, error) {
	t := Table{Data: bytes.NewReader(encoded), Size: int64(len(encoded))}
	converted, err := t.Convert(to)
	if converted == nil && err == nil {
		return encoded, nil
	}
	return converted, err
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
