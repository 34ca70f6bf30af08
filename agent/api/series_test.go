package api

import (
	"log/slog"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// collected returns two readings of three sources, the second at the current time. The pod "ended" is
// only in the first.
func collected() *labelledtest.Memory {
	sample := func(name string, v float64, pairs ...string) labelled.Sample {
		return labelledtest.Sample(name, v, append(pairs, "node", "node-1", "instance", "node-1")...)
	}
	throttled := func(pod string, v float64) labelled.Sample {
		return sample("container_cpu_cfs_throttled_periods_total", v,
			"namespace", "shop", "pod", pod, "container", "app", "image", "unknown", "job", "kubelet", "metrics_path", "/metrics/cadvisor")
	}
	var histograms []labelled.Sample
	for _, operation := range []string{"create", "sync"} {
		part := func(suffix string, v float64, pairs ...string) labelled.Sample {
			return sample("kubelet_pod_worker_duration_seconds"+suffix, v, append(pairs, "operation_type", operation, "job", "kubelet", "metrics_path", "/metrics")...)
		}
		histograms = append(histograms,
			part("_bucket", 1, "le", "2.5"), part("_bucket", 3, "le", "10.0"), part("_bucket", 4, "le", "+Inf"), part("_count", 4), part("_sum", 31.5))
	}
	m, now := &labelledtest.Memory{}, time.Now().Unix()
	m.Append(labelledtest.Batch(labelled.Cadvisor, now-60, time.Minute, throttled("ended", 1), throttled("pay", 2)))
	m.Append(labelledtest.Batch(labelled.Cadvisor, now, time.Minute, throttled("pay", 7)))
	m.Append(labelledtest.Batch(labelled.Kubelet, now, time.Minute, histograms...))
	m.Append(labelledtest.Batch(labelled.Proc, now, 30*time.Second, sample("node_load1", 0.5, "job", "node-exporter", "kubernetes_node", "node-1")))
	return m
}

func seriesHandler(kubePrometheus bool) http.Handler {
	return Series(exposition.Target{Node: "node-1", KubePrometheus: kubePrometheus}, collected(), slog.New(slog.DiscardHandler))
}

func TestSeriesExposition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		golden.Compare(t, "series.txt", get(seriesHandler(false), "/metrics/series").Body.String())
		golden.Compare(t, "series-kube-prometheus.txt", get(seriesHandler(true), "/metrics/series").Body.String())
	})
}

func TestSeriesSelection(t *testing.T) {
	const cadvisor, kubelet, proc = "container_cpu_cfs_throttled_periods_total", "kubelet_pod_worker_duration_seconds", "node_load1"
	for name, c := range map[string]struct {
		query  string
		age    time.Duration
		status int
		want   []string
	}{
		"two sources":        {"?source=proc&source=kubelet", 0, 200, []string{kubelet, proc}},
		"a source is off":    {"?source=host", 0, 200, nil},
		"an unknown source":  {"?source=cpu", 0, 400, nil},
		"one reading missed": {"", time.Minute, 200, []string{cadvisor, kubelet, proc}},
		"proc is too old":    {"", 80 * time.Second, 200, []string{cadvisor, kubelet}},
		"all are too old":    {"", 3 * time.Minute, 200, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := seriesHandler(false)
				time.Sleep(c.age)
				w := get(h, "/metrics/series"+c.query)
				var got []string
				for line := range strings.Lines(w.Body.String()) {
					if strings.HasPrefix(line, "# TYPE ") {
						got = append(got, strings.Fields(line)[2])
					}
				}
				if w.Code != c.status || !slices.Equal(got, c.want) {
					t.Errorf("%d %q, want %d %q", w.Code, got, c.status, c.want)
				}
			})
		})
	}
}

func TestSeriesPassPromtool(t *testing.T) {
	testenv.OptionalProgram(t, "promtool")
	if _, err := exec.LookPath("promtool"); err != nil {
		testenv.Missing(t, "promtool is not installed")
	}
	check := exec.CommandContext(t.Context(), "promtool", "check", "metrics")
	synctest.Test(t, func(*testing.T) { check.Stdin = get(seriesHandler(true), "/metrics/series").Body })
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// A name in both would reach a store twice, or with samples out of order.
func TestSeriesAndResourceShareNoName(t *testing.T) {
	for _, f := range append(exposition.Agent.Families(), exposition.Family{Name: exposition.StartTime}) {
		if labelled.FamilyOf(f.Name) != nil {
			t.Errorf("%s is in both", f.Name)
		}
	}
}
