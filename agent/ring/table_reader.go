package ring

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A tableReader is the [entryReader] of a [Table]. Its keys have the sequence number 0. It reuses its memory for the next table.
type tableReader struct {
	table      *Table
	packed     bool
	resolution int64 // in seconds
	entries    []indexEntry

	index, window, key []byte
}

// An indexEntry locates a value in a table.
type indexEntry struct {
	name     []byte
	from, to int64
	sum      uint32
}

// open reads the index of a table.
func (r *tableReader) open(t *Table) (err error) {
	r.table = t
	if r.index, err = t.read(r.index, 0, tableHead); err != nil {
		return err
	}
	head := binary.BigEndian.Uint32(r.index)
	sum := binary.BigEndian.Uint32(r.index[4:])
	r.packed = head&packedTable != 0
	if r.index, err = t.read(r.index, tableHead, tableHead+int64(head&^packedTable)); err != nil {
		return err
	}
	if crc32.Checksum(r.index, castagnoli) != sum {
		return fmt.Errorf("%w: the checksum of the index is wrong", ErrDamaged)
	}
	return r.parseIndex()
}

func (r *tableReader) parseIndex() error {
	in := reader{b: r.index}
	r.resolution = int64(in.uvarint(model.BlockSeconds))
	r.entries = r.entries[:0]
	at := tableHead + int64(len(r.index))
	previous := []byte{0}
	for len(in.b) > 0 {
		name := in.bytes(in.uvarint(maxKey))
		size := int64(in.uvarint(maxValue))
		sum := in.bytes(4)
		if in.failed || len(name) < 2 || len(r.entries) == maxGroups || bytes.Compare(previous, name) > 0 {
			return fmt.Errorf("%w: the index is invalid", ErrDamaged)
		}
		r.entries = append(r.entries, indexEntry{name, at, at + size, binary.BigEndian.Uint32(sum)})
		at += size
		previous = name
	}
	if r.packed != (previous[0] == packLead) { // No checksum covers the flag.
		return fmt.Errorf("%w: the table is marked with the wrong format", ErrDamaged)
	}
	if at != r.table.Size {
		return fmt.Errorf("%w: the table has %d bytes instead of %d", ErrDamaged, r.table.Size, at)
	}
	return nil
}

func (r *tableReader) find(names nameRange) []indexEntry {
	first, _ := slices.BinarySearchFunc(r.entries, names.first(), func(e indexEntry, name []byte) int { return bytes.Compare(e.name, name) })
	end := first
	for end < len(r.entries) && bytes.HasPrefix(r.entries[end].name, names.prefix) {
		end++
	}
	return r.entries[first:end]
}

func (r *tableReader) scan(names nameRange, visit func(entry) bool) (err error) {
	selected := r.find(names)
	var from, to int64 // the bytes in r.window
	for _, c := range selected {
		r.key = append(append(r.key[:0], chunkPrefix(0)...), c.name...)
		e := entry{key: r.key}
		if !names.keysOnly {
			if c.to > to {
				from = c.from
				to = max(c.to, min(c.from+readAhead, selected[len(selected)-1].to))
				if r.window, err = r.table.read(r.window, from, to); err != nil {
					return err
				}
			}
			e.value = r.window[c.from-from : c.to-from]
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
