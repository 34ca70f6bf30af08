package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// writebackInterval is Linux's default for vm.dirty_expire_centisecs. A test must not change that setting of the machine.
const writebackInterval = 30 * time.Second

// A shell runs a command line on some machine, and returns its output.
type shell func(ctx context.Context, line string) (string, error)

// A device is a loop device with a journalled ext4, on which one process stores its data. It ends with the mount
// namespace of its shell.
type device struct {
	t      *testing.T
	shell  shell
	dir    string
	number string // MAJOR:MINOR
}

// deviceCounters count what has reached a device, including the journal.
type deviceCounters struct{ bytes, flushes float64 }

// mountDevice creates a device, and mounts it at dir.
func mountDevice(t *testing.T, sh shell, dir string) *device {
	t.Helper()
	// The file is sparse. The kernel would write a lazy file system's tables during the measurement.
	const script = `mkdir -p %[1]s && truncate --size 32G %[1]s.img && mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 %[1]s.img &&
		mount -o loop %[1]s.img %[1]s && rmdir %[1]s/lost+found && mountpoint --fs-devno %[1]s`
	number, err := sh(t.Context(), fmt.Sprintf(script, dir))
	if err != nil {
		t.Fatal(err)
	}
	return &device{t, sh, dir, strings.TrimSpace(number)}
}

// writeBack writes the dirty pages to the device.
func (d *device) writeBack() {
	if _, err := d.shell(d.t.Context(), "sync --file-system "+d.dir); err != nil {
		d.t.Fatal(err)
	}
}

// counters reads the file that Linux's Documentation/block/stat.rst describes.
func (d *device) counters() deviceCounters {
	text, err := os.ReadFile(filepath.Join("/sys/dev/block", d.number, "stat"))
	if err != nil {
		d.t.Fatal(err)
	}
	const sectorsField, flushesField, sectorBytes = 6, 15, 512
	fields := strings.Fields(string(text))
	if len(fields) <= flushesField {
		d.t.Fatal("counting flushes needs Linux 5.5")
	}
	sectors, _ := strconv.ParseFloat(fields[sectorsField], 64)
	flushes, _ := strconv.ParseFloat(fields[flushesField], 64)
	return deviceCounters{sectors * sectorBytes, flushes}
}
