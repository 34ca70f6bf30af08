package kubelets

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/track"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A resourcePage writes a node's /metrics/resource, with the families, order and number format
// of Kubernetes 1.36. The values are made up, and change with every measurement.
type resourcePage struct {
	node       int
	pods       []string // labels, "namespace=…,pod=…"
	containers []string // labels, of the container first
	began      time.Time

	mu    sync.Mutex
	track *track.Track // of the node, for the times of measurements
}

// began is when all containers have started, before now.
const began = 36 * time.Hour

func newResourcePage(node int, pods []virtual.Resident, recording *track.Recording, now time.Time) *resourcePage {
	d := &resourcePage{node: node, began: now.Add(-began)}
	d.track = recording.NodeTrack(uint64(node), d.began.Unix())
	for _, p := range pods {
		pod := fmt.Sprintf("namespace=%q,pod=%q}", p.Namespace, p.Name)
		d.pods = append(d.pods, "{"+pod)
		for _, name := range p.Containers {
			d.containers = append(d.containers, fmt.Sprintf("{container=%q,", name)+pod)
		}
	}
	return d
}

// measure returns the time of the values for a request that arrives now. They lag as in the recording, which the summary
// follows too. Without that, metrics-server would seem to serve fresher values than from a real kubelet.
func (d *resourcePage) measure(now time.Time) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	measured, _ := d.track.Next(now.Unix())[0].Get(model.Measured)
	return time.Unix(int64(measured), 0)
}

// append writes the values that were measured at a moment.
func (d *resourcePage) append(b []byte, now time.Time) []byte {
	at := now.UnixMilli()
	up := now.Sub(d.began)
	// Nanoseconds of CPU: each has its own share of a core, a thousandth and more.
	cpu := func(i int) float64 { return float64(int64(up)/1000*int64(1+(d.node+7*i)%50)) / 1e9 }
	memory := func(i int) float64 { return float64(4096 * (500 + (d.node*31+i*977+int(at/1000))%9000)) }
	zero := func(int) float64 { return 0 }
	started := func(i int) float64 { return float64(d.began.UnixNano()+int64(i)*1_000_003) / 1e9 }

	b = family(b, "container_cpu_usage_seconds_total", "[STABLE] Cumulative cpu time consumed by the container in core-seconds", "counter", d.containers, cpu, at)
	b = family(b, "container_memory_working_set_bytes", "[STABLE] Current working set of the container in bytes", "gauge", d.containers, memory, at)
	b = family(b, "container_start_time_seconds", "[STABLE] Start time of the container since unix epoch in seconds", "gauge", d.containers, started, 0)
	b = family(b, "container_swap_limit_bytes", "[ALPHA] Current amount of the container swap limit in bytes. Reported only on non-windows systems", "gauge", d.containers, zero, at)
	b = family(b, "container_swap_usage_bytes", "[ALPHA] Current amount of the container swap usage in bytes. Reported only on non-windows systems", "gauge", d.containers, zero, at)
	node := []string{""}
	b = family(b, "node_cpu_usage_seconds_total", "[STABLE] Cumulative cpu time consumed by the node in core-seconds", "counter", node, cpu, at)
	b = family(b, "node_memory_working_set_bytes", "[STABLE] Current working set of the node in bytes", "gauge", node, memory, at)
	b = family(b, "node_swap_usage_bytes", "[ALPHA] Current swap usage of the node in bytes. Reported only on non-windows systems", "gauge", node, zero, at)
	b = family(b, "pod_cpu_usage_seconds_total", "[STABLE] Cumulative cpu time consumed by the pod in core-seconds", "counter", d.pods, cpu, at)
	b = family(b, "pod_memory_working_set_bytes", "[STABLE] Current working set of the pod in bytes", "gauge", d.pods, memory, at)
	b = family(b, "pod_swap_usage_bytes", "[ALPHA] Current amount of the pod swap usage in bytes. Reported only on non-windows systems", "gauge", d.pods, zero, at)
	return family(b, "resource_scrape_error", "[STABLE] 1 if there was an error while getting container metrics, 0 otherwise", "gauge", node, zero, 0)
}

// family writes a family; at, in milliseconds, is when it was measured, 0 is
// not said.
func family(b []byte, name, help, kind string, series []string, value func(i int) float64, at int64) []byte {
	for _, s := range []string{"# HELP ", name, " ", help, "\n# TYPE ", name, " ", kind, "\n"} {
		b = append(b, s...)
	}
	for i, labels := range series {
		b = append(append(b, name...), labels...)
		b = strconv.AppendFloat(append(b, ' '), value(i), 'g', -1, 64)
		if at != 0 {
			b = strconv.AppendInt(append(b, ' '), at, 10)
		}
		b = append(b, '\n')
	}
	return b
}
