package ring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

// maxFailures is the number of unreadable blocks after which readTable gives up on a table. One
// damaged spot affects one or two blocks.
const maxFailures = 8

// readTable calls visit for each key of a table, up to the first unreadable one. If seqs is not
// nil, it visits the chunks of those blocks instead. k and v are valid until visit returns. at is
// Pebble's sequence number.
func readTable(fs vfs.FS, path string, seqs []uint64, visit func(k, v []byte, at uint64)) (err error) {
	defer recoverPebble(&err)
	f, err := fs.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	o := &pebble.Options{}
	o.EnsureDefaults()
	r, err := sstable.NewReader(context.Background(), readable, o.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()

	if seqs == nil {
		for kv := it.First(); kv != nil; kv = it.Next() {
			v, _, err := kv.Value(nil)
			if err != nil {
				return err
			}
			visit(kv.K.UserKey, v, uint64(kv.SeqNum()))
		}
		return it.Error()
	}
	// Seek to each block, because the data after the damage is readable. Failures are limited,
	// because at each damaged spot Pebble searches for a flipped bit.
	for i, failed := 0, 0; i < len(seqs) && failed < maxFailures; i++ {
		prefix := chunkPrefix(seqs[i])
		kv := it.SeekGE(prefix, 0)
		for ; kv != nil && bytes.HasPrefix(kv.K.UserKey, prefix); kv = it.Next() {
			v, _, err := kv.Value(nil)
			if err != nil {
				break
			}
			visit(kv.K.UserKey, v, uint64(kv.SeqNum()))
		}
		if it.Error() != nil {
			failed++
		} else if kv == nil {
			break // the table's end
		} else if next, ok := keySeq(kv.K.UserKey); ok && kv.K.UserKey[0] == keyChunk {
			for i+1 < len(seqs) && seqs[i+1] < next {
				i++ // not in this table
			}
		}
	}
	return nil
}

// readLog calls visit for each key set in a write-ahead log, up to the first unreadable record.
func readLog(l wal.LogicalLog, visit func(k, v []byte, at uint64)) (err error) {
	defer recoverPebble(&err)
	r := l.OpenForRead()
	defer func() { err = errors.Join(err, r.Close()) }()
	for {
		rec, _, err := r.NextRecord()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		repr, err := io.ReadAll(rec)
		if err != nil {
			return err
		}
		h, ok := batchrepr.ReadHeader(repr)
		if !ok {
			return errors.New("no batch")
		}
		at := uint64(h.SeqNum)
		for b := batchrepr.Read(repr); ; at++ {
			kind, k, v, ok, err := b.Next()
			if err != nil {
				return err
			}
			if !ok {
				break
			}
			if kind == pebble.InternalKeyKindSet {
				visit(k, v, at)
			}
		}
	}
}

// checkUnlistedTables returns an error if a table that the manifest does not list holds blocks or records
// that the store lacks. The end of the manifest is then lost. Pebble would treat that as a crash
// and delete the table. A real crash can leave unlisted tables too, but all their data also exists
// elsewhere.
func (s *store) checkUnlistedTables(l *contents, chunks map[uint64]int) error {
	levels, err := s.db.SSTables()
	if err != nil {
		return err
	}
	listed := map[uint64]bool{}
	for _, level := range levels {
		for i := range level {
			listed[uint64(level[i].BackingSSTNum)] = true
		}
	}
	names, err := s.guard.List(s.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		digits, isTable := strings.CutSuffix(name, ".sst")
		if n, err := strconv.ParseUint(digits, 10, 64); !isTable || err != nil || listed[n] {
			continue
		}
		unknown := 0
		err := readTable(s.guard.FS, s.guard.PathJoin(s.dir, name), nil, func(k, v []byte, _ uint64) {
			seq, ok := keySeq(k)
			switch h, err := parseRecord(v); {
			case ok && k[0] == keyChunk:
				ok = chunks[seq] > 0 || seq < l.nextSeq && (len(l.blocks) == 0 || seq < l.blocks[0].Seq)
			case k[0] == keyRecord && err == nil:
				ok = h.seq < l.nextSeq && (l.open == nil || h.seq != l.open.seq || h.prev < l.open.last)
			default:
				ok = true
			}
			if !ok {
				unknown++
			}
		})
		if err == nil && unknown > 0 { // an unfinished table is unreadable
			return fmt.Errorf("the manifest does not list %s, which has %d keys that are nowhere else", name, unknown)
		}
	}
	return nil
}
