package simulated

import (
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// A fillable is a file system on which nothing can be created or written while full is set.
type fillable struct {
	vfs.FS
	full *atomic.Bool
}

func newFillable(disk vfs.FS, full *atomic.Bool) fillable {
	return fillable{errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileWriteAt) {
			return syscall.ENOSPC
		}
		return nil
	})), full}
}

func (d fillable) GetDiskUsage(string) (vfs.DiskUsage, error) {
	const size = 1 << 40 // bytes
	if d.full.Load() {
		return vfs.DiskUsage{TotalBytes: size, UsedBytes: size}, nil
	}
	return vfs.DiskUsage{TotalBytes: size, AvailBytes: size}, nil
}
