package ring

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// schemaVersion is the version of the store. Blocks have formats of their own, which earlier agents tolerate; see [storedInfo].
const schemaVersion = 1

// The first byte of a key is its type; see the package comment. Chunk keys sort first, with the
// newest block last. Each write, of a block's chunks and the keys after them, therefore sorts after
// all older chunks, and compactions leave those alone.
const (
	keyChunk  = 'c'
	keyBlock  = 'd'
	keyRecord = 'h'
	keySchema = 'm'
	keyNode   = 'n'
)

func recordKey(index int) []byte {
	return binary.BigEndian.AppendUint16([]byte{keyRecord}, uint16(index))
}

func blockKey(seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyBlock}, seq)
}

// chunkPrefix is the prefix of all chunks of a block.
func chunkPrefix(seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyChunk}, seq)
}

func chunkKey(seq uint64, pod model.PodRef) []byte {
	k := append(chunkPrefix(seq), pod.Namespace...)
	k = append(append(k, 0), pod.Name...)
	return append(append(k, 0), pod.UID...)
}

// keySeq returns the sequence number in the key of a block or a chunk.
func keySeq(k []byte) (seq uint64, ok bool) {
	if len(k) < 9 || (k[0] != keyBlock && k[0] != keyChunk) {
		return 0, false
	}
	return binary.BigEndian.Uint64(k[1:]), true
}

// A store is the ring's Pebble database. Its writes are not safe for
// concurrent use.
type store struct {
	db       *pebble.DB
	dir      string
	node     string // see Config.Node
	guard    *guard
	readOnly bool
	readers  sync.WaitGroup
	closing  atomic.Bool // readers must stop
	failure  atomic.Pointer[error]
	onFail   func(error)
}

// fail records the first reason to close the store: a failed write, failed background work or
// detected damage. Pebble's goroutines call it, possibly under Pebble's locks, so it must not call
// Pebble.
func (s *store) fail(err error) {
	if s.failure.CompareAndSwap(nil, &err) {
		s.onFail(err)
	}
}

// broken returns the reason to close the store, or nil. A write has succeeded only if broken
// returns nil afterwards. It also checks the guard directly, because the guard freezes before it
// calls fail, and discards other goroutines' writes in between.
func (s *store) broken() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	if err := s.guard.err(); err != nil && !s.readOnly {
		return fmt.Errorf("write: %w", err)
	}
	return nil
}

// A listener receives the store's asynchronous events.
type listener struct {
	log *slog.Logger
	// failed is called with the reason to close the store.
	failed func(error)
	// fatal must not return, because Pebble cannot continue.
	fatal func(error)
}

// openStore opens the store in dir. It creates a missing store only if create is set. If readOnly
// is set, it changes nothing in dir.
func openStore(cfg Config, dir string, readOnly, create bool, l listener) (st *store, err error) {
	s := &store{dir: dir, node: cfg.Node, readOnly: readOnly, onFail: l.failed}
	s.guard = &guard{FS: cfg.FS, onFreeze: func(err error) {
		if !readOnly {
			s.fail(fmt.Errorf("write: %w", err))
		}
	}}
	if readOnly {
		s.guard.freeze(errReadOnly)
	}
	defer recoverPebble(&err)
	o := options(s, l)
	o.ReadOnly, o.ErrorIfNotExists = readOnly, !create
	if cfg.Tune != nil {
		cfg.Tune(o)
	}
	if s.db, err = pebble.Open(dir, o); err != nil {
		return nil, err
	}
	if create {
		err = s.db.Set([]byte{keySchema}, []byte{schemaVersion}, pebble.Sync)
	}
	if err == nil && !readOnly {
		err = s.writeNodeName()
	}
	if err = errors.Join(err, s.broken()); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// recoverPebble, when deferred, turns a panic into an error. Pebble panics on some damaged files.
func recoverPebble(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("panic of Pebble: %v", p)
	}
}

// writeRecord writes a record of the open block and syncs it.
func (s *store) writeRecord(index int, record []byte) error {
	return errors.Join(s.db.Set(recordKey(index), record, pebble.Sync), s.broken())
}

// writeBlock writes a closed block and syncs it.
func (s *store) writeBlock(b *closedBlock) error {
	batch := s.db.NewBatch()
	for _, e := range b.withInfo() {
		if err := batch.Set(e.key, e.value, nil); err != nil {
			return errors.Join(err, batch.Close())
		}
	}
	return errors.Join(batch.Commit(pebble.Sync), batch.Close(), s.broken())
}

// eachBlock calls visit with some closed blocks, apart from those that have expired. If newest is [chunk.Rows], it
// converts them to that format.
func (s *store) eachBlock(blocks []BlockInfo, newest chunk.Format, visit func(*closedBlock) error) error {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return err
	}
	defer it.Close() // It only repeats the read error.
	for _, info := range blocks {
		entries, err := readAll(storedBlock{s, it, info.Seq})
		if err != nil {
			return err
		}
		if len(entries) != info.entries() {
			continue
		}
		b := closedBlock{info, entries}
		if newest == chunk.Rows {
			b.unpack()
		}
		if err := visit(&b); err != nil {
			return err
		}
	}
	return nil
}

// deleteBlocks deletes the blocks before seq. It excises the chunks instead of writing tombstones,
// so most tables are dropped whole and none is rewritten. If it is interrupted, the next call
// completes the work.
func (s *store) deleteBlocks(seq uint64) error {
	if err := s.db.DeleteRange(blockKey(0), blockKey(seq), pebble.Sync); err != nil {
		return err
	}
	if err := s.broken(); err != nil {
		return err
	}
	err := s.db.Excise(context.Background(), pebble.KeyRange{Start: chunkPrefix(0), End: chunkPrefix(seq)})
	return errors.Join(err, s.broken())
}

func (s *store) diskBytes() int64 { return int64(s.db.Metrics().DiskSpaceUsage()) }

// close stops the readers, waits for them and closes the database.
func (s *store) close() error {
	s.closing.Store(true)
	s.readers.Wait()
	return s.db.Close()
}

// abandon prevents all further changes on disk, to simulate a crash.
func (s *store) abandon() { s.guard.freeze(errAbandoned) }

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
	it, err := s.db.NewIter(nil)
	if err != nil {
		return l, err
	}
	for it.First(); it.Valid(); it.Next() {
		v, err := it.ValueAndErr()
		if err != nil {
			break // it.Close returns the error
		}
		switch seq, _ := keySeq(it.Key()); it.Key()[0] {
		case keyBlock:
			info, err := decodeBlockInfo(v)
			if err != nil {
				return l, errors.Join(fmt.Errorf("list of blocks: %w", err), it.Close())
			}
			l.blocks = append(l.blocks, info)
			l.nextSeq = max(l.nextSeq, info.Seq+1)
		case keyChunk:
			chunks[seq]++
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
