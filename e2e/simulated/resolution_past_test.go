package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// pastQueries are computed by nodes or by the aggregator, from metrics of each slot, rare ones and sources.
var pastQueries = []string{
	`container_memory_working_set_bytes{container="app"}`,
	`sum by (node) (container_memory_working_set_bytes)`,
	`sum by (node) (rate(container_cpu_usage_seconds_total[20m]) and container_cpu_usage_seconds_total)`,
	`sum by (node) (max_over_time(container_memory_working_set_bytes[6m]))`,
	`rate(container_network_receive_bytes_total[5m])`,
	`sum by (node) (rate(container_network_receive_bytes_total[5m]))`,
	`count by (node) (container_network_receive_bytes_total)`,
	`node_time_seconds{node="node-3"}`,
	`rate(node_cpu_seconds_total{node="node-3",mode="idle"}[20m])`,
	`sum by (node) (rate(container_cpu_cfs_periods_total{node="node-1"}[1m]))`,
	`up`,
}

// sampleValue matches the value of a sample in a response of PromQL.
var sampleValue = regexp.MustCompile(`"[0-9.]+"\]`)

// values returns a response without its coverage and warnings. Values have six digits, because nodes and
// the engine round differently.
func (a *aggregator) values(path string) string {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(a.fleet.t.Context(), http.MethodGet, path, nil))
	var got struct{ Data, Items, Sum, PeakStep json.RawMessage }
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != http.StatusOK {
		a.fleet.t.Fatalf("%s: %d %s", path, w.Code, w.Body)
	}
	return sampleValue.ReplaceAllStringFunc(fmt.Sprintf("%s", got), func(text string) string {
		v, _ := strconv.ParseFloat(text[1:len(text)-2], 64)
		return fmt.Sprintf("%.6g]", v)
	})
}

// pastPaths returns requests about the time between two seconds of a fleet.
func pastPaths(from, to int64) (paths []string) {
	for _, text := range pastQueries {
		text = url.QueryEscape(text)
		paths = append(paths, fmt.Sprintf("/api/v1/query_range?start=%d&end=%d&step=35&query=%s", from, to, text))
		for at := to - 300; at < to; at += 70 {
			paths = append(paths, fmt.Sprintf("/api/v1/query?time=%d&query=%s", at, text))
		}
	}
	for _, level := range []string{"nodes", "namespaces", "pods"} {
		paths = append(paths, fmt.Sprintf("/api/v1/top/%s?start=%d&end=%d", level, from, to))
		paths = append(paths, fmt.Sprintf("/api/v1/top/%s?start=%d&end=%d&step=15m&agg=max", level, from, to))
	}
	return paths
}

// The aggregator evaluates for node-3, whose agent has no capabilities. The kubelet of node-2 is down for a while.
func TestResolutionDoesNotChangeThePast(t *testing.T) {
	testResolutionDoesNotChangeThePast(t, [][2]int64{{60, 15}, {15, 60}, {300, 15}})
}

func TestResolutionDoesNotChangeThePast_Slow(t *testing.T) {
	testenv.Slow(t, "tries more resolutions")
	testResolutionDoesNotChangeThePast(t, [][2]int64{{10, 45}, {45, 5}, {15, 300}})
}

// testResolutionDoesNotChangeThePast takes pairs of an old and a new resolution, in seconds.
func testResolutionDoesNotChangeThePast(t *testing.T, changes [][2]int64) {
	t.Parallel()
	for _, change := range changes {
		before, after := time.Duration(change[0])*time.Second, time.Duration(change[1])*time.Second
		t.Run(fmt.Sprint(before, " to ", after), func(t *testing.T) {
			t.Parallel()
			inFleet(t, nil, func(f *fleet) {
				f.released = []string{"node-3"}
				var apps []*entity
				for _, name := range []string{"node-1", "node-2", "node-3"} {
					n := f.join(name)
					n.every = before
					pod := "shop/web-" + name + "/web-" + name
					apps = append(apps, f.run(n, pod, "app")...)
					n.add(pod, "", schedule{10, 0}).saying(func(s *model.Sample) {
						measured, _ := s.Get(model.Measured)
						s.Set(model.NetworkRx, 1000*(measured-uint64(f.epoch)))
					})
				}
				f.node().enableSources()
				f.begin()
				for _, a := range f.all {
					a.every = before
					a.restart()
				}

				// Times are in units that grow with the interval.
				unit := max(150, 2*change[0])
				f.until(4*unit + 20)
				for _, app := range apps {
					app.uses(usage{900 * milli, 512 * mebi})
				}
				f.until(4*unit + 20 + change[0])
				for _, app := range apps {
					app.uses(usual)
				}
				f.nodes["node-2"].failing(errDown)
				f.until(8 * unit)
				f.nodes["node-2"].failing(nil)
				f.until(16 * unit)

				paths := pastPaths(f.epoch+3*unit, f.epoch+11*unit+44)
				want := map[string]string{}
				for _, path := range paths {
					want[path] = f.all[0].values(path)
				}
				compare := func(when string) {
					for _, path := range paths {
						if got := f.all[0].values(path); got != want[path] {
							f.t.Errorf("%s, %s:\n%s\nwas\n%s", when, path, got, want[path])
						}
					}
				}
				f.all[0].every = after
				f.all[0].restart()
				f.until(17 * unit)
				compare("after the aggregator's change")
				for _, name := range f.expected.Nodes() {
					f.nodes[name].every = after
					f.nodes[name].restart(true)
				}
				f.until(20 * unit)
				f.all[0].restart() // It has cached the results.
				f.until(21 * unit)
				compare("after the agents' change")
			})
		})
	}
}
