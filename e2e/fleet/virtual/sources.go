package virtual

import (
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// A madeUp is a metric of a source. Its value at a time is base + perSecond × that time in Unix seconds.
type madeUp struct {
	name            string
	base, perSecond float64
}

// madeUpMetrics are those that the built-in alerts read, sorted by name. None raises an alert.
var madeUpMetrics = []madeUp{
	{"container_cpu_cfs_throttled_periods_total", 0, 0.1},
	{"kubelet_certificate_manager_client_ttl_seconds", 200 * 24 * 3600, 0},
	{"kubelet_certificate_manager_server_ttl_seconds", 200 * 24 * 3600, 0},
	{"node_filesystem_avail_bytes", 60 << 30, 0},
	{"node_filesystem_files", 6 << 20, 0},
	{"node_filesystem_files_free", 5 << 20, 0},
	{"node_filesystem_size_bytes", 100 << 30, 0},
	{"node_memory_MemAvailable_bytes", 30 << 30, 0},
	{"node_memory_MemTotal_bytes", 64 << 30, 0},
}

func allSources() []labelled.Source { return append(labelled.Sources(), labelled.Scrape) }

// intervalOf returns the time between two readings of a source.
func intervalOf(source labelled.Source, resolution time.Duration) time.Duration {
	switch source {
	case labelled.Proc, labelled.Host:
		return resolution
	case labelled.Scrape:
		return labelled.ScrapeSlot
	}
	return time.Minute
}

// sourceFormulas returns the series of a node's sources. Only the containers of the given block have series.
func sourceFormulas(r *ring, block int64) (all []formula) {
	for _, m := range madeUpMetrics {
		source := labelled.FamilyOf(m.name).Source
		stepMs := intervalOf(source, r.cast.cfg.Resolution).Milliseconds()
		for _, set := range labelSets(r, m.name, source, block) {
			all = append(all, formula{labels: set, source: source, stepMs: stepMs, endMs: math.MaxInt64, base: m.base, perSecond: m.perSecond})
		}
	}
	return all
}

// labelSets returns the sorted series of a metric in a block. A node has two file systems.
func labelSets(r *ring, metric string, source labelled.Source, block int64) (all []labels.Labels) {
	node := nodeName(r.node)
	add := func(pairs ...string) {
		all = append(all, labels.FromStrings(append(pairs, "__name__", metric, "node", node, "instance", node)...))
	}
	switch source {
	case labelled.Proc:
		add("job", "node-exporter")
	case labelled.Host:
		add("job", "node-exporter", "device", "/dev/sda1", "fstype", "ext4", "mountpoint", "/")
		add("job", "node-exporter", "device", "/dev/sdb1", "fstype", "ext4", "mountpoint", "/var/lib")
	case labelled.Kubelet:
		add("job", "kubelet", "metrics_path", "/metrics")
	case labelled.Cadvisor:
		for _, a := range r.present(block).actors {
			for _, container := range a.life.names {
				add("job", "kubelet", "metrics_path", "/metrics/cadvisor", "namespace", a.ref.Namespace, "pod", a.ref.Name, "container", container)
			}
		}
	}
	slices.SortFunc(all, labels.Compare)
	return slices.CompactFunc(all, labels.Equal) // A StatefulSet's pod may follow one of the same name.
}
