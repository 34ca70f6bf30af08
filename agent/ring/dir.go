package ring

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The ring's directory contains:
//
//	LOCK                        held by the process that uses the directory
//	ring/                       the store
//	ring.new/                   a store that is to replace one that is set aside
//	ring.damaged-<when>-<why>/  a store that was set aside, damaged or another node's; the file WHY has the reason
//	ring.fatal                  the reason why Pebble ended the process
//	ring.boot                   whether writes may be unsynced; see power.go
//	probe                       written and removed to test whether the disk is writable
const (
	lockName    = "LOCK"
	storeName   = "ring"
	newName     = "ring.new"
	asidePrefix = "ring.damaged-" // also for another node's store: older agents free space by this name
	foreignSlug = "another-node"  // the <why> of another node's store
	whyName     = "WHY"
	fatalName   = "ring.fatal"
	bootName    = "ring.boot"
	probeName   = "probe"

	asideTime = "2006-01-02T150405Z" // UTC
	// maxAside limits the number of set-aside stores.
	maxAside = 2
	// MinFree is the free space, in bytes, below which the ring stops writing. It is enough for
	// Pebble's logs and a compaction.
	MinFree = 16 << 20
)

var (
	// errSchema means that the store has another version. Such a store is left untouched.
	errSchema = errors.New("store of another schema version")
	// ErrInUse means that another process has locked the directory.
	ErrInUse = errors.New("the directory is in use by another process")
	// errGone means that the store was deleted from outside.
	errGone = errors.New("the store's directory is gone")
	// errNoSpace means that the file system is nearly full.
	errNoSpace = errors.New("no room")
)

// A SetAside describes a store that was moved out of use.
type SetAside struct {
	// Name is the name of its directory within the ring's directory.
	Name string `json:"name"`
	// At is the time at which it was set aside.
	At time.Time `json:"at,omitzero"`
	// Why is the reason.
	Why string `json:"why"`
	// Foreign is true if it belonged to another node, and false if it was damaged.
	Foreign bool `json:"foreign,omitempty"`
	// Bytes is its size.
	Bytes int64 `json:"bytes"`
}

// A directory is the ring's directory.
type directory struct {
	fs   vfs.FS
	path string
	lock io.Closer // nil until it is held
}

func (d *directory) join(name string) string { return d.fs.PathJoin(d.path, name) }

// acquire creates the directory and locks it until release. readOnly is true if that failed because
// the directory is not writable.
func (d *directory) acquire() (readOnly bool, err error) {
	if d.lock != nil {
		if d.exists(lockName) {
			return false, nil
		}
		if err := d.release(); err != nil { // the lock file was deleted
			return false, err
		}
	}
	if err := d.make(); err != nil {
		return cannotWrite(err), err
	}
	lock, err := d.fs.Lock(d.join(lockName))
	switch {
	case err == nil:
		d.lock = lock
		return false, nil
	case cannotWrite(err):
		return true, err
	}
	return false, fmt.Errorf("%w: %w", ErrInUse, err)
}

// make creates the directory and syncs its parents, so that it survives a power loss.
func (d *directory) make() error {
	if d.exists("") {
		return nil
	}
	if err := d.fs.MkdirAll(d.path, 0o700); err != nil {
		return err
	}
	for dir := d.path; ; dir = d.fs.PathDir(dir) {
		if err := d.sync(dir); err != nil && !cannotWrite(err) { // a parent may belong to another user
			return err
		}
		if parent := d.fs.PathDir(dir); parent == dir {
			return nil
		}
	}
}

func (d *directory) release() error {
	if d.lock == nil {
		return nil
	}
	lock := d.lock
	d.lock = nil
	return lock.Close()
}

// cannotWrite reports whether err means that the disk is readable but not writable. A held lock
// gives a different error, EAGAIN.
func cannotWrite(err error) bool {
	for _, e := range []error{fs.ErrPermission, syscall.EROFS, syscall.ENOSPC, syscall.EDQUOT} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// freeSpace returns the free space in bytes, or 0 if the file system does not report it. Below MinFree,
// it also returns an error that wraps errNoSpace.
func (d *directory) freeSpace() (free int64, err error) {
	usage, err := d.fs.GetDiskUsage(d.path)
	if err != nil {
		return 0, nil // not every file system reports its usage
	}
	free = int64(min(usage.AvailBytes, 1<<62))
	if free < MinFree {
		return free, fmt.Errorf("%w: %d MiB are free on the file system of %s, and %d MiB are left to others; free some", errNoSpace, free>>20, d.path, MinFree>>20)
	}
	return free, nil
}

// probe tests whether a file can be written.
func (d *directory) probe() error {
	if err := d.write(probeName, "x"); err != nil {
		return err
	}
	return d.fs.Remove(d.join(probeName))
}

// write writes a small file to disk.
func (d *directory) write(name, content string) error {
	f, err := d.fs.Create(d.join(name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte(content))
	return errors.Join(err, f.Sync(), f.Close())
}

func (d *directory) read(name string) string {
	f, err := d.fs.Open(d.join(name))
	if err != nil {
		return ""
	}
	b, err := io.ReadAll(io.LimitReader(f, 4096))
	if errors.Join(err, f.Close()) != nil {
		return ""
	}
	return string(b)
}

// A storeState is the state of a store, judged by its file names.
type storeState int

const (
	noStore      storeState = iota // no files, or none with data
	storePresent                   // can be opened
	noMarker                       // data files that Pebble would ignore
)

// find inspects the store's files. If the manifest marker is missing, Pebble would open the store
// as empty and delete the other files.
func (d *directory) find() (storeState, error) {
	names, err := d.fs.List(d.join(storeName))
	if errors.Is(err, fs.ErrNotExist) {
		return noStore, nil
	}
	if err != nil {
		return noStore, err
	}
	var data, marker bool
	for _, name := range names {
		switch {
		case strings.HasPrefix(name, "marker.manifest."):
			marker = true
		case strings.HasSuffix(name, ".sst"):
			data = true
		case strings.HasSuffix(name, ".log"):
			info, err := d.fs.Stat(d.fs.PathJoin(d.join(storeName), name))
			if err != nil {
				return noStore, err
			}
			data = data || info.Size() > 0
		}
	}
	switch {
	case !data:
		return noStore, nil
	case !marker:
		return noMarker, nil
	}
	return storePresent, nil
}

// finishSwitch completes or undoes a switch of stores that a crash interrupted.
func (d *directory) finishSwitch() error {
	if !d.exists(newName) {
		return nil
	}
	if d.exists(storeName) {
		return d.fs.RemoveAll(d.join(newName))
	}
	return d.fs.Rename(d.join(newName), d.join(storeName))
}

func (d *directory) exists(name string) bool {
	_, err := d.fs.Stat(d.join(name))
	return err == nil
}

// switchStores sets the store aside and puts the new one in its place.
func (d *directory) switchStores(slug, reason string, now time.Time) (name string, err error) {
	name = asidePrefix + now.UTC().Format(asideTime) + "-" + slug
	for n := 2; d.exists(name); n++ {
		name = fmt.Sprintf("%s%s-%s-%d", asidePrefix, now.UTC().Format(asideTime), slug, n)
	}
	if err := d.fs.Rename(d.join(storeName), d.join(name)); err != nil {
		return "", err
	}
	if err := d.fs.Rename(d.join(newName), d.join(storeName)); err != nil {
		return "", err
	}
	_ = d.write(d.fs.PathJoin(name, whyName), reason+"\n") // the reason is also logged
	d.dropAside(maxAside)
	return name, d.sync(d.path)
}

func (d *directory) sync(path string) error {
	dir, err := d.fs.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// syncLogs syncs the store's logs, because the process that wrote them may have died before doing
// so. Pebble copies the logs into tables before its manifest lists these tables. After a power loss
// between the two steps, such a table would hold the only copy of its data, and the manifest would
// appear damaged.
func (d *directory) syncLogs() error {
	names, err := d.fs.List(d.join(storeName))
	if err != nil {
		return err
	}
	for _, name := range names {
		if !strings.HasSuffix(name, ".log") {
			continue
		}
		f, err := d.fs.OpenReadWrite(d.fs.PathJoin(d.join(storeName), name), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// aside lists the stores that were set aside, oldest first.
func (d *directory) aside() []SetAside {
	names, _ := d.fs.List(d.path)
	slices.Sort(names)
	var list []SetAside
	for _, name := range names {
		if !strings.HasPrefix(name, asidePrefix) {
			continue
		}
		a := SetAside{Name: name, Why: strings.TrimSpace(d.read(d.fs.PathJoin(name, whyName)))}
		when, slug, _ := strings.Cut(name[len(asidePrefix):], "Z-")
		a.At, _ = time.Parse(asideTime, when+"Z") // on error, the time stays zero
		a.Foreign = strings.HasPrefix(slug, foreignSlug)
		files, _ := d.fs.List(d.join(name))
		for _, f := range files {
			if info, err := d.fs.Stat(d.fs.PathJoin(d.join(name), f)); err == nil {
				a.Bytes += info.Size()
			}
		}
		list = append(list, a)
	}
	return list
}

// dropAside removes all but the newest keep set-aside stores.
func (d *directory) dropAside(keep int) {
	list := d.aside()
	for i := 0; i < len(list)-keep; i++ {
		_ = d.fs.RemoveAll(d.join(list[i].Name)) // the next call retries
	}
}
