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
	dir                        string
	limit, usage, inactiveFile string
}

// newCgroup creates a cgroup with a limit in bytes. Zero means no limit.
func newCgroup(limit int64) (cgroup, error) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return cgroup{}, err
	}
	// In version 2, a cgroup with processes cannot have children, so the root is the parent.
	g := cgroup{dir: "/sys/fs/cgroup", limit: "memory.max", usage: "memory.current", inactiveFile: "inactive_file"}
	for line := range strings.Lines(string(own)) {
		if _, path, ok := strings.Cut(strings.TrimSpace(line), ":memory:"); ok {
			g = cgroup{dir: "/sys/fs/cgroup/memory" + path, limit: "memory.limit_in_bytes", usage: "memory.usage_in_bytes", inactiveFile: "total_inactive_file"}
		}
	}
	if g.dir, err = os.MkdirTemp(g.dir, "rollcall-bench-"); err != nil {
		return cgroup{}, err
	}
	if limit > 0 {
		if err := os.WriteFile(filepath.Join(g.dir, g.limit), strconv.AppendInt(nil, limit, 10), 0); err != nil {
			return cgroup{}, errors.Join(err, g.remove())
		}
	}
	return g, nil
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
	if text, err = os.ReadFile(filepath.Join(g.dir, "memory.stat")); err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), g.inactiveFile+" "); ok {
			inactive, err := strconv.ParseInt(value, 10, 64)
			return usage - inactive, err
		}
	}
	return 0, fmt.Errorf("memory.stat of %s has no %s", g.dir, g.inactiveFile)
}
