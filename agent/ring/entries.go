package ring

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// An entry is a key and its value: a chunk, a part of a pack, or the description of a block.
type entry struct{ key, value []byte }

// prefixSize is the length of a result of chunkPrefix.
const prefixSize = 9

// name returns the part of the key that identifies an entry within its block.
func (e entry) name() []byte { return e.key[prefixSize:] }

func sortEntries(all []entry) {
	slices.SortStableFunc(all, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
}

// A nameRange selects the entries whose names have a prefix, and do not precede from.
type nameRange struct {
	prefix, from []byte
	// keysOnly is set if the values are not needed.
	keysOnly bool
}

func (r nameRange) first() []byte {
	if bytes.Compare(r.from, r.prefix) > 0 {
		return r.from
	}
	return r.prefix
}

// An entryReader reads the entries of one block.
type entryReader interface {
	// scan calls visit for the selected entries in order, until it returns false. An entry is valid during the
	// call, which must not use the reader.
	scan(r nameRange, visit func(entry) bool) error
}

// readAll returns copies of all entries of a block.
func readAll(from entryReader) (all entryList, _ error) {
	err := from.scan(nameRange{}, func(e entry) bool {
		all = append(all, entry{slices.Clone(e.key), slices.Clone(e.value)})
		return true
	})
	return all, err
}

// An entryList is the [entryReader] of sorted entries in memory.
type entryList []entry

func (all entryList) scan(r nameRange, visit func(entry) bool) error {
	first, _ := slices.BinarySearchFunc(all, r.first(), func(e entry, name []byte) int { return bytes.Compare(e.name(), name) })
	for _, e := range all[first:] {
		if !bytes.HasPrefix(e.name(), r.prefix) || !visit(e) {
			break
		}
	}
	return nil
}

// A storedBlock is the [entryReader] of a block in the store. It changes the bounds of its iterator. A read error marks the store as broken, so that the
// writer checks it and sets it aside if necessary.
type storedBlock struct {
	store  *store
	it     *pebble.Iterator
	bounds *keyBounds
	seq    uint64
}

// keyBounds has the memory for the bounds of an iterator. The upper bound is exclusive.
type keyBounds struct{ lower, upper []byte }

// set sets the bounds to the keys of some entries in a block.
func (b *keyBounds) set(seq uint64, r nameRange) {
	b.lower = append(appendChunkPrefix(b.lower[:0], seq), r.first()...)
	b.upper = append(appendChunkPrefix(b.upper[:0], seq), r.prefix...)
	for b.upper[len(b.upper)-1] == 0xff { // The first byte of a key is lower.
		b.upper = b.upper[:len(b.upper)-1]
	}
	b.upper[len(b.upper)-1]++
}

func (b storedBlock) scan(r nameRange, visit func(entry) bool) error {
	if !bytes.HasPrefix(r.first(), r.prefix) {
		return nil
	}
	// Before it seeks forward, Pebble tries up to four steps, and loads the blocks of those values. New bounds prevent that.
	b.bounds.set(b.seq, r)
	b.it.SetBounds(b.bounds.lower, b.bounds.upper) // Pebble copies them.
	for b.it.First(); b.it.Valid(); b.it.Next() {
		if b.store.closing.Load() {
			return cmp.Or(b.store.broken(), errClosed)
		}
		value, err := b.it.ValueAndErr()
		if err != nil || !visit(entry{b.it.Key(), value}) {
			break
		}
	}
	err := b.it.Error()
	if err != nil {
		b.store.fail(err)
	}
	return err
}
