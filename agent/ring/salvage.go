package ring

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// A salvage copies the readable data of a damaged store into another store. It reads the files
// directly, without opening the database. That works because chunk and block keys are written only
// once. For records, the highest Pebble sequence number wins. Deleted data that is still in a file
// reappears, and expires again.
type salvage struct {
	fs     vfs.FS
	dir    string
	into   *store
	batch  *pebble.Batch
	infos  map[uint64]BlockInfo // from the block keys
	found  map[uint64]*remains
	heads  map[int]versioned // records by slot index
	node   string            // the store's node name; "" if none was found
	lost   []string          // files that could not be read in full
	decode chunk.Decoder
}

// A versioned is a value with its Pebble sequence number.
type versioned struct {
	at    uint64
	value []byte
}

// salvageBatch is the size of a write batch, in bytes.
const salvageBatch = 256 << 10

func newSalvage(fs vfs.FS, dir string, into *store) *salvage {
	return &salvage{
		fs: fs, dir: dir, into: into, batch: into.db.NewBatch(),
		infos: map[uint64]BlockInfo{}, found: map[uint64]*remains{}, heads: map[int]versioned{},
	}
}

// salvageStore copies the readable data in dir, and returns the files that it could not read in
// full. If the error wraps errForeign, the history belongs to another node and must not be used.
func salvageStore(fs vfs.FS, dir string, into *store) (unread []string, err error) {
	s := newSalvage(fs, dir, into)
	names, err := fs.List(dir)
	if err != nil {
		return nil, errors.Join(err, s.batch.Close())
	}
	slices.Sort(names)
	var again []string // tables with an unreadable part
	for _, name := range names {
		if strings.HasSuffix(name, ".sst") && readTable(fs, fs.PathJoin(dir, name), nil, s.add) != nil {
			again = append(again, name)
		}
	}
	s.logs()
	for _, name := range again {
		s.lost = append(s.lost, name)
		s.afterDamage(name)
	}
	if err = foreign(s.node, into.node); err == nil {
		err = s.finish()
	}
	return s.lost, errors.Join(err, s.batch.Close())
}

// afterDamage reads the data that follows the unreadable part of a table. It seeks to every block
// from the lowest to the highest known sequence number.
func (s *salvage) afterDamage(name string) {
	low, high := uint64(math.MaxUint64), uint64(0)
	for seq := range s.infos {
		low, high = min(low, seq), max(high, seq)
	}
	for seq := range s.found {
		low, high = min(low, seq), max(high, seq)
	}
	if low > high || high-low > 1<<16 {
		return
	}
	seqs := make([]uint64, 0, high-low+1)
	for seq := low; seq <= high; seq++ {
		seqs = append(seqs, seq)
	}
	_ = readTable(s.fs, s.fs.PathJoin(s.dir, name), seqs, s.add) // the table is already listed as lost
}

// logs reads each write-ahead log up to its first unreadable record.
func (s *salvage) logs() {
	all, err := wal.Scan(wal.Dir{FS: s.fs, Dirname: s.dir})
	if err != nil {
		s.lost = append(s.lost, "logs")
		return
	}
	for i, l := range all {
		err := readLog(l, s.add)
		if i == len(all)-1 && errors.Is(err, record.ErrUnexpectedEOF) {
			err = nil // normal after a crash
		}
		if err != nil {
			s.lost = append(s.lost, fmt.Sprintf("%06d.log", uint64(l.Num)))
		}
	}
}

// add adds one key and its value. It skips invalid entries.
func (s *salvage) add(k, v []byte, at uint64) {
	seq, ok := keySeq(k)
	switch {
	case len(k) == 3 && k[0] == keyRecord:
		i := int(k[1])<<8 | int(k[2])
		if old, ok := s.heads[i]; !ok || at >= old.at {
			s.heads[i] = versioned{at, slices.Clone(v)}
		}
	case len(k) == 1 && k[0] == keyNode:
		s.node = string(v)
	case !ok:
	case k[0] == keyBlock:
		if info, err := decodeBlockInfo(v); err == nil && info.Seq == seq {
			s.infos[seq] = info
		}
	case k[0] == keyChunk:
		s.addEntry(seq, k, v)
	}
}

// addEntry copies an entry of a block if it is valid.
func (s *salvage) addEntry(seq uint64, k, v []byte) {
	b := s.found[seq]
	if b == nil {
		b = newRemains(seq)
	}
	if !b.add(entry{k, v}, &s.decode) {
		return
	}
	s.found[seq] = b
	_ = s.batch.Set(k, v, nil) // fails only at 4 GiB
	if s.batch.Len() > salvageBatch {
		s.commit(pebble.NoSync)
	}
}

// commit writes the batch. The store's guard detects failures.
func (s *salvage) commit(o *pebble.WriteOptions) {
	_ = s.batch.Commit(o)
	_ = s.batch.Close()
	s.batch = s.into.db.NewBatch()
}

// finish lists the blocks and copies the records of the open one.
func (s *salvage) finish() error {
	for seq := range s.infos {
		if s.found[seq] == nil { // the whole block is lost, which must be reported
			s.found[seq] = newRemains(seq)
		}
	}
	for seq, b := range s.found {
		var err error
		if info, known := b.describe(s.infos[seq]); known {
			err = s.batch.Set(blockKey(seq), info.encode(), nil)
		} else {
			err = s.batch.DeleteRange(chunkPrefix(seq), chunkPrefix(seq+1), nil)
		}
		if err != nil {
			return err
		}
	}
	for i, v := range s.heads {
		if err := s.batch.Set(recordKey(i), v.value, nil); err != nil {
			return err
		}
	}
	s.commit(pebble.Sync)
	return errors.Join(s.into.db.Flush(), s.into.broken())
}
