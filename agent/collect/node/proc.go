package node

import (
	"context"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// Proc is the source [labelled.Proc]. It reads only files that have the node's values in any pod.
type Proc struct {
	spec  collect.Spec
	dirs  Dirs
	cores cores
}

// NewProc returns the source proc of a node, which is read once per resolution.
func NewProc(dirs Dirs, node string, resolution time.Duration) *Proc {
	return &Proc{spec: newSpec(labelled.Proc, node, resolution), dirs: dirs}
}

// Spec implements [collect.Source].
func (p *Proc) Spec() collect.Spec { return p.spec }

// Read implements [collect.Source].
func (p *Proc) Read(ctx context.Context, out *collect.Samples) error {
	fs, err := openProc(p.dirs.Proc, "stat")
	if err != nil {
		return fmt.Errorf("--proc-dir is not a procfs: %w", err)
	}
	out.Add("node_time_seconds", float64(out.Time().UnixMilli())/1000)
	return readParts(ctx, out, "node_scrape_collector", []part{
		{name: "cpu", metrics: statMetrics, read: func() error { return p.cores.readStat(fs, out) }},
		{name: "diskstats", metrics: "node_disk_", read: func() error { return readDisks(p.dirs.Proc, out) }},
		{name: "filefd", metrics: "node_filefd_", read: func() error { return readFileDescriptors(p.dirs.Proc, out) }},
		{name: "loadavg", metrics: "node_load", read: func() error { return readLoad(fs, out) }},
		{name: "mdadm", metrics: "node_md_", read: func() error { return readRAID(fs, out) }, optional: true},
		{name: "meminfo", metrics: "node_memory_", read: func() error { return readMemory(fs, out) }},
		{name: "pressure", metrics: "node_pressure_", read: func() error { return readPressure(fs, out) }, optional: true},
		{name: "thermal_throttle", metrics: "node_cpu_core_ node_cpu_package_", read: func() error { return readThrottles(p.dirs.Sys, out) }, optional: true},
		{name: "timex", metrics: "node_timex_", read: func() error { return readTimex(out) }, optional: true},
		{name: "vmstat", metrics: "node_vmstat_", read: func() error { return readVMStat(p.dirs.Proc, out) }},
	})
}
