package filestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	lockName   = ".lock"
	tempPrefix = ".tmp-"
	stateName  = "state"

	// tidyEvery is the interval between checks of the free space and of expiry.
	tidyEvery = time.Minute
	// retryEvery is the interval between attempts to use the directory. During an update, the
	// previous agent may still have locked it.
	retryEvery = 5 * time.Second
)

// run is the store's goroutine.
func (s *Store) run() {
	defer close(s.stopped)
	err := s.load()
	close(s.ready)
	for ; err != nil; err = s.load() {
		var retry <-chan time.Time
		if !errors.Is(err, ErrNoRoom) {
			retry = time.After(retryEvery)
		}
		select {
		case <-retry:
		case <-s.stop:
			return
		}
	}
	defer s.lock.Close()
	s.tidy()
	s.verify()
	tick := time.NewTicker(tidyEvery)
	defer tick.Stop()
	for {
		due := tick.C
		if s.isIdle() {
			due = nil
		}
		select {
		case <-s.wake:
		case <-due:
		case <-s.stop:
			s.endLogs() // Agents of 52dc209 read only closed blocks.
			s.tidy()
			return
		}
		s.tidy()
	}
}

// isIdle reports whether this is a store of the agent's own blocks that has nothing to expire or delete.
func (s *Store) isIdle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isOwn() && len(s.copies) == 0 && len(s.garbage) == 0
}

// change calls f while no other goroutine changes the copies' directories. It first deletes the
// garbage, because f may reuse one of its paths.
func (s *Store) change(ctx context.Context, f func() error) error {
	select {
	case s.disk <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-s.disk }()
	s.sweep()
	return f()
}

// sweep deletes the garbage. The caller runs in change.
func (s *Store) sweep() {
	s.mu.Lock()
	garbage := s.garbage
	s.garbage = nil
	s.mu.Unlock()
	garbage = slices.DeleteFunc(garbage, func(path string) bool { return s.fs.RemoveAll(path) == nil })
	s.mu.Lock()
	s.garbage = append(garbage, s.garbage...) // the next sweep retries
	s.mu.Unlock()
}

// tidy brings the directory up to date with the list in memory. The next call retries what fails.
func (s *Store) tidy() {
	_ = s.change(context.Background(), func() error {
		s.mu.Lock()
		s.expire()
		s.mu.Unlock()
		s.sweep()
		s.enforceLimit()
		s.sweep()
		for _, c := range s.all() {
			if err := errors.Join(s.save(c), s.closeLogs(c)); err != nil {
				s.log.Debug("update the files of a copy", "node", c.node, "err", err)
			}
		}
		s.sweep()
		return nil
	})
}

// all returns the copies.
func (s *Store) all() (all []*nodeCopy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.copies {
		all = append(all, c)
	}
	return all
}

// save writes the state of a copy if it has changed. The caller runs in change.
func (s *Store) save(c *nodeCopy) error {
	s.mu.Lock()
	st, unsaved := c.state, c.unsaved && !c.dropped
	c.unsaved = false
	s.mu.Unlock()
	if !unsaved {
		return nil
	}
	text, _ := json.Marshal(st) // cannot fail for strings and numbers
	_, err := s.writeFile(c, stateName, newFrame(ID{Kind: kindState}, text))
	if err != nil {
		s.mu.Lock()
		c.unsaved = true
		s.mu.Unlock()
	}
	return err
}

// writeTemp creates a temporary file, whose contents write provides, and returns its path.
func (s *Store) writeTemp(write func(io.Writer) error) (path string, err error) {
	if err := s.fs.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return "", err
	}
	path = s.fs.PathJoin(s.cfg.Dir, fmt.Sprint(tempPrefix, s.serial.Add(1)))
	f, err := s.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return "", err
	}
	if err := errors.Join(write(unshared{f}), f.Close()); err != nil {
		s.discard(path)
		return "", err
	}
	return path, nil
}

// An unshared writer passes on a copy of its input, because a [vfs.File] may modify the input.
type unshared struct{ w io.Writer }

func (u unshared) Write(b []byte) (int, error) { return u.w.Write(slices.Clone(b)) }

// discard deletes a file that is not listed, in the next sweep.
func (s *Store) discard(path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.garbage = append(s.garbage, path)
}

// install moves a temporary file into a copy's directory, or discards it. The caller runs in change.
func (s *Store) install(temp string, c *nodeCopy, name string) (path string, err error) {
	path = s.fs.PathJoin(c.dir, name)
	s.mu.Lock()
	switch {
	case c.dropped:
		err = ErrNotHeld
	case slices.Contains(s.garbage, path) || slices.Contains(s.garbage, c.dir):
		err = fmt.Errorf("an earlier version of %s is not deleted yet", path)
	}
	s.mu.Unlock()
	if err == nil {
		err = s.fs.MkdirAll(c.dir, 0o700)
	}
	if err == nil {
		err = s.fs.Rename(temp, path)
	}
	if err != nil {
		s.discard(temp)
	}
	return path, err
}

// writeFile creates or replaces a file of a copy. The caller runs in change.
func (s *Store) writeFile(c *nodeCopy, name string, contents []byte) (path string, err error) {
	temp, err := s.writeTemp(func(w io.Writer) error {
		_, err := w.Write(contents)
		return err
	})
	if err != nil {
		return "", err
	}
	return s.install(temp, c, name)
}
