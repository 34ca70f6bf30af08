package promcompat

import (
	"bufio"
	"fmt"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// metrics is the handler of /metrics. It reads the samples once per family, and holds one pod at a
// time, because the text for a large fleet is about 80 MB.
type metrics struct {
	fleet      query.Source
	resolution time.Duration
	timeout    time.Duration
}

// columns are the metrics that are read. As in metrics.k8s.io, CPU is the mean over a window if one
// is available.
var columns = []model.Metric{model.CPUMean, model.CPU, model.WorkingSet}

// A family is a metric of nodes or pods, in a base unit. Its value is the first of its columns that
// is present.
type family struct {
	name, help string
	columns    []int
	perBase    float64
}

var (
	perCore = float64(model.CPU.Describe().Unit.PerBase)
	ofNodes = []family{
		{"kube_metrics_server_node_cpu", "CPU that a node uses (cores).", []int{0, 1}, perCore},
		{"kube_metrics_server_node_mem", "Memory that a node uses, its working set (bytes).", []int{2}, 1},
	}
	ofPods = []family{
		{"kube_metrics_server_pod_cpu", "CPU that a pod's container uses (cores).", []int{0, 1}, perCore},
		{"kube_metrics_server_pod_mem", "Memory that a pod's container uses, its working set (bytes).", []int{2}, 1},
	}
)

// value returns the value of a series that holds only its newest point.
func (f *family) value(s *query.Series) (x float64, ok bool) {
	for i := range s.Points() {
		p := &s.Points()[i]
		for _, c := range f.columns {
			if p.Has&(1<<c) != 0 {
				return float64(s.Values(p)[c]) / f.perBase, true
			}
		}
	}
	return 0, false
}

func (m *metrics) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var series [2]*query.Reader // of nodes, of pods
	known := false
	for i := range series {
		q := query.Request{Query: model.Query{Pods: i == 1, NoOwn: i == 1, Metrics: model.MetricsOf(columns...)}, Timeout: m.timeout}
		q.Newest(m.resolution)
		a, err := m.fleet.Select(r.Context(), q)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		defer a.Close()
		known = known || a.Any()
		if i == 1 && !known {
			http.Error(w, noSamples(&a.Coverage), http.StatusServiceUnavailable)
			return
		}
		series[i] = query.NewReader(q, a, columns)
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	out := bufio.NewWriterSize(w, 32<<10)
	for _, f := range ofNodes {
		writeHeader(out, f)
		for s := range series[0].Series() {
			if x, ok := f.value(s); ok && writeLine(out, f.name, x, "node", s.Node) != nil {
				return
			}
		}
	}
	for _, f := range ofPods {
		writeHeader(out, f)
		for s := range series[1].Series() {
			// The label ip is empty, because only the API server has a pod's address.
			if x, ok := f.value(s); ok && s.Container != "" &&
				writeLine(out, f.name, x, "node", s.Node, "pod", s.Pod, "ip", "", "container", s.Container, "namespace", s.Namespace) != nil {
				return
			}
		}
	}
	_ = out.Flush() // fails if the client disconnects
}

// noSamples explains why no node has samples.
func noSamples(c *coverage.Coverage) string {
	if len(c.Missing) == 0 {
		return "No node is known yet; see /debug/roster of this aggregator."
	}
	first := c.Missing[0]
	return fmt.Sprintf("None of %d nodes has reported its usage; %s: %s: %s", c.Expected, first.Node, first.Outcome, first.Err)
}
