package app

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// kubePrometheusRules have the selectors of kube-prometheus.
const kubePrometheusRules = `
groups:
- name: kubelet
  interval: 1s
  rules:
  - record: memory:mebibytes
    expr: sum(container_memory_working_set_bytes{job="kubelet", metrics_path="/metrics/cadvisor", image!=""}) / 2^20
  - record: cpu:cores
    expr: sum(irate(container_cpu_usage_seconds_total{job="kubelet", metrics_path="/metrics/cadvisor", image!=""}[5m]))
  - record: volume:mebibytes
    expr: sum(kubelet_volume_stats_used_bytes{job="kubelet", metrics_path="/metrics"}) / 2^20
`

// TestPrometheus_Slow runs an agent with a real Prometheus, as a receiver and as a scraper. One pod
// of 1000 MiB replaces another, and the sum is 1000 MiB from the first slot of the new pod.
func TestPrometheus_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	for role, host := range map[string]string{"receiver": "127.98.3.1", "scraper": "127.98.3.2"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			rules := filepath.Join(t.TempDir(), "rules.yml")
			if err := os.WriteFile(rules, []byte(kubePrometheusRules), 0o600); err != nil {
				t.Fatal(err)
			}
			config, flags := fmt.Sprintf("rule_files: [%q]\n", rules), []string{"--kube-prometheus-labels"}
			if role == "scraper" {
				config += documentedScrapeConfig(t, host+":9812")
			} else {
				flags = append(flags, "--remote-write-url=http://"+host+":19090/api/v1/write")
			}
			p := promtest.Run(t, host+":19090", config, "--web.enable-remote-write-receiver")
			var rolledOut atomic.Bool
			runAgent(t, host, func() string {
				if rolledOut.Load() {
					return "cart-new"
				}
				return "cart-old"
			}, flags...)

			for _, rule := range []string{"memory:mebibytes == 1000", "round(cpu:cores) == 2", "volume:mebibytes == 50"} {
				awaitValue(t, p, rule)
			}

			rolledOut.Store(true)
			// This family has the time of the measurement in remote write, and that of the scrape otherwise.
			first := awaitValue(t, p, `min_over_time(timestamp(container_start_time_seconds{pod="cart-new"})[1m:100ms])`)
			for _, family := range []string{"container_memory_working_set_bytes", "pod_memory_working_set_bytes"} {
				if got := awaitValue(t, p, fmt.Sprintf("sum(%s @ %.3f) / 2^20", family, first+0.01)); got != 1000 {
					t.Errorf("the sum of %s after the rollout is %v MiB, want 1000", family, got)
				}
			}
		})
	}
}

// The node's own metrics reach a real Prometheus, as a receiver and as a scraper.
func TestPrometheusGetsSources_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	for role, host := range map[string]string{"receiver": "127.98.3.3", "scraper": "127.98.3.4"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			config, flags := "", []string{"--kube-prometheus-labels", "--sources=proc"}
			if role == "scraper" {
				config = strings.ReplaceAll(documentedScrapeConfig(t, host+":9812"), "/metrics/resource", "/metrics/series")
			} else {
				flags = append(flags, "--remote-write-url=http://"+host+":19090/api/v1/write", "--remote-write-sources=proc")
			}
			p := promtest.Run(t, host+":19090", config, "--web.enable-remote-write-receiver")
			runAgent(t, host, func() string { return "cart" }, flags...)
			awaitValue(t, p, `count(node_load1{job="node-exporter", node!=""}) == 1`)
			awaitValue(t, p, `sum(rate(node_cpu_seconds_total[1m])) > 0`)
		})
	}
}

// The PodMonitor ends series in the same way as the configuration in the manual.
func TestPodMonitorTracksStaleness(t *testing.T) {
	b, err := os.ReadFile("../../manifests/components/monitoring/podmonitors.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if _, monitor, _ := strings.Cut(string(b), "name: rollcall-resource"); !strings.Contains(monitor, "\n    trackTimestampsStaleness: true\n") {
		t.Errorf("no trackTimestampsStaleness in%s", monitor)
	}
}

// documentedScrapeConfig returns the manual's configuration for the installed Prometheus, with
// an agent's address in place of service discovery.
func documentedScrapeConfig(t *testing.T, address string) string {
	t.Helper()
	manual, err := os.ReadFile("../../docs/beside-prometheus.md")
	if err != nil {
		t.Fatal(err)
	}
	text := regexp.MustCompile("(?ms)^scrape_configs:.*?^```").FindString(string(manual))
	// If Prometheus is missing, promtest.Run reports it.
	version, _ := exec.CommandContext(t.Context(), "prometheus", "--version").CombinedOutput()
	if regexp.MustCompile(`prometheus, version 2\.([0-3]?\d|4[0-7])\.`).Match(version) {
		text = regexp.MustCompile(`\S.*# before Prometheus 2\.48: `).ReplaceAllString(text, "")
	}
	var config map[string][]map[string]any
	if err := yaml.Unmarshal([]byte(strings.TrimSuffix(text, "```")), &config); err != nil || len(config["scrape_configs"]) != 1 {
		t.Fatalf("%v: %s", err, text)
	}
	job := config["scrape_configs"][0]
	delete(job, "kubernetes_sd_configs")
	job["scrape_interval"] = "1s"
	job["static_configs"] = []map[string]any{{"targets": []string{address}, "labels": map[string]string{
		"__meta_kubernetes_pod_label_app_kubernetes_io_component": "agent",
		"__meta_kubernetes_pod_container_port_name":               "metrics",
		"__meta_kubernetes_pod_node_name":                         "node-1",
	}}}
	b, err := yaml.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// runAgent runs an agent and its kubelet until the test ends. The kubelet has one pod, which
// uses 2 cores, 1000 MiB of memory and 50 MiB of a volume.
func runAgent(t *testing.T, host string, podName func() string, flags ...string) *Agent {
	t.Helper()
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	kubelet := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		now := time.Now().Truncate(time.Second)
		usage := fmt.Sprintf(`"startTime": %[1]q, "cpu": {"time": %[2]q, "usageNanoCores": 2000000000, "usageCoreNanoSeconds": %[3]d}, "memory": {"time": %[2]q, "workingSetBytes": %[4]d}`,
			start.Format(time.RFC3339), now.Format(time.RFC3339), 2*now.Sub(start), 1000<<20)
		fmt.Fprintf(w, `{"node": {%[1]s}, "pods": [{"podRef": {"namespace": "shop", "name": %[2]q, "uid": %[2]q}, %[1]s, "containers": [{"name": "app", %[1]s}],
			"volume": [{"name": "data", "usedBytes": %[3]d, "pvcRef": {"namespace": "shop", "name": "data"}}]}]}`, usage, podName(), 50<<20)
	}))
	t.Cleanup(kubelet.Close)
	address, port, _ := net.SplitHostPort(kubelet.Listener.Addr().String())
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("token"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := openAgent(t, append([]string{"--node-name=node-1", "--metric-resolution=1s", "--data-dir=" + t.TempDir(),
		"--kubelet-address=" + address, "--kubelet-port=" + port, "--kubelet-insecure-tls", "--kubelet-token-file=" + token,
		"--peer-listen=" + host + ":9810", "--local-listen=" + host + ":9811", "--metrics-listen=" + host + ":9812",
		"--gossip-bind=" + host, "--gossip-key-file=none", "--enrol=" + host + ":9810", "--tls-ca-file=none"}, flags...)...)
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- a.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return a
}

// awaitValue evaluates an expression until it has a result, and returns the first value.
func awaitValue(t *testing.T, p *promtest.Server, expression string) float64 {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		resp, err := client.PostForm(p.URL+"/api/v1/query", url.Values{"query": {expression}})
		if err != nil {
			t.Fatal(err)
		}
		var response struct {
			Error string
			Data  struct{ Result []struct{ Value [2]any } }
		}
		err = json.NewDecoder(resp.Body).Decode(&response)
		resp.Body.Close()
		if err != nil || response.Error != "" {
			t.Fatalf("%s: %v %s", expression, err, response.Error)
		}
		if result := response.Data.Result; len(result) > 0 {
			x, err := strconv.ParseFloat(fmt.Sprint(result[0].Value[1]), 64)
			if err != nil {
				t.Fatal(err)
			}
			return x
		}
	}
	t.Fatalf("%s has no result", expression)
	return 0
}
