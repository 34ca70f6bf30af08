package virtual

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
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

// sources computes the labelled series of a node. It implements [labelled.Reader].
type sources struct{ ring *ring }

func (s sources) interval(source labelled.Source) time.Duration {
	if source == labelled.Proc || source == labelled.Host {
		return s.ring.cast.cfg.Resolution
	}
	return time.Minute
}

// Collections implements [labelled.Reader].
func (s sources) Collections(_ context.Context, p period.Period) (all []labelled.Collection, _ error) {
	newest := s.ring.newest()
	for _, source := range labelled.Sources() {
		interval := s.interval(source)
		end := model.SlotOf(time.Unix(newest, 0), interval) + int64(interval/time.Second)
		read := period.Set{{From: s.ring.oldest(newest), To: end}}.Within(p)
		all = append(all, labelled.Collection{Source: source, Interval: interval, Enabled: read, Stored: read})
	}
	return all, nil
}

// Select implements [labelled.Reader]. Only the present containers have series.
func (s sources) Select(_ context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		newest := s.ring.newest()
		start, end := max(start, 1000*s.ring.oldest(newest)), min(end, 1000*newest)
		for _, m := range madeUpMetrics {
			if slices.ContainsFunc(matchers, func(c *labels.Matcher) bool { return c.Name == "__name__" && !c.Matches(m.name) }) {
				continue
			}
			series := labelled.Series{Source: labelled.FamilyOf(m.name).Source}
			series.Interval = s.interval(series.Source)
			step := series.Interval.Milliseconds()
			for _, series.Labels = range s.labelSets(m.name, series.Source, newest) {
				if slices.ContainsFunc(matchers, func(c *labels.Matcher) bool { return !c.Matches(series.Labels.Get(c.Name)) }) {
					continue
				}
				series.Points = series.Points[:0]
				for t := (start + step - 1) / step * step; t <= end; t += step {
					series.Points = append(series.Points, aggregate.Point{T: t, V: m.base + m.perSecond*float64(t/1000)})
				}
				if len(series.Points) > 0 && !yield(series, nil) {
					return
				}
			}
		}
	}
}

// labelSets returns the sorted series of a metric in a slot. A node has two file systems.
func (s sources) labelSets(metric string, source labelled.Source, slot int64) (all []labels.Labels) {
	node := nodeName(s.ring.node)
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
		for _, a := range s.ring.present(model.BlockOf(slot)).actors {
			for _, container := range a.life.names {
				add("job", "kubelet", "metrics_path", "/metrics/cadvisor", "namespace", a.ref.Namespace, "pod", a.ref.Name, "container", container)
			}
		}
	}
	slices.SortFunc(all, labels.Compare)
	return slices.CompactFunc(all, labels.Equal) // A StatefulSet's pod may follow one of the same name.
}
