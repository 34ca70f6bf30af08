package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// Host is the source [labelled.Host].
//
// /proc/net and /proc/sys/net describe the reader's network namespace, whichever procfs they are in. So
// Host reads the files of the node's process 1 instead, which any user may. It needs neither the node's
// network nor its process namespace.
type Host struct {
	spec        collect.Spec
	root        string
	filesystems *filesystems
}

// NewHost returns the source host of a node, which is read once per resolution.
func NewHost(dirs Dirs, node string, resolution time.Duration) *Host {
	return &Host{spec: newSpec(labelled.Host, node, resolution), root: dirs.HostRoot, filesystems: newFilesystems(dirs.HostRoot, resolution/4)}
}

// Spec implements [collect.Source].
func (h *Host) Spec() collect.Spec { return h.spec }

// Read implements [collect.Source].
func (h *Host) Read(ctx context.Context, out *collect.Samples) error {
	proc, net := filepath.Join(h.root, "proc"), filepath.Join(h.root, "sys/class/net")
	first, mountinfo, err := firstProcess(proc)
	if err != nil {
		return fmt.Errorf("mount the node's root directory at --host-root %s: %w", h.root, err)
	}
	return readParts(ctx, out, "node_host_scrape_collector", []part{
		{name: "bonding", metrics: "node_bonding_", read: func() error { return readBonds(net, out) }, optional: true},
		{name: "conntrack", metrics: "node_nf_conntrack_", read: func() error { return readConntrack(proc, out) }, optional: true},
		{name: "netclass", metrics: "node_network_up", read: func() error { return readLinks(net, out) }},
		{name: "netdev", metrics: "node_network_receive_ node_network_transmit_", read: func() error { return readInterfaces(first, out) }},
		{name: "netstat", metrics: "node_netstat_", read: func() error { return readProtocols(first, out) }},
		{name: "filesystem", metrics: "node_filesystem_", read: func() error { return h.filesystems.read(ctx, mountinfo, out) }}, // last, because it may wait
	})
}

var errPod = errors.New("its process 1 belongs to a pod, not to the node")

// firstProcess returns the node's process 1 and its mountinfo. It fails if proc is a pod's procfs, where
// that process is the agent, the pod's sandbox, or has the termination log that the kubelet mounts.
func firstProcess(proc string) (procfs.Proc, string, error) {
	fs, err := openProc(proc, "1/mountinfo")
	if err != nil {
		return procfs.Proc{}, "", err
	}
	first, err := fs.Proc(1)
	if err != nil {
		return procfs.Proc{}, "", err
	}
	mountinfo, err := readText(filepath.Join(proc, "1/mountinfo"))
	if err != nil {
		return procfs.Proc{}, "", err
	}
	self, _ := os.Readlink(filepath.Join(proc, "self"))
	command, _ := first.Comm()
	if self == "1" || command == "pause" || strings.Contains(mountinfo, " /dev/termination-log ") {
		return procfs.Proc{}, "", errPod
	}
	return first, mountinfo, nil
}
