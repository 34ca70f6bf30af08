package ring

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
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
func chunkPrefix(seq uint64) []byte { return appendChunkPrefix(nil, seq) }

func appendChunkPrefix(dst []byte, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, keyChunk), seq)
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
	wal      walFS // above the guard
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
	s.wal.FS = s.guard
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

// writeRecord writes a record of the open block. If durable is set, it syncs it.
func (s *store) writeRecord(index int, record []byte, durable bool) error {
	s.wal.skipSyncs.Store(!durable)
	defer s.wal.skipSyncs.Store(false)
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
		entries, err := readAll(storedBlock{store: s, it: it, bounds: new(keyBounds), seq: info.Seq})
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
