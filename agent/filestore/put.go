package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Put stores a closed block of the agent's own node, and deletes its earlier versions. Unlike a received
// block, it is synced, because no other agent has it yet. The error wraps [ErrNoRoom] if the block
// does not fit. Once Put has begun to write, it ignores ctx.
func (s *Store) Put(ctx context.Context, id ID, payload []byte) error {
	return s.writeOwn(ctx, id, payload, func(c *nodeCopy, frame []byte) error {
		s.mu.Lock()
		closed := c.hasClosed(id)
		s.mu.Unlock()
		if closed { // Its log was converted. Replacing that file would delete both.
			return nil
		}
		if !s.makeRoom(c, id, diskSpace(int64(len(frame)))) {
			return ErrNoRoom
		}
		s.sweep()
		path, err := s.writeDurably(c, id.fileName(), frame)
		if err != nil {
			return err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if log := s.openLog(c, id); log != nil {
			s.endLog(log)
		}
		s.add(c, &file{ID: id, path: path, size: int64(len(frame))}, nil)
		return nil
	})
}

// writeOwn calls write with the own node's copy and the frame of a payload, and then wakes the followers.
func (s *Store) writeOwn(ctx context.Context, id ID, payload []byte, write func(c *nodeCopy, frame []byte) error) error {
	switch {
	case !id.isBlock() || len(payload) > maxPayload:
		return fmt.Errorf("the block %s of %d bytes is invalid", id.fileName(), len(payload))
	case s.tooNew(id):
		return fmt.Errorf("the block ends more than %v after this node's time", maxAhead)
	}
	err := s.change(ctx, func() error {
		if err := s.Hold(s.cfg.Node, ""); err != nil {
			return err
		}
		c := s.copyOf(s.cfg.Node)
		if c == nil {
			return ErrNotHeld
		}
		return write(c, newFrame(id, payload))
	})
	if parent := s.parent.Load(); parent != nil && err == nil {
		parent.written.Notify()
	}
	return err
}

// writeBlock writes a closed block or a log, and syncs it if it is the agent's own. The caller runs in change.
func (s *Store) writeBlock(c *nodeCopy, name string, contents []byte) (path string, err error) {
	if s.isOwn() {
		return s.writeDurably(c, name, contents)
	}
	return s.writeFile(c, name, contents)
}

// writeDurably is like [Store.writeFile], and syncs the file and its directories.
func (s *Store) writeDurably(c *nodeCopy, name string, contents []byte) (path string, err error) {
	temp, err := s.writeTemp(func(w io.Writer) error {
		_, err := w.Write(contents)
		return err
	})
	if err != nil {
		return "", err
	}
	if err := syncFile(s.fs.OpenReadWrite(temp, vfs.WriteCategoryUnspecified)); err != nil {
		s.discard(temp)
		return "", err
	}
	path, err = s.install(temp, c, name)
	if err != nil {
		return "", err
	}
	dirs := []string{c.dir}
	if len(s.ids(c)) == 0 { // the directories may be new too
		dirs = append(dirs, s.cfg.Dir, s.fs.PathDir(s.cfg.Dir))
	}
	for _, dir := range dirs {
		if err := syncFile(s.fs.OpenDir(dir)); err != nil {
			s.discard(path)
			return "", err
		}
	}
	return path, nil
}

// syncFile syncs and closes a file, unless opening it has failed with err.
func syncFile(f vfs.File, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Blocks lists a node's blocks of one kind, sorted by their start. It never waits for the disk.
func (s *Store) Blocks(node, kind string) []ID {
	return s.BlocksIn(node, kind, period.Period{To: math.MaxInt64})
}

// BlocksIn is like [Store.Blocks] for those that overlap a period.
func (s *Store) BlocksIn(node, kind string, p period.Period) (ids []ID) {
	c := s.copyOf(node)
	if c == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range c.files {
		if f.To > p.From && f.From < p.To && f.Kind == kind {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// Read calls read with the contents of a block, or of a later version of it, unless the block has expired.
// It does not verify them. If read returns an error that wraps [ring.ErrDamaged], the block is deleted.
func (s *Store) Read(node string, id ID, read func(in io.ReaderAt, size int64) error) error {
	c := s.copyOf(node)
	if c == nil {
		return errDeleted
	}
	in, f, err := s.open(c, id)
	if in == nil {
		return err
	}
	defer in.Close()
	if f.isLog() {
		payload, err := s.seal(in, &f)
		s.noteRead(c, f.path, err)
		if err != nil {
			return err
		}
		return read(bytes.NewReader(payload), int64(len(payload)))
	}
	watched := &watchedReader{in: in}
	err = read(io.NewSectionReader(watched, headerSize, f.size-headerSize), f.size-headerSize)
	if watched.failed || isDamage(err) || err == nil && !f.failing.IsZero() {
		s.noteRead(c, f.path, err)
	}
	return err
}

// A watchedReader distinguishes the errors of a file from those of the code that reads it.
type watchedReader struct {
	in     io.ReaderAt
	failed bool
}

func (r *watchedReader) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.in.ReadAt(b, at)
	r.failed = r.failed || n < len(b)
	return n, err
}

// IsGone reports whether an error of [Store.Read] means that the store no longer has the block.
func IsGone(err error) bool { return isDamage(err) || errors.Is(err, errDeleted) }
