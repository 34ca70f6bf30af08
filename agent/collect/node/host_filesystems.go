package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// maxMounts limits the calls of statfs in progress, and so the file systems. A call that hangs occupies
// a thread.
const maxMounts = 512

var (
	// ignoredMounts adds the mounts that runtimes create for each pod to what kube-prometheus omits.
	ignoredMounts = regexp.MustCompile(`^/(dev|proc|sys|run/(credentials|containerd|k3s/containerd|containers/storage)/.+|var/lib/(docker|containers/storage|kubelet/pods)/.+)($|/)`)
	// ignoredTypes matches the types that node_exporter omits.
	ignoredTypes = regexp.MustCompile(`^(autofs|binfmt_misc|bpf|cgroup2?|configfs|debugfs|devpts|devtmpfs|erofs|fusectl|hugetlbfs|iso9660|mqueue|nsfs|overlay|proc|procfs|pstore|rpc_pipefs|securityfs|selinuxfs|squashfs|sysfs|tracefs)$`)

	// errMountTimeout has the text of node_exporter's label device_error.
	errMountTimeout = errors.New("mountpoint timeout")
)

// filesystems reads the sizes of the node's file systems. On an unreachable NFS server, statfs hangs and
// cannot be cancelled. So each call has its own goroutine, and a mount point gets no second call until
// the first has returned.
type filesystems struct {
	root    string
	timeout time.Duration
	statfs  func(path string, stat *syscall.Statfs_t) error
	pending map[string]chan usage // by mount point
}

// A usage is the result of statfs.
type usage struct {
	stat syscall.Statfs_t
	err  error
}

func newFilesystems(root string, timeout time.Duration) *filesystems {
	return &filesystems{root: root, timeout: timeout, statfs: syscall.Statfs, pending: map[string]chan usage{}}
}

func (f *filesystems) read(ctx context.Context, mountinfo string, out *collect.Samples) error {
	all, err := parseMounts(mountinfo)
	if err != nil {
		return err
	}
	mounts := visible(all)
	maps.DeleteFunc(f.pending, func(_ string, result chan usage) bool { return len(result) > 0 })
	hung := maps.Clone(f.pending)
	calls := len(hung)
	for point := range mounts {
		if hung[point] == nil {
			calls++
		}
	}
	if calls > maxMounts {
		return fmt.Errorf("%d file systems exceed the limit of %d", calls, maxMounts)
	}
	for point := range mounts {
		if hung[point] == nil {
			f.start(point)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	for point, m := range mounts {
		u := usage{err: errMountTimeout}
		if hung[point] == nil {
			u = f.await(ctx, point)
		}
		addFilesystem(out, m, u)
	}
	return nil
}

// visible returns the mounts to report, by mount point. Of several at one point, statfs reaches only the last.
func visible(all []mount) map[string]mount {
	mounts := map[string]mount{}
	for _, m := range all {
		if ignoredTypes.MatchString(m.fsType) || ignoredMounts.MatchString(m.point) {
			delete(mounts, m.point)
		} else {
			mounts[m.point] = m
		}
	}
	return mounts
}

func (f *filesystems) start(point string) {
	result := make(chan usage, 1)
	f.pending[point] = result
	go func() {
		var u usage
		u.err = f.statfs(filepath.Join(f.root, point), &u.stat)
		result <- u
	}()
}

// await returns the result of a mount point's call, if it arrives before ctx is done or has already.
func (f *filesystems) await(ctx context.Context, point string) usage {
	var u usage
	select {
	case u = <-f.pending[point]:
	case <-ctx.Done():
		if len(f.pending[point]) == 0 {
			return usage{err: errMountTimeout}
		}
		u = <-f.pending[point]
	}
	delete(f.pending, point)
	return u
}

func addFilesystem(out *collect.Samples, m mount, u usage) {
	why := ""
	if u.err != nil {
		why = u.err.Error()
	}
	add := func(metric string, v float64) {
		out.Add(metric, v, "device", m.device, "fstype", m.fsType, "mountpoint", m.point, "device_error", why)
	}
	add("node_filesystem_readonly", oneIf(m.readOnly))
	add("node_filesystem_device_error", oneIf(u.err != nil))
	if u.err != nil {
		return
	}
	block := float64(u.stat.Bsize)
	add("node_filesystem_size_bytes", float64(u.stat.Blocks)*block)
	add("node_filesystem_free_bytes", float64(u.stat.Bfree)*block)
	add("node_filesystem_avail_bytes", float64(u.stat.Bavail)*block)
	add("node_filesystem_files", float64(u.stat.Files))
	add("node_filesystem_files_free", float64(u.stat.Ffree))
}
