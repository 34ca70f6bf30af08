package node

import "github.com/spf13/pflag"

// Dirs names the directories that the sources read.
type Dirs struct {
	// Proc and Sys are the agent's own /proc and /sys. The source proc reads them.
	Proc, Sys string
	// HostRoot is where the node's root directory is mounted, with all mounts below it. The source host
	// reads it.
	HostRoot string
}

// AddFlags adds the flags of the directories.
func (d *Dirs) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&d.Proc, "proc-dir", "/proc", "mount point of procfs, for the source proc")
	fs.StringVar(&d.Sys, "sys-dir", "/sys", "mount point of sysfs, for the source proc")
	fs.StringVar(&d.HostRoot, "host-root", "/host", "mount point of the node's root directory, for the source host")
}
