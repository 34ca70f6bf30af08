package ring

import (
	"errors"
	"fmt"
	"slices"
)

// A contents describes the data in a store.
type contents struct {
	blocks  []BlockInfo // in the order of writing
	open    *block      // nil if there is none
	lost    error       // describes lost parts of the open block
	nextSeq uint64      // above those of all blocks and records, including unusable ones
}

// load reads the whole store, so that Pebble verifies every checksum, and returns its contents. The
// error wraps errSchema for a store of another version, and errForeign for another node's store.
// Any other error means that the store is not fully readable.
func (s *store) load() (contents, error) {
	if err := s.checkSchema(); err != nil {
		return contents{}, err
	}
	if err := s.checkNode(); err != nil {
		return contents{}, err
	}
	var l contents
	var heads []recordHead // of the newest block that has records
	chunks := map[uint64]int{}
	var indexes indexer
	it, err := s.db.NewIter(nil)
	if err != nil {
		return l, err
	}
	for it.First(); it.Valid(); it.Next() {
		v, err := it.ValueAndErr()
		if err != nil {
			break // it.Close returns the error
		}
		switch seq, hasSeq := keySeq(it.Key()); it.Key()[0] {
		case keyBlock:
			info, err := decodeBlockInfo(v)
			if err != nil {
				return l, errors.Join(fmt.Errorf("list of blocks: %w", err), it.Close())
			}
			indexes.attach(&info) // The keys of all chunks come first.
			l.blocks = append(l.blocks, info)
			l.nextSeq = max(l.nextSeq, info.Seq+1)
		case keyChunk:
			chunks[seq]++
			if hasSeq {
				indexes.add(seq, entry{it.Key(), v})
			}
		case keyRecord:
			h, err := parseRecord(slices.Clone(v))
			if err != nil {
				l.lost = errors.Join(l.lost, err)
				break
			}
			heads = newestRecords(heads, h)
			l.nextSeq = max(l.nextSeq, h.seq+1)
		}
	}
	if err := it.Close(); err != nil {
		return l, err
	}
	l.replay(heads)
	return l, errors.Join(l.check(chunks), s.checkUnlistedTables(&l, chunks))
}

// check compares the number of chunks found in each block with the number in its BlockInfo.
func (l *contents) check(chunks map[uint64]int) error {
	listed := 0
	for i := range l.blocks {
		b := &l.blocks[i]
		if n := chunks[b.Seq]; n != b.entries() {
			return fmt.Errorf("the block of %d has %d of its %d chunks", b.Start, n, b.entries())
		}
		if b.entries() > 0 {
			listed++
		}
	}
	for seq := range chunks {
		if len(l.blocks) > 0 && seq < l.blocks[0].Seq {
			listed++ // left by an interrupted deletion
		}
	}
	if n := len(chunks) - listed; n > 0 {
		return fmt.Errorf("chunks of %d blocks that are not listed", n)
	}
	return nil
}

func (s *store) checkSchema() error {
	found, err := s.get(keySchema)
	if err != nil {
		return fmt.Errorf("schema version: %w", err)
	}
	if len(found) != 1 || found[0] != schemaVersion {
		return fmt.Errorf("%w: it has %v, this program uses %d; use the program that wrote it, or another --data-dir", errSchema, found, schemaVersion)
	}
	return nil
}

// get returns the value of a one-byte key.
func (s *store) get(key byte) ([]byte, error) {
	v, closer, err := s.db.Get([]byte{key})
	if err != nil {
		return nil, err
	}
	return slices.Clone(v), closer.Close()
}

// newestRecords adds a record to heads, and keeps only the records of the newest block.
func newestRecords(heads []recordHead, h recordHead) []recordHead {
	switch {
	case len(heads) == 0 || h.seq == heads[0].seq:
		return append(heads, h)
	case h.seq > heads[0].seq:
		return append(heads[:0], h)
	}
	return heads
}

// replay rebuilds the open block from its records, unless that block is closed.
func (l *contents) replay(heads []recordHead) {
	if len(heads) == 0 {
		return
	}
	if n := len(l.blocks); n > 0 && l.blocks[n-1].Seq >= heads[0].seq {
		return
	}
	var err error
	l.open, err = replay(heads)
	l.lost = errors.Join(l.lost, err)
	if l.open.last < 0 {
		l.open = nil
	}
}

// replay builds a block from its records, which are in slot order. On an error, it also returns the
// block up to the bad record.
func replay(heads []recordHead) (*block, error) {
	b := newBlock(heads[0].seq, heads[0].start, heads[0].resolution)
	for i, h := range heads {
		if h.prev != b.last || h.start != b.start || h.resolution != b.resolution {
			return b, fmt.Errorf("%w: %d of %d records do not follow", errRecord, len(heads)-i, len(heads))
		}
		if err := b.apply(h); err != nil {
			// The record is half applied, so rebuild the block from the earlier ones.
			if i == 0 {
				return newBlock(h.seq, h.start, h.resolution), err
			}
			good, again := replay(heads[:i:i])
			return good, errors.Join(err, again)
		}
		b.stored = b.extent()
	}
	return b, nil
}
