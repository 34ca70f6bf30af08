package targets

import (
	"slices"
	"strings"
)

// JobLabel is the label that holds a target's job.
const JobLabel = "job"

// The jobs of the built-in targets, as kube-prometheus-stack names them.
const (
	APIServer         = "apiserver"
	ControllerManager = "kube-controller-manager"
	CoreDNS           = "coredns"
	Etcd              = "kube-etcd"
	Scheduler         = "kube-scheduler"
)

// NodeExporter is the job of the nodes' own metrics. Trusted targets may have it too.
const NodeExporter = "node-exporter"

// OwnJobs returns the jobs whose metrics Rollcall has without scraping.
func OwnJobs() []string { return []string{"kube-state-metrics", "kubelet", NodeExporter} }

// BuiltinJobs returns the jobs of the built-in targets.
func BuiltinJobs() []string { return []string{APIServer, ControllerManager, CoreDNS, Etcd, Scheduler} }

// IsReservedJob reports whether the series of a target must not have a job.
func IsReservedJob(job string, confined bool) bool {
	if job == NodeExporter || slices.Contains(BuiltinJobs(), job) {
		return confined
	}
	return slices.Contains(OwnJobs(), job)
}

// IsReservedPrefix reports whether a metric name looks like one of Rollcall's own. Confined targets cannot supply it.
func IsReservedPrefix(metric string) bool {
	prefix, _, found := strings.Cut(metric, "_")
	return found && slices.Contains([]string{"container", "kube", "kubelet", "node"}, prefix)
}

// IsMachineMetric reports whether a target without a pod may supply a metric, although Rollcall has it for the cluster's
// nodes. Alerts use container_last_seen to watch the containers of other machines.
func IsMachineMetric(metric string) bool {
	return IsExporterMetric(metric) || metric == "container_last_seen"
}

// IsExporterMetric reports whether a name looks like one of node_exporter's.
func IsExporterMetric(metric string) bool {
	return strings.HasPrefix(metric, "node_") && !strings.Contains(metric, ":")
}

// IsCollectorMetric reports whether a name belongs to one of node_exporter's collectors. Other programs use the prefix node_
// too, such as the controller manager, and OpenCost for its costs.
func IsCollectorMetric(metric string) bool {
	rest, ok := strings.CutPrefix(metric, "node_")
	if !ok || strings.Contains(metric, ":") || strings.HasSuffix(metric, "_cost") {
		return false
	}
	subsystem, _, _ := strings.Cut(rest, "_")
	return slices.Contains([]string{
		"arp", "bcache", "bonding", "btrfs", "buddyinfo", "cgroups", "cooling", "cpu", "disk", "dmi", "drbd", "drm", "edac", "entropy",
		"ethtool", "fibrechannel", "filesystem", "forks", "hwmon", "infiniband", "interrupts", "ipvs", "ksmd", "lnstat", "logind", "md",
		"memory", "mountstats", "netstat", "network", "nf", "nfs", "nfsd", "ntp", "nvme", "os", "perf", "power", "pressure", "processes",
		"procs", "qdisc", "rapl", "schedstat", "selinux", "slabinfo", "sockstat", "softirqs", "softnet", "sysctl", "systemd", "tape", "tcp",
		"textfile", "thermal", "time", "timex", "udp", "vmstat", "watchdog", "wifi", "xfrm", "xfs", "zfs", "zoneinfo",
	}, subsystem)
}

// WorkloadOf returns the part of a pod's name that its replicas share, or "" if there is none. One job may have several
// applications, as that of the annotated pods does.
func WorkloadOf(pod string) string {
	// Kubernetes makes the hashes in names from these characters, and CronJobs add a number.
	const generated, minHash = "0123456789bcdfghjklmnpqrstvwxz", 6
	stem := pod[:max(0, strings.LastIndexByte(pod, '-'))]
	i := strings.LastIndexByte(stem, '-')
	if hash := stem[i+1:]; i > 0 && len(hash) >= minHash && strings.Trim(hash, generated) == "" {
		return stem[:i]
	}
	return stem
}

// The metrics that describe each scrape, as in Prometheus.
const (
	Up             = "up"
	ScrapeDuration = "scrape_duration_seconds"
	SamplesScraped = "scrape_samples_scraped"
	SamplesKept    = "scrape_samples_post_metric_relabeling"
	SeriesAdded    = "scrape_series_added"
)

// IsScrapeMetric reports whether a name is that of one of [ScrapeMetrics].
func IsScrapeMetric(name string) bool {
	return slices.Contains([]string{Up, ScrapeDuration, SamplesScraped, SamplesKept, SeriesAdded}, name)
}

// ScrapeMetrics describes the metrics of each scrape.
func ScrapeMetrics() []Metric {
	return []Metric{
		{Name: Up, Type: "gauge", Help: "1 if the scrape succeeded, else 0."},
		{Name: ScrapeDuration, Type: "gauge", Help: "Duration of the scrape."},
		{Name: SamplesScraped, Type: "gauge", Help: "Samples that the target returned."},
		{Name: SamplesKept, Type: "gauge", Help: "Samples that remained after metric relabelling."},
		{Name: SeriesAdded, Type: "gauge", Help: "Series that were new in the scrape."},
	}
}
