package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// prometheusFamilies are what agents expose, the column that each is told from, and
// how many of the column's unit are one of its own. They are written down again here,
// so that a mistake in the catalogue is found.
var prometheusFamilies = map[string]struct {
	column string
	per    float64
}{
	"container_cpu_usage_seconds_total":               {"cpuTotal", 1e9},
	"container_fs_limit_bytes":                        {"rootfsCapacity", 1},
	"container_fs_usage_bytes":                        {"rootfs", 1},
	"container_memory_rss":                            {"rss", 1},
	"container_memory_swap":                           {"swap", 1},
	"container_memory_usage_bytes":                    {"memoryUsage", 1},
	"container_memory_working_set_bytes":              {"memory", 1},
	"container_network_receive_bytes_total":           {"networkRx", 1},
	"container_network_receive_errors_total":          {"networkRxErrors", 1},
	"container_network_transmit_bytes_total":          {"networkTx", 1},
	"container_network_transmit_errors_total":         {"networkTxErrors", 1},
	"container_pressure_cpu_stalled_seconds_total":    {"psiCpuFull", 1e6},
	"container_pressure_cpu_waiting_seconds_total":    {"psiCpuSome", 1e6},
	"container_pressure_io_stalled_seconds_total":     {"psiIoFull", 1e6},
	"container_pressure_io_waiting_seconds_total":     {"psiIoSome", 1e6},
	"container_pressure_memory_stalled_seconds_total": {"psiMemoryFull", 1e6},
	"container_pressure_memory_waiting_seconds_total": {"psiMemorySome", 1e6},
	"container_swap_usage_bytes":                      {"swap", 1},
	"kubelet_container_log_filesystem_used_bytes":     {"logs", 1},
	"kubelet_volume_stats_available_bytes":            {"rootfsAvailable", 1},
	"kubelet_volume_stats_capacity_bytes":             {"rootfsCapacity", 1},
	"kubelet_volume_stats_inodes":                     {"rootfsInodes", 1},
	"kubelet_volume_stats_inodes_free":                {"rootfsInodesFree", 1},
	"kubelet_volume_stats_inodes_used":                {"volumeInodesUsed", 1},
	"kubelet_volume_stats_used_bytes":                 {"volumeUsed", 1},
	"node_cpu_usage_seconds_total":                    {"cpuTotal", 1e9},
	"node_memory_working_set_bytes":                   {"memory", 1},
	"node_swap_usage_bytes":                           {"swap", 1},
	"pod_cpu_usage_seconds_total":                     {"cpuTotal", 1e9},
	"pod_ephemeral_storage_usage_bytes":               {"ephemeral", 1},
	"pod_memory_working_set_bytes":                    {"memory", 1},
	"pod_swap_usage_bytes":                            {"swap", 1},
}

// TestPrometheus_Slow has a real Prometheus scrape three agents, one of which restarts, and
// compares all that it has stored with what the stand-ins served.
func TestPrometheus_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	r := startFleet(t, 48, Config{Nodes: 3, Pods: 10, Resolution: fastSlots})
	began := time.Now().Unix()
	p := startPrometheus(t, r)
	restarted := r.nodes[1]
	p.awaitSamples(restarted.name, 8)
	r.order("/nodes/node-2/agent?action=stop")
	r.order("/nodes/node-2/agent?action=start")
	back := time.Now().Unix()
	r.eventually("Prometheus has samples since the restart", func() bool {
		samples := p.ask(fmt.Sprintf(`node_cpu_usage_seconds_total{node=%q}[5m]`, restarted.name))
		return len(samples) == 1 && int64(samples[0].last().at) > back+5
	})

	t.Run("values", func(t *testing.T) { judgePrometheus(t, r, p, began) })
	t.Run("as metrics-server-prom", func(t *testing.T) { judgeCompat(t, r, p, began) })
	t.Run("rate over a restart", func(t *testing.T) {
		selector := fmt.Sprintf(`node_cpu_usage_seconds_total{node=%q}`, restarted.name)
		raw := p.ask(selector + `[5m]`)
		if len(raw) != 1 {
			t.Fatalf("%d series, want one", len(raw))
		}
		window := fmt.Sprintf(`%s[5m] @ %f`, selector, raw[0].last().at) // more samples come meanwhile
		rate, resets := p.ask(`rate(`+window+`)`), p.ask(`resets(`+window+`)`)
		if len(rate) != 1 || len(resets) != 1 {
			t.Fatalf("%d rates, %d resets: want one each", len(rate), len(resets))
		}
		n, first, last := float64(len(raw[0].Values)), raw[0].Values[0], raw[0].last()
		// rate() goes on before the first sample, for half the distance of two.
		least := (last.x - first.x) / 300
		most := least * n / (n - 1) * 1.001
		if got := rate[0].last().x; got < least || got > most || least <= 0 || resets[0].last().x != 0 {
			t.Errorf("rate %v, want %v to %v; %v resets", got, least, most, resets[0].last().x)
		}
	})
	t.Run("queries", func(t *testing.T) { judgeQueries(t, r, p) })
	t.Run("remote read", func(t *testing.T) { judgeRemoteRead(t, r) })
	t.Run("federation", func(t *testing.T) { judgeFederation(t, r) })
	t.Run("client_golang", func(t *testing.T) { judgeClient(t, r) })
	t.Run("nothing was refused", func(t *testing.T) {
		own := body(t, p.url+"/metrics")
		for _, counter := range []string{"duplicate_timestamp", "out_of_order", "out_of_bounds"} {
			if line := "\nprometheus_target_scrapes_sample_" + counter + "_total 0\n"; !strings.Contains(own, line) {
				t.Errorf("samples were refused: %s", counter)
			}
		}
	})
	t.Run("promtool", func(t *testing.T) {
		federated := rollcall(r).url + "/federate?match[]=" + url.QueryEscape(`{__name__=~"(container|pod)_.+"}`) // others have names that promtool dislikes
		for _, url := range []string{"http://" + restarted.cfg.MetricsListen + "/metrics/resource", compatURL(r) + "/metrics", federated} {
			check := exec.CommandContext(t.Context(), "promtool", "check", "metrics")
			check.Stdin = strings.NewReader(body(t, url))
			if said, err := check.CombinedOutput(); err != nil || len(said) > 0 {
				t.Errorf("%s: %v: %s", url, err, said)
			}
		}
		for _, args := range [][]string{
			{"query", "instant", rollcall(r).url, `sum(up{job="kubelet"})`}, {"query", "range", rollcall(r).url + "/prometheus", "up"},
			{"query", "series", "--match=up", rollcall(r).url}, {"query", "labels", rollcall(r).url, "node"},
		} {
			said, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput()
			if err != nil || len(said) == 0 {
				t.Errorf("%s: %v: %s", args, err, said)
			}
		}
	})
}

// judgePrometheus compares every sample since then with the truth of its node.
func judgePrometheus(t *testing.T, r *running, p *promServer, since int64) {
	type measurement struct {
		node, namespace, pod, claim, container, column string
		at                                             int64 // Unix seconds
	}
	stored := p.ask(`{__name__=~"(container|pod|node|kubelet)_.+",__name__!="container_start_time_seconds",job="agents"}[5m]`)
	truth := map[measurement][]uint64{}
	for _, n := range r.nodes {
		for _, slot := range n.kubelet.Truth(since-60, time.Now().Unix()).Slots {
			for _, e := range slot.Entities {
				at := slot.Slot // of what has no time
				if measured, ok := e.Values["measured"]; ok {
					at = int64(measured)
				}
				for column, x := range e.Values {
					m := measurement{n.name, e.Namespace, e.Pod, "", e.Container, column, at}
					truth[m] = append(truth[m], x)
				}
			}
			for _, v := range slot.Volumes {
				for column, x := range v.Values {
					m := measurement{n.name, v.Namespace, "", v.Pod, "", column, slot.Slot}
					truth[m] = append(truth[m], x)
				}
			}
		}
	}
	compared := map[string]int{}
	for _, s := range stored {
		name := s.Metric["__name__"]
		f, ok := prometheusFamilies[name]
		if !ok {
			t.Fatalf("%s is not expected", name)
		}
		for _, v := range s.Values {
			m := measurement{s.Metric["node"], s.Metric["namespace"], s.Metric["pod"], s.Metric["persistentvolumeclaim"], s.Metric["container"], f.column, int64(v.at)}
			if !slices.ContainsFunc(truth[m], func(x uint64) bool { return float64(x)/f.per == v.x }) {
				t.Fatalf("%v at %v is %v, the kubelet said %v", s.Metric, v.at, v.x, truth[m])
			}
			compared[name+" of "+m.node]++
		}
	}
	for name := range maps.Keys(prometheusFamilies) {
		for _, n := range r.nodes {
			if compared[name+" of "+n.name] == 0 {
				t.Errorf("no samples of %s of %s", name, n.name)
			}
		}
	}
}

// compatURL is where the first aggregator takes the place of metrics-server-prom.
func compatURL(r *running) string { return "http://" + at(r.aggregators[0].addr, compatPort) }

// judgeCompat compares what was scraped there with the truth. These samples have the time
// of the scrape, so each has to be one that its node or container has had.
func judgeCompat(t *testing.T, r *running, p *promServer, since int64) {
	type entity struct{ node, namespace, pod, container string }
	type measurement struct{ at, total uint64 }
	stored := p.ask(`{__name__=~"kube_metrics_server_.+"}[5m]`)
	cores, bytes := map[entity][]float64{}, map[entity][]float64{}
	for _, n := range r.nodes {
		earlier := map[entity][]measurement{}
		for _, slot := range n.kubelet.Truth(since-60, time.Now().Unix()).Slots {
			for _, s := range slot.Entities {
				e := entity{n.name, s.Namespace, s.Pod, s.Container}
				bytes[e] = append(bytes[e], float64(s.Values["memory"]))
				cores[e] = append(cores[e], float64(s.Values["cpu"])/1e9)
				// Or the mean by the counter, since the start or the last measurement that the agent
				// has: of a busy machine it may lack some.
				now := measurement{s.Values["measured"], s.Values["cpuTotal"]}
				for _, before := range earlier[e] {
					if 0 < before.at && before.at < now.at && before.total <= now.total {
						cores[e] = append(cores[e], float64((now.total-before.total)/(now.at-before.at))/1e9)
					}
				}
				if age := now.at - uint64(s.Start); s.Start > 0 && age > 0 {
					cores[e] = append(cores[e], float64(now.total/age)/1e9)
				}
				earlier[e] = append(earlier[e][max(0, len(earlier[e])-4):], now)
			}
		}
	}
	compared := map[string]int{}
	for _, s := range stored {
		name, truth := s.Metric["__name__"], cores
		if strings.HasSuffix(name, "_mem") {
			truth = bytes
		}
		e := entity{s.Metric["node"], s.Metric["namespace"], s.Metric["pod"], s.Metric["container"]}
		for _, v := range s.Values {
			if !slices.Contains(truth[e], v.x) {
				t.Fatalf("%v is %v, the kubelet said %v", s.Metric, v.x, truth[e])
			}
			compared[name+" of "+e.node]++
		}
	}
	for _, name := range []string{"kube_metrics_server_node_cpu", "kube_metrics_server_node_mem", "kube_metrics_server_pod_cpu", "kube_metrics_server_pod_mem"} {
		for _, n := range r.nodes {
			if compared[name+" of "+n.name] == 0 {
				t.Errorf("no samples of %s of %s", name, n.name)
			}
		}
	}
}

// A promServer is a Prometheus that scrapes a fleet's agents.
type promServer struct {
	r   *running
	url string
}

// promLookback is short: Prometheus has no samples of what ended before it began.
const promLookback = 5 * time.Second

// startPrometheus starts one that ends with the test. Its port is not the usual one,
// where Debian's service may be.
func startPrometheus(t *testing.T, r *running) *promServer {
	t.Helper()
	var config strings.Builder
	config.WriteString("scrape_configs:\n- job_name: agents\n  metrics_path: /metrics/resource\n  honor_labels: true\n  scrape_interval: 400ms\n  scrape_timeout: 400ms\n  static_configs:\n")
	for _, n := range r.nodes {
		fmt.Fprintf(&config, "  - targets: [%q]\n    labels: {instance: %s}\n", n.cfg.MetricsListen, n.name)
	}
	fmt.Fprintf(&config, "- job_name: kubernetes\n  scrape_interval: 1s\n  scrape_timeout: 1s\n  static_configs:\n  - targets: [%q]\n", strings.TrimPrefix(compatURL(r), "http://"))
	return runPrometheus(t, r, "19090", config.String())
}

// runPrometheus runs one until the test ends.
func runPrometheus(t *testing.T, r *running, port, config string) *promServer {
	t.Helper()
	server := promtest.Run(t, r.cfg.Listen.Addr().String()+":"+port, config, "--query.lookback-delta="+promLookback.String())
	return &promServer{r, server.URL}
}

// A promSeries is one series of an answer; of an instant vector it has one value.
type promSeries struct {
	Metric map[string]string
	Values []promValue
	Value  promValue
}

func (s *promSeries) last() promValue {
	if len(s.Values) == 0 {
		return s.Value
	}
	return s.Values[len(s.Values)-1]
}

type promValue struct{ at, x float64 }

func (v *promValue) UnmarshalJSON(b []byte) (err error) {
	var text string
	if err := json.Unmarshal(b, &[]any{&v.at, &text}); err != nil {
		return err
	}
	v.x, err = strconv.ParseFloat(text, 64)
	return err
}

// ask evaluates an expression now.
func (p *promServer) ask(expression string) []promSeries {
	p.r.t.Helper()
	return p.post("/api/v1/query", url.Values{"query": {expression}})
}

func (p *promServer) post(path string, form url.Values) []promSeries {
	p.r.t.Helper()
	resp, err := client().PostForm(p.url+path, form)
	if err != nil {
		p.r.t.Fatal(err)
	}
	defer resp.Body.Close()
	var a struct {
		Error string
		Data  struct{ Result []promSeries }
	}
	if err := json.NewDecoder(resp.Body).Decode(&a); err != nil || a.Error != "" {
		p.r.t.Fatalf("%s: %v %s", form, err, a.Error)
	}
	return a.Data.Result
}

// awaitSamples waits until there are so many of the node.
func (p *promServer) awaitSamples(node string, n int) {
	p.r.t.Helper()
	p.r.eventually(fmt.Sprintf("Prometheus has %d samples of %s", n, node), func() bool {
		s := p.ask(fmt.Sprintf(`node_cpu_usage_seconds_total{node=%q}[5m]`, node))
		return len(s) == 1 && len(s[0].Values) >= n
	})
}
