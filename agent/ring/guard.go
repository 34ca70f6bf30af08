package ring

import (
	"errors"
	"io"
	"os"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A guard is the file system that Pebble uses. It hides failed writes, to which Pebble would react
// by exiting or by retrying without a pause.
//
// At the first failure, the guard freezes: the files stay as they are, and all further changes are
// discarded but report success. The disk is then in the same state as after kill -9, from which
// Pebble can recover. The ring closes the store and reopens it. A write has succeeded only if the
// guard is not frozen afterwards.
type guard struct {
	vfs.FS
	cause    atomic.Pointer[error] // nil until it freezes
	onFreeze func(error)           // called once, from the goroutine whose write failed
}

// errReadOnly is the cause with which the guard of a read-only store is frozen.
var errReadOnly = errors.New("opened for reading only")

// err returns the cause of the freeze, or nil.
func (g *guard) err() error {
	if cause := g.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// freeze stops all changes. Only the first cause counts.
func (g *guard) freeze(cause error) {
	if g.cause.CompareAndSwap(nil, &cause) {
		g.onFreeze(cause)
	}
}

// change calls f unless the guard is frozen. If f fails, the guard freezes.
func (g *guard) change(f func() error) {
	if g.err() != nil {
		return
	}
	if err := f(); err != nil {
		g.freeze(err)
	}
}

// file is like change for a function that opens a file.
func (g *guard) file(f func() (vfs.File, error)) (vfs.File, error) {
	var file vfs.File
	g.change(func() (err error) {
		file, err = f()
		return err
	})
	if file == nil {
		return discardFile{vfs.NewMemFile(nil)}, nil
	}
	return &guardedFile{file, g}, nil
}

func (g *guard) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return g.file(func() (vfs.File, error) { return g.FS.Create(name, c) })
}

func (g *guard) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return g.file(func() (vfs.File, error) { return g.FS.OpenReadWrite(name, c, o...) })
}

func (g *guard) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return g.file(func() (vfs.File, error) { return g.FS.ReuseForWrite(from, to, c) })
}

func (g *guard) OpenDir(name string) (vfs.File, error) {
	dir, err := g.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &guardedFile{dir, g}, nil
}

func (g *guard) Link(from, to string) error {
	g.change(func() error { return g.FS.Link(from, to) })
	return nil
}

func (g *guard) Rename(from, to string) error {
	g.change(func() error { return g.FS.Rename(from, to) })
	return nil
}

func (g *guard) MkdirAll(dir string, perm os.FileMode) error {
	g.change(func() error { return g.FS.MkdirAll(dir, perm) })
	return nil
}

// Remove returns an error only for a missing file, because Pebble relies on that error.
func (g *guard) Remove(name string) (missing error) {
	g.change(func() error {
		err := g.FS.Remove(name)
		if errors.Is(err, os.ErrNotExist) {
			missing = err
			return nil
		}
		return err
	})
	return missing
}

func (g *guard) RemoveAll(name string) error {
	g.change(func() error { return g.FS.RemoveAll(name) })
	return nil
}

// Lock does nothing, because the ring holds the lock of the parent directory.
func (g *guard) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

func (g *guard) Unwrap() vfs.FS { return g.FS }

// A guardedFile is a file whose writes pass through the guard.
type guardedFile struct {
	vfs.File
	guard *guard
}

func (f *guardedFile) Write(p []byte) (int, error) {
	f.guard.change(func() error {
		_, err := f.File.Write(p)
		return err
	})
	return len(p), nil
}

func (f *guardedFile) WriteAt(p []byte, at int64) (int, error) {
	f.guard.change(func() error {
		_, err := f.File.WriteAt(p, at)
		return err
	})
	return len(p), nil
}

func (f *guardedFile) Preallocate(offset, length int64) error {
	f.guard.change(func() error { return f.File.Preallocate(offset, length) })
	return nil
}

func (f *guardedFile) Sync() error {
	f.guard.change(f.File.Sync)
	return nil
}

func (f *guardedFile) SyncData() error {
	f.guard.change(f.File.SyncData)
	return nil
}

func (f *guardedFile) SyncTo(length int64) (full bool, err error) {
	f.guard.change(func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, nil
}

// Close always closes the file. An error freezes the guard.
func (f *guardedFile) Close() error {
	if err := f.File.Close(); err != nil {
		f.guard.freeze(err)
	}
	return nil
}

// A discardFile replaces a file created after the guard froze. It is empty and discards all writes.
type discardFile struct{ vfs.File }

func (discardFile) Write(p []byte) (int, error)            { return len(p), nil }
func (discardFile) WriteAt(p []byte, _ int64) (int, error) { return len(p), nil }
func (discardFile) Preallocate(_, _ int64) error           { return nil }
func (discardFile) Sync() error                            { return nil }
func (discardFile) SyncTo(int64) (bool, error)             { return false, nil }
func (discardFile) SyncData() error                        { return nil }
