package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// CountDiskIO lets the kernel count the I/O of cgroups on the disk of [StateDir]. With cgroup v1, it
// does so only once a cgroup has a limit there. CountDiskIO therefore gives a cgroup from [MakeCgroup]
// a limit that no disk reaches.
func CountDiskIO(name string) error {
	const bytesPerSecond = 1 << 40
	limits := filepath.Join(cgroupMount, "blkio", ownCgroup(name), "blkio.throttle.write_bps_device")
	if _, err := os.Stat(limits); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var info unix.Stat_t
	if err := unix.Stat(StateDir, &info); err != nil {
		return fmt.Errorf("find the disk of %s: %w", StateDir, err)
	}
	dir := fmt.Sprintf("/sys/dev/block/%d:%d/", unix.Major(info.Dev), unix.Minor(info.Dev))
	if _, err := os.Stat(dir + "partition"); err == nil {
		dir += "../" // Limits apply to whole disks.
	}
	number, err := os.ReadFile(dir + "dev")
	if err != nil {
		return fmt.Errorf("find the disk of %s: %w", StateDir, err)
	}
	return os.WriteFile(limits, fmt.Appendf(nil, "%s %d", number[:len(number)-1], bytesPerSecond), 0o644)
}
