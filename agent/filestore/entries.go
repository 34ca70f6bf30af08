package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
)

var (
	// ErrNoLog means that the log of a block is closed, full, damaged or evicted.
	ErrNoLog = errors.New("the log of the open block cannot be extended")

	errEntries = fmt.Errorf("%w: the entries of a log do not form one block", ring.ErrDamaged)
)

// A Sealer returns the closed block for the entries of a log. It must not trust them, and must be safe for
// concurrent use.
type Sealer func(id ID, entries [][]byte) ([]byte, error)

// Begin begins the log of an open block of the agent's own node, and closes the previous one. It replaces
// an earlier version of the block. Syncing and errors are as in [Store.Put].
func (s *Store) Begin(ctx context.Context, id ID, entry []byte) error {
	return s.writeOwn(ctx, id, entry, func(c *nodeCopy, frame []byte) error {
		s.endLogs()
		_, err := s.beginLog(c, id, frame)
		return err
	})
}

// Append is like [Store.Begin] for a further entry. id must end later than with the previous one, because
// holders identify a version of a block by its end. The entry is synced only with [Config.SyncWrites].
// The error may wrap [ErrNoLog].
func (s *Store) Append(ctx context.Context, id ID, entry []byte) error {
	return s.writeOwn(ctx, id, entry, func(c *nodeCopy, frame []byte) error {
		s.mu.Lock()
		log := s.openLog(c, id)
		s.mu.Unlock()
		return s.extendLog(c, log, id, frame)
	})
}

// Sync syncs the log of an open block. A log that has ended is synced when it is closed.
func (s *Store) Sync(ctx context.Context, id ID) error {
	return s.change(ctx, func() error {
		c := s.copyOf(s.cfg.Node)
		if c == nil {
			return ErrNotHeld
		}
		s.mu.Lock()
		log := s.openLog(c, id)
		s.mu.Unlock()
		if log == nil {
			return nil
		}
		return syncFile(s.fs.OpenReadWrite(log.path, vfs.WriteCategoryUnspecified))
	})
}

// Entries returns the entries of a block, or of a later version of it. A closed block is one entry. It returns
// nil without an error if the block is gone or damaged.
func (s *Store) Entries(node string, id ID) ([][]byte, error) {
	c := s.copyOf(node)
	if c == nil {
		return nil, nil
	}
	in, f, err := s.open(c, id)
	var frames []logFrame
	if in != nil {
		defer in.Close()
		frames, err = readLog(in, f.size)
		if err == nil && frames[len(frames)-1].ID != f.ID {
			err = errEntries
		}
		s.noteRead(c, f.path, err)
	}
	switch {
	case IsGone(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return payloads(frames), nil
}

// areEntries reports whether frames are successive entries of one block that the store can seal.
func (s *Store) areEntries(frames []logFrame) bool {
	for i, f := range frames {
		if !f.isBlock() || s.cfg.Sealers[f.Kind] == nil || i > 0 && !f.covers(frames[i-1].ID) {
			return false
		}
	}
	return len(frames) > 0
}

// openLog returns the log of a block if it is still being extended, or nil. The caller holds s.mu.
func (s *Store) openLog(c *nodeCopy, id ID) *file {
	for _, f := range c.startingAt(id.From) {
		if f.receiving && f.Kind == id.Kind && f.Seq == id.Seq {
			return f
		}
	}
	return nil
}

// endLog passes a log to the store's goroutine, which closes it. The caller holds s.mu.
func (s *Store) endLog(log *file) {
	log.receiving = false
	s.wakeUp()
}

// endLogs ends all logs.
func (s *Store) endLogs() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.copies {
		for _, f := range c.files {
			if f.receiving {
				s.endLog(f)
			}
		}
	}
}

// nameEntries returns the name for a log with some valid frames. It is that of the first entry, so a log has the same
// name on all agents. The log of an earlier transfer may still have that name.
func (s *Store) nameEntries(c *nodeCopy, frames []byte) string {
	first, _ := readHeader(bytes.NewReader(frames))
	name := first.fileName() + logSuffix
	path := s.fs.PathJoin(c.dir, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.garbage, path) || slices.ContainsFunc(c.files, func(f *file) bool { return f.path == path }) {
		return s.newLogName()
	}
	return name
}

// beginLog creates a log, which replaces the earlier versions of its block. The caller runs in change.
func (s *Store) beginLog(c *nodeCopy, id ID, frames []byte) (*file, error) {
	log := &file{ID: id, size: int64(len(frames)), receiving: true}
	if !s.makeRoom(c, id, diskSpace(log.size)) {
		return nil, ErrNoRoom
	}
	s.sweep()
	var err error
	log.path, err = s.writeBlock(c, s.nameEntries(c, frames), frames)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(c, log, nil)
	return log, nil
}

// extendLog appends frames to a log, which may be nil. The block then has that ID. The caller runs in change.
func (s *Store) extendLog(c *nodeCopy, log *file, id ID, frames []byte) error {
	isOpen := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return log != nil && log.receiving
	}
	if !isOpen() || !id.covers(log.ID) {
		return ErrNoLog
	}
	size := log.size + int64(len(frames))
	if size > maxPayload {
		return fmt.Errorf("%w: it is larger than %d MiB", ErrNoLog, maxPayload>>20)
	}
	need := diskSpace(size) - diskSpace(log.size)
	if need > 0 && !s.makeRoom(c, id, need) {
		return ErrNoRoom
	}
	if !isOpen() { // It was evicted to make room.
		return ErrNoLog
	}
	s.sweep()
	// Writing would create a file that was deleted from outside, with a hole in place of its entries.
	info, err := s.fs.Stat(log.path)
	if err == nil && info.Size() < log.size {
		err = errCutShort
	}
	if isDamage(err) {
		s.noteRead(c, log.path, err)
		return ErrNoLog
	}
	if err := s.appendLog(log.path, log.size, frames, s.cfg.SyncWrites); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(c.files, log) {
		s.garbage = append(s.garbage, log.path)
		return ErrNoLog
	}
	log.ID, log.size = id, size
	c.bytes += need
	s.grown(c, log, nil)
	return nil
}
