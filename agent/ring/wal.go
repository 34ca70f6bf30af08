package ring

import (
	"errors"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// walCategory marks the files of Pebble's write-ahead log.
	walCategory vfs.DiskWriteCategory = "pebble-wal"
	// walBlock is the size of a block in those files, in bytes.
	walBlock = 32 << 10
)

// A walFS can skip the syncs of Pebble's write-ahead log. A commit then reaches the kernel, and survives kill -9.
// With [pebble.NoSync], it would stay in the process until a block is full.
type walFS struct {
	vfs.FS
	skipSyncs atomic.Bool
}

func (w *walFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := w.FS.Create(name, c)
	return w.wrap(f, c), err
}

func (w *walFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := w.FS.ReuseForWrite(from, to, c)
	return w.wrap(f, c), err
}

func (w *walFS) wrap(f vfs.File, c vfs.DiskWriteCategory) vfs.File {
	if f == nil || c != walCategory {
		return f
	}
	return &walFile{File: f, fs: w}
}

func (w *walFS) Unwrap() vfs.FS { return w.FS }

// A walFile is one file of the log. It makes up for skipped syncs where Pebble relies on them: a torn record counts as
// damage, instead of the end of the log, if a later block or a later file implies that it was synced.
type walFile struct {
	vfs.File
	fs           *walFS
	size, synced int64 // bytes
	skipped      bool  // Pebble assumes that more is synced
}

func (f *walFile) Write(p []byte) (int, error) {
	last := f.size + int64(len(p)) - 1
	if f.skipped && last/walBlock != f.synced/walBlock {
		if err := f.sync(); err != nil {
			return 0, err
		}
	}
	n, err := f.File.Write(p)
	f.size += int64(n)
	return n, err
}

func (f *walFile) SyncData() error {
	if f.fs.skipSyncs.Load() {
		f.skipped = true
		return nil
	}
	return f.sync()
}

func (f *walFile) sync() error {
	f.synced = f.size
	f.skipped = false
	return f.File.SyncData()
}

func (f *walFile) Close() error {
	var err error
	if f.skipped {
		err = f.sync()
	}
	return errors.Join(err, f.File.Close())
}
