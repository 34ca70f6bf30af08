package node

import (
	"regexp"

	"github.com/prometheus/procfs"
	"github.com/prometheus/procfs/blockdevice"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// ignoredDisks matches partitions and devices in memory, which node_exporter also omits.
var ignoredDisks = regexp.MustCompile(`^(z?ram|loop|fd|(h|s|v|xv)d[a-z]|nvme\d+n\d+p)\d+$`)

// readDisks reads /proc/diskstats. Its sectors have 512 bytes on any disk, and its times are milliseconds.
func readDisks(proc string, out *collect.Samples) error {
	fs, err := blockdevice.NewFS(proc, proc) // the second directory must exist, but is not read
	if err != nil {
		return err
	}
	disks, err := fs.ProcDiskstats()
	if err != nil {
		return err
	}
	for _, d := range disks {
		if ignoredDisks.MatchString(d.DeviceName) {
			continue
		}
		add := func(metric string, v float64) { out.Add(metric, v, "device", d.DeviceName) }
		add("node_disk_reads_completed_total", float64(d.ReadIOs))
		add("node_disk_read_bytes_total", float64(d.ReadSectors)*procfs.SectorSize)
		add("node_disk_read_time_seconds_total", float64(d.ReadTicks)/1000)
		add("node_disk_writes_completed_total", float64(d.WriteIOs))
		add("node_disk_written_bytes_total", float64(d.WriteSectors)*procfs.SectorSize)
		add("node_disk_write_time_seconds_total", float64(d.WriteTicks)/1000)
		add("node_disk_io_now", float64(d.IOsInProgress))
		add("node_disk_io_time_seconds_total", float64(d.IOsTotalTicks)/1000)
		add("node_disk_io_time_weighted_seconds_total", float64(d.WeightedIOTicks)/1000)
	}
	return nil
}

// readRAID reads /proc/mdstat, which exists if the kernel has loaded the driver for software RAID.
func readRAID(fs procfs.FS, out *collect.Samples) error {
	arrays, err := fs.MDStat()
	if err != nil {
		return err
	}
	for _, a := range arrays {
		out.Add("node_md_disks_required", float64(a.DisksTotal), "device", a.Name)
		out.Add("node_md_disks", float64(a.DisksActive), "device", a.Name, "state", "active")
		out.Add("node_md_disks", float64(a.DisksFailed), "device", a.Name, "state", "failed")
		out.Add("node_md_disks", float64(a.DisksSpare), "device", a.Name, "state", "spare")
	}
	return nil
}
