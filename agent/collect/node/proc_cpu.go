package node

import (
	"errors"
	"strconv"

	"github.com/prometheus/procfs"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// resetSeconds is the fall of a core's idle time that counts as a reset, which happens when the core
// is plugged in again. It is node_exporter's threshold.
const resetSeconds = 3

// statMetrics has the prefixes of the metrics from /proc/stat.
const statMetrics = "node_cpu_seconds_ node_cpu_guest_ node_boot_ node_context_ node_forks_ node_intr_ node_procs_"

// cores has the last times of each core. The kernel's counters can fall slightly, iowait most often.
// PromQL would read that as a reset, and report the whole counter as new usage.
type cores struct {
	last map[int64]procfs.CPUStat
}

// readStat reads /proc/stat.
func (c *cores) readStat(fs procfs.FS, out *collect.Samples) error {
	stat, err := fs.Stat()
	if err != nil {
		return err
	}
	if len(stat.CPU) == 0 {
		return errors.New("stat lists no core")
	}
	for id, now := range stat.CPU {
		now = monotonic(c.last[id], now)
		stat.CPU[id] = now
		cpu := strconv.FormatInt(id, 10)
		for mode, seconds := range map[string]float64{
			"user": now.User, "nice": now.Nice, "system": now.System, "idle": now.Idle,
			"iowait": now.Iowait, "irq": now.IRQ, "softirq": now.SoftIRQ, "steal": now.Steal,
		} {
			out.Add("node_cpu_seconds_total", seconds, "cpu", cpu, "mode", mode)
		}
		out.Add("node_cpu_guest_seconds_total", now.Guest, "cpu", cpu, "mode", "user")
		out.Add("node_cpu_guest_seconds_total", now.GuestNice, "cpu", cpu, "mode", "nice")
	}
	c.last = stat.CPU
	out.Add("node_boot_time_seconds", float64(stat.BootTime))
	out.Add("node_context_switches_total", float64(stat.ContextSwitches))
	out.Add("node_forks_total", float64(stat.ProcessCreated))
	out.Add("node_intr_total", float64(stat.IRQTotal))
	out.Add("node_procs_running", float64(stat.ProcessesRunning))
	out.Add("node_procs_blocked", float64(stat.ProcessesBlocked))
	return nil
}

// monotonic returns the times of now, but none below that of last, unless the core was reset.
func monotonic(last, now procfs.CPUStat) procfs.CPUStat {
	if last.Idle-now.Idle >= resetSeconds {
		return now
	}
	return procfs.CPUStat{
		User: max(last.User, now.User), Nice: max(last.Nice, now.Nice), System: max(last.System, now.System),
		Idle: max(last.Idle, now.Idle), Iowait: max(last.Iowait, now.Iowait), Steal: max(last.Steal, now.Steal),
		IRQ: max(last.IRQ, now.IRQ), SoftIRQ: max(last.SoftIRQ, now.SoftIRQ),
		Guest: max(last.Guest, now.Guest), GuestNice: max(last.GuestNice, now.GuestNice),
	}
}

// readLoad reads /proc/loadavg.
func readLoad(fs procfs.FS, out *collect.Samples) error {
	load, err := fs.LoadAvg()
	if err != nil {
		return err
	}
	out.Add("node_load1", load.Load1)
	out.Add("node_load5", load.Load5)
	out.Add("node_load15", load.Load15)
	return nil
}
