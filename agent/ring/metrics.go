package ring

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	append  prometheus.Histogram
	written prometheus.Counter
	errors  prometheus.Counter
	refused prometheus.Counter
	lost    prometheus.Counter
	dropped prometheus.Counter
	// setAside counts damaged stores.
	setAside prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, r *Ring) *metrics {
	reg.MustRegister(statusCollector{r})
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(reg).NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	return &metrics{
		append: promauto.With(reg).NewHistogram(prometheus.HistogramOpts{
			Name: "rollcall_ring_append_seconds",
			Help: "Time to append one slot, including the write to disk.",
			// From an NVMe disk's sync to a network disk that is stuck.
			Buckets: []float64{.0003, .001, .003, .01, .03, .1, .3, 1, 3, 10},
		}),
		written:  counter("rollcall_ring_record_bytes_total", "Bytes of records written for the open block."),
		errors:   counter("rollcall_ring_errors_total", "Errors of the store: opening, writing, background work, damage."),
		refused:  counter("rollcall_ring_refused_groups_total", "Pods whose samples could not be encoded and are not in the ring."),
		lost:     counter("rollcall_ring_lost_blocks_total", "Closed blocks dropped from memory because the store could not be written for too long."),
		dropped:  counter("rollcall_ring_dropped_blocks_total", "Blocks deleted early to keep the directory within --max-disk."),
		setAside: counter("rollcall_ring_damaged_stores_total", "Damaged stores that were set aside; their readable data was kept."),
	}
}

// statusCollector derives its gauges from the ring's Status, so that the two agree.
type statusCollector struct{ ring *Ring }

func gauge(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }

func (c statusCollector) descs() [9]*prometheus.Desc {
	return [9]*prometheus.Desc{
		gauge("rollcall_ring_memory_only", "1 while samples are kept in memory because the store cannot be written."),
		gauge("rollcall_ring_disk_bytes", "Size of the store on disk, its log included."),
		gauge("rollcall_ring_set_aside_bytes", "Size of the stores that were set aside, damaged or another node's."),
		gauge("rollcall_ring_max_disk_bytes", "Size limit of the data directory (--max-disk)."),
		gauge("rollcall_ring_free_bytes", "Free space on the file system, as of the last write; 0 if unknown."),
		gauge("rollcall_ring_blocks", "Blocks on disk."),
		gauge("rollcall_ring_unstored_slots", "Slots with samples that are not on disk."),
		gauge("rollcall_ring_oldest_slot_seconds", "Oldest slot with samples, in Unix seconds; 0 if none."),
		gauge("rollcall_ring_newest_slot_seconds", "Newest slot with samples, in Unix seconds; 0 if none."),
	}
}

func (c statusCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs() {
		ch <- d
	}
}

func (c statusCollector) Collect(ch chan<- prometheus.Metric) {
	s := c.ring.Status()
	memory := 0.0
	if s.State != OnDisk {
		memory = 1
	}
	aside := 0.0
	for _, a := range s.SetAside {
		aside += float64(a.Bytes)
	}
	values := [...]float64{memory, float64(s.DiskBytes), aside, float64(s.MaxDisk), float64(s.FreeBytes), float64(len(s.Blocks)), float64(s.Unstored), float64(s.Oldest), float64(s.Newest)}
	for i, d := range c.descs() {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, values[i])
	}
}
