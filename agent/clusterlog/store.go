// Package clusterlog stores files of the cluster log for aggregators; see [copies.ClusterPath].
//
// The files are in one directory, under the names that aggregators choose. Aggregators sign their contents,
// and so detect damage. They also replace and delete the files. The agent only deletes those that have expired
// or exceed its budget.
//
// During an update, two agents may share the directory. So the store reads it again before it creates a file.
package clusterlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// tempPrefix marks a file that is being created. No valid name has it.
	tempPrefix = "."
	// loadWait limits how long Open waits for the disk.
	loadWait = time.Second
	// expireEvery is the interval between two searches for expired files.
	expireEvery = time.Hour
	// retryEvery is the interval between attempts to read the directory.
	retryEvery = 5 * time.Second
)

// Budget returns the disk space for the files, given the limit of the ring. Both are in bytes.
func Budget(maxDisk int64) int64 { return maxDisk / 4 }

// A Config holds the settings of a [Store]. All but SyncWrites are required.
type Config struct {
	FS vfs.FS
	// Dir is created when the first file is written.
	Dir string
	// Budget is the disk space for all files, in bytes. One may take half of it.
	Budget int64
	// Retention is how long a file is kept after its last write.
	Retention time.Duration
	// SyncWrites syncs each write. Otherwise, only a new file is synced, because it replaces others.
	SyncWrites bool
}

// A Store holds the files. It is safe for concurrent use.
type Store struct {
	cfg Config
	// disk has an element while a goroutine changes the directory.
	disk chan struct{}

	mu    sync.Mutex
	files map[string]file // nil until the directory has been read
}

type file struct {
	size    int64
	written time.Time
}

// Open reads the directory. It returns within a second, even if the disk hangs.
func Open(cfg Config) *Store {
	s := &Store{cfg: cfg, disk: make(chan struct{}, 1)}
	ctx, cancel := context.WithTimeout(context.Background(), loadWait)
	defer cancel()
	s.changeInBackground(ctx, s.load)
	return s
}

// Run reads the directory if Open has not, and deletes expired files until ctx is done. It first waits an hour,
// because the clock may be wrong after a boot.
func (s *Store) Run(ctx context.Context) {
	for s.Files() == nil && sleep.For(ctx, retryEvery) {
		s.changeInBackground(ctx, s.load)
	}
	for sleep.For(ctx, expireEvery) {
		s.changeInBackground(ctx, s.expire)
	}
}

// Files lists the files, the one that was written last first. It returns nil only until the directory has been
// read. It never waits for the disk.
func (s *Store) Files() []copies.ClusterFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files == nil {
		return nil
	}
	names := slices.SortedFunc(maps.Keys(s.files), func(a, b string) int {
		return cmp.Or(s.files[b].written.Compare(s.files[a].written), cmp.Compare(a, b))
	})
	all := make([]copies.ClusterFile, len(names))
	for i, name := range names {
		f := s.files[name]
		all[i] = copies.ClusterFile{Name: name, Bytes: f.size, Idle: int64(time.Since(f.written) / time.Second)}
	}
	return all
}

// MaxFile returns the size limit of one file, in bytes.
func (s *Store) MaxFile() int64 { return min(s.cfg.Budget/2, copies.MaxClusterFileBytes) }

// Read copies a file to w. The error wraps [fs.ErrNotExist] if there is none.
func (s *Store) Read(name string, w io.Writer) error {
	listed, ok := s.lookup(name)
	if !ok {
		return fs.ErrNotExist
	}
	f, err := s.cfg.FS.Open(s.path(name))
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.CopyN(w, f, listed.size)
	return err
}

// Write writes the contents of r at an offset of a file. With the offset 0, the file is created
// or replaced, and is never visible in part. The error may wrap [copies.ErrOffset] or [fs.ErrInvalid].
func (s *Store) Write(ctx context.Context, name string, offset int64, r io.Reader) error {
	if !copies.ValidClusterFile(name) {
		return fmt.Errorf("%w: %.64q is not the name of a file", fs.ErrInvalid, name)
	}
	return s.change(ctx, func() (err error) {
		var size int64
		if offset == 0 {
			size, err = s.create(name, r)
		} else {
			size, err = s.extend(name, offset, r)
		}
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.files[name] = file{size, time.Now()}
		s.mu.Unlock()
		s.evict()
		return nil
	})
}

// Sync syncs all files. It returns when ctx is done, even if the disk hangs. After a failure, the kernel still
// writes them back.
func (s *Store) Sync(ctx context.Context) {
	s.changeInBackground(ctx, func() error {
		for _, listed := range s.Files() {
			f, err := s.cfg.FS.Open(s.path(listed.Name))
			if err == nil { // Another agent may have deleted it.
				_ = errors.Join(f.Sync(), f.Close())
			}
		}
		return nil
	})
}

// Delete deletes a file, if it exists.
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.change(ctx, func() error { return s.remove(name) })
}

func (s *Store) path(name string) string { return s.cfg.FS.PathJoin(s.cfg.Dir, name) }

func (s *Store) lookup(name string) (file, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, ok := s.files[name]
	return f, ok
}

// change calls f while no other goroutine changes the directory.
func (s *Store) change(ctx context.Context, f func() error) error {
	select {
	case s.disk <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-s.disk }()
	return f()
}

// changeInBackground is like change, but returns when ctx is done, even if the disk hangs. The caller retries
// what fails.
func (s *Store) changeInBackground(ctx context.Context, f func() error) {
	done := make(chan error, 1)
	go func() { done <- s.change(ctx, f) }()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// load reads the directory, and deletes temporary files. The caller runs in change, as for the following methods.
func (s *Store) load() error {
	names, err := s.cfg.FS.List(s.cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	files := map[string]file{}
	for _, name := range names {
		if strings.HasPrefix(name, tempPrefix) {
			_ = s.cfg.FS.RemoveAll(s.path(name)) // the next call retries
		}
		if !copies.ValidClusterFile(name) {
			continue
		}
		info, err := s.cfg.FS.Stat(s.path(name))
		if err != nil {
			return err
		}
		f, known := s.lookup(name)
		if !known || f.size != info.Size() {
			f = file{info.Size(), info.ModTime()}
		}
		if f.written.After(time.Now()) { // The clock was set back, and newer files would be evicted first.
			f.written = time.Now()
		}
		files[name] = f
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = files
	return nil
}

// expire deletes the expired files.
func (s *Store) expire() error {
	err := s.load()
	for _, f := range s.Files() {
		if f.Idle > int64(s.cfg.Retention/time.Second) {
			err = errors.Join(err, s.remove(f.Name))
		}
	}
	return err
}

// evict deletes the files that were written longest ago until the others fit. The next call retries what fails.
func (s *Store) evict() {
	var total int64
	for i, f := range s.Files() {
		total += f.Bytes
		if total > s.cfg.Budget || i >= copies.MaxClusterFiles {
			_ = s.remove(f.Name)
		}
	}
}

func (s *Store) remove(name string) error {
	if _, ok := s.lookup(name); !ok {
		return nil
	}
	if err := s.cfg.FS.RemoveAll(s.path(name)); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.files, name)
	return nil
}

func (s *Store) create(name string, r io.Reader) (size int64, _ error) {
	if err := s.load(); err != nil {
		return 0, err
	}
	disk, temp := s.cfg.FS, s.path(tempPrefix+name)
	if err := disk.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return 0, err
	}
	f, err := disk.Create(temp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return 0, err
	}
	size, err = s.fill(f, 0, r)
	if err == nil {
		err = disk.Rename(temp, s.path(name))
	}
	if err != nil {
		return 0, errors.Join(err, disk.RemoveAll(temp))
	}
	for _, path := range []string{s.cfg.Dir, disk.PathDir(s.cfg.Dir)} {
		dir, err := disk.OpenDir(path)
		if err != nil {
			return 0, err
		}
		if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
			return 0, err
		}
	}
	return size, nil
}

func (s *Store) extend(name string, offset int64, r io.Reader) (size int64, _ error) {
	listed, _ := s.lookup(name)
	info, err := s.cfg.FS.Stat(s.path(name))
	if err != nil || listed.size != offset || info.Size() < offset {
		return 0, copies.ErrOffset
	}
	f, err := s.cfg.FS.OpenReadWrite(s.path(name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return 0, err
	}
	return s.fill(f, offset, r)
}

// fill copies r to an offset of f, closes f, and returns its size.
func (s *Store) fill(f vfs.File, offset int64, r io.Reader) (size int64, err error) {
	defer func() { err = errors.Join(err, f.Close()) }()
	room := s.MaxFile() - offset
	full := fmt.Errorf("a file of the cluster log may take %d MiB, an eighth of --max-disk up to %d MiB", s.MaxFile()>>20, copies.MaxClusterFileBytes>>20)
	if usage, err := s.cfg.FS.GetDiskUsage(s.cfg.Dir); err == nil && usage.AvailBytes < uint64(max(room, 0)+ring.MinFree) {
		room, full = int64(usage.AvailBytes)-ring.MinFree, errors.New("the file system is nearly full")
	}
	n, err := io.Copy(io.NewOffsetWriter(f, offset), io.LimitReader(r, room+1))
	switch {
	case err != nil:
		return 0, err
	case n > room:
		return 0, full
	case offset > 0 && !s.cfg.SyncWrites:
		return offset + n, nil
	}
	return offset + n, f.Sync()
}
