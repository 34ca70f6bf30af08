package promtest

// NodeExporterFlags returns the flags that limit node_exporter to the collectors whose metrics agents have.
func NodeExporterFlags() []string {
	flags := []string{"--web.disable-exporter-metrics", "--collector.disable-defaults"}
	for _, name := range []string{
		"bonding", "conntrack", "cpu", "diskstats", "filefd", "filesystem", "loadavg", "mdadm", "meminfo", "netclass", "netdev", "netstat", "pressure",
		"stat", "time", "timex", "uname", "vmstat",
	} {
		flags = append(flags, "--collector."+name)
	}
	return flags
}
