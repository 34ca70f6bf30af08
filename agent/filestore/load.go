package filestore

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
)

// load locks and reads the directory, and records the result for [Store.Err].
func (s *Store) load() error {
	found, err := s.readDir()
	s.mu.Lock()
	if err != nil && !errors.Is(err, ErrNoRoom) && errors.Is(s.err, errOpening) {
		s.log.Warn("cannot use a directory of blocks", "dir", s.cfg.Dir, "err", err)
	}
	if err == nil {
		s.copies = found
	} else {
		s.garbage = nil // another process may use the directory before the next attempt
	}
	s.mu.Unlock()
	if err == nil {
		s.measure()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !errors.Is(s.err, errClosed) {
		s.err = err
	}
	return err
}

// readDir locks the directory and returns its copies. After an error, it holds no lock.
func (s *Store) readDir() (found map[string]*nodeCopy, err error) {
	if _, err := s.fs.Stat(s.cfg.Dir); s.cfg.Budget == 0 && errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: the budget is 0", ErrNoRoom)
	}
	if err := s.fs.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create %s: %w", s.cfg.Dir, err)
	}
	if s.lock, err = s.fs.Lock(s.fs.PathJoin(s.cfg.Dir, lockName)); err != nil {
		return nil, fmt.Errorf("lock %s: %w", s.cfg.Dir, err)
	}
	names, err := s.fs.List(s.cfg.Dir)
	found = map[string]*nodeCopy{}
	for i := 0; i < len(names) && err == nil; i++ {
		path := s.fs.PathJoin(s.cfg.Dir, names[i])
		var info fs.FileInfo
		info, err = s.fs.Stat(path)
		switch {
		case err != nil || names[i] == lockName:
		case info.IsDir() && ValidNode(names[i]):
			found[names[i]], err = s.readCopy(names[i])
		default:
			s.discard(path)
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", s.cfg.Dir, err), s.lock.Close())
	}
	return found, nil
}

// readCopy reads the directory of a copy, and discards its damaged files.
func (s *Store) readCopy(node string) (*nodeCopy, error) {
	c := s.newCopy(node)
	c.evictedAt = time.Now()
	names, err := s.fs.List(c.dir)
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	for _, name := range names {
		f := &file{path: s.fs.PathJoin(c.dir, name)}
		var namespaces []string
		switch id, isBlock := parseFileName(name); {
		case name == stateName:
			err = s.readState(c, f.path)
		case isBlock:
			f.ID = id
			namespaces, err = s.inspect(f)
			if err == nil && f.Kind == kindSamples && s.needsRows() {
				err = s.rewriteAsRows(c, f)
			}
		case f.isLog():
			n, _ := strconv.ParseUint(strings.TrimSuffix(name, logSuffix), 10, 32)
			s.serial.Store(max(s.serial.Load(), n))
			namespaces, err = s.inspectLog(f)
		default:
			err = fmt.Errorf("%w: unknown name", ring.ErrDamaged)
		}
		switch {
		case isDamage(err), errors.Is(err, syscall.EIO) && time.Since(s.opened) >= unreadableFor:
			s.log.Warn("a damaged file is deleted", "file", f.path, "err", err)
			s.discard(f.path)
		case err != nil:
			return nil, err
		case name == stateName:
		case c.find(f.ID) != nil: // left by a crash
			s.discard(f.path)
		default:
			s.mu.Lock()
			s.add(c, f, namespaces)
			s.mu.Unlock()
		}
	}
	return c, nil
}

func (s *Store) readState(c *nodeCopy, path string) error {
	in, err := s.fs.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	h, err := readFileHeader(in, ID{Kind: kindState})
	if err != nil {
		return err
	}
	frame, err := h.readFrame(in)
	if err == nil && json.Unmarshal(frame[headerSize:], &c.state) != nil {
		err = fmt.Errorf("%w: invalid JSON", ring.ErrDamaged)
	}
	return err
}

// readFileHeader reads the header of a file, which must have that ID.
func readFileHeader(r io.Reader, id ID) (header, error) {
	h, err := readHeader(r)
	if errors.Is(err, io.EOF) || err == nil && h.ID != id {
		err = fmt.Errorf("%w: the header does not match the file's name", ring.ErrDamaged)
	}
	return h, err
}

// inspect sets the size of a closed block, and returns its namespaces.
func (s *Store) inspect(f *file) (namespaces []string, err error) {
	info, err := s.fs.Stat(f.path)
	if err != nil {
		return nil, err
	}
	f.size = info.Size()
	if !info.Mode().IsRegular() || f.size < headerSize || f.size > headerSize+maxPayload {
		return nil, fmt.Errorf("%w: wrong size or type", ring.ErrDamaged)
	}
	if f.Kind != kindSamples {
		return nil, nil
	}
	in, err := s.fs.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return tableIn(in, f.size).Namespaces()
}

// verify reads all files once, because a power loss can have damaged any of them. Otherwise the
// damage would show only when the copy is needed.
func (s *Store) verify() {
	for _, c := range s.all() {
		for _, id := range s.ids(c) {
			select {
			case <-s.stop:
				return
			case <-s.wake:
				s.tidy()
			default:
			}
			_ = s.sendFile(io.Discard, c, id) // deletes the file if it is damaged
		}
	}
}
