package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// A cgroup is a memory cgroup. The names of its files depend on the version of the hierarchy.
type cgroup struct {
	dir string
	// These are files. swap turns swapping off if it is 0.
	limit, usage, swap, events string
	// These are keys in memory.stat.
	inactiveFile, anonymous string
}

// newCgroup creates a cgroup with a limit in bytes. Zero means no limit. As in a pod, swap does not
// extend the limit.
func newCgroup(limit int64) (cgroup, error) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return cgroup{}, err
	}
	// In version 2, a cgroup with processes cannot have children, so the root is the parent.
	g := cgroup{
		dir: "/sys/fs/cgroup", limit: "memory.max", usage: "memory.current", swap: "memory.swap.max", events: "memory.events",
		inactiveFile: "inactive_file", anonymous: "anon",
	}
	for line := range strings.Lines(string(own)) {
		if _, path, ok := strings.Cut(strings.TrimSpace(line), ":memory:"); ok {
			g = cgroup{
				dir: "/sys/fs/cgroup/memory" + path, limit: "memory.limit_in_bytes", usage: "memory.usage_in_bytes", swap: "memory.swappiness", events: "memory.oom_control",
				inactiveFile: "total_inactive_file", anonymous: "total_rss",
			}
		}
	}
	if g.dir, err = os.MkdirTemp(g.dir, "rollcall-bench-"); err != nil {
		return cgroup{}, err
	}
	if limit > 0 {
		if err := g.setLimit(limit); err != nil {
			return cgroup{}, errors.Join(err, g.remove())
		}
	}
	return g, nil
}

func (g cgroup) setLimit(limit int64) error {
	if err := os.WriteFile(filepath.Join(g.dir, g.limit), strconv.AppendInt(nil, limit, 10), 0); err != nil {
		return err
	}
	swap := filepath.Join(g.dir, g.swap)
	if _, err := os.Stat(swap); errors.Is(err, fs.ErrNotExist) { // The kernel does not account for swap.
		return nil
	}
	return os.WriteFile(swap, []byte("0"), 0)
}

// procs returns the path of the file that lists the cgroup's processes.
func (g cgroup) procs() string { return filepath.Join(g.dir, "cgroup.procs") }

func (g cgroup) remove() error {
	if err := os.Remove(g.dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// workingSet returns the usage minus the inactive page cache in bytes, as the kubelet does.
func (g cgroup) workingSet() (int64, error) {
	text, err := os.ReadFile(filepath.Join(g.dir, g.usage))
	if err != nil {
		return 0, err
	}
	usage, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, err
	}
	inactive, err := g.value("memory.stat", g.inactiveFile)
	return usage - inactive, err
}

// value returns the number after a key in one of the cgroup's files.
func (g cgroup) value(file, key string) (int64, error) {
	return readValue(filepath.Join(g.dir, file), key)
}

// readValue returns the number after a key in a file of the kernel.
func readValue(path, key string) (int64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), key+" "); ok {
			return strconv.ParseInt(value, 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", path, key)
}
