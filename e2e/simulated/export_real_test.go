package simulated

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	prommodel "github.com/prometheus/common/model"
	core "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/e2e/harness/child"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// A storePanel is a query in a form that the dashboards of kube-prometheus-stack use. CLUSTER stands for a matcher of the
// label cluster.
type storePanel struct {
	query string
	// lingers is set if the query selects series of a node itself that its agent sends. No marker ends them when the node is removed.
	lingers bool
	// isRate is set if the store computes a rate. Engines differ in the first and the last window of a series.
	isRate bool
}

const ofCadvisor = `CLUSTER, job="kubelet", metrics_path="/metrics/cadvisor", container!="", image!=""`

var storePanels = []storePanel{
	{query: `sum by (namespace) (max by (namespace, pod, container) (node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m{CLUSTER}))`},
	{query: `sum by (pod) (node_namespace_pod_container:container_memory_working_set_bytes{CLUSTER, node=~"node-.*", container!=""})`},
	{query: `sum by (namespace) (container_memory_working_set_bytes{` + ofCadvisor + `})`},
	{query: `sum(namespace_cpu:kube_pod_container_resource_requests:sum{CLUSTER}) / sum(kube_node_status_capacity{CLUSTER, job="kube-state-metrics", resource="cpu"})`},
	{query: `sum by (pod) (cluster:namespace:pod_memory:active:kube_pod_container_resource_requests{CLUSTER, namespace="bank"})`},
	{query: `sum by (namespace) (kube_pod_owner{CLUSTER, job="kube-state-metrics"})`},
	{query: `sum by (workload, workload_type) (container_memory_working_set_bytes{` + ofCadvisor + `}
		* on (namespace, pod) group_left (workload, workload_type) namespace_workload_pod:kube_pod_owner:relabel{CLUSTER, namespace="bank"})`},
	{query: `count by (node) (kube_node_info{CLUSTER})`},
	{query: `sum(cluster:node_cpu:ratio_rate5m{CLUSTER})`},
	{query: `sum by (instance) (instance:node_cpu_utilisation:rate5m{CLUSTER, job="node-exporter"} * instance:node_num_cpu:sum{CLUSTER, job="node-exporter"})`},
	{query: `sum by (instance) (instance:node_load1_per_cpu:ratio{CLUSTER, job="node-exporter"})`},
	{query: `count by (instance) (up{CLUSTER, job="kubelet", metrics_path="/metrics"})`},
	{query: `sum(kubelet_node_name{CLUSTER, job="kubelet"})`},
	{query: `count(ALERTS{CLUSTER, alertname="Watchdog", alertstate="firing"})`},
	{query: `sum by (pod) (up{CLUSTER, job="shop/web"})`},
	{query: `sum by (instance) (node_load1{CLUSTER, job="node-exporter"})`, lingers: true},
	{query: `avg by (instance) (1 - rate(node_cpu_seconds_total{CLUSTER, job="node-exporter", mode="idle"}[2m]))`, lingers: true, isRate: true},
	{query: `sum(increase(container_cpu_cfs_throttled_periods_total{` + ofCadvisor + `}[3m])) / sum(increase(container_cpu_cfs_periods_total{` + ofCadvisor + `}[3m]))`, isRate: true},
	{query: `sum by (pod) (rate(http_requests_total{CLUSTER}[2m]))`, isRate: true},
}

// The seconds of the story of [runExportingCluster].
const firstCompared, drained, nodeRemoved, lastCompared = 480, 1640, 1700, 2160

// runExportingCluster lets a cluster write to a real store through a killed aggregator, an outage of the store and a drained
// node. It returns the cluster's own results by query, and the time at which it has begun.
func runExportingCluster(t *testing.T, writeURL, name string, podsPerNode int) (results map[string]prommodel.Matrix, epoch int64) {
	results = map[string]prommodel.Matrix{}
	prepare := func(c *churn) {
		c.exportTo(writeURL, name)
		c.enableScraping()
		c.monitor("shop", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		for _, node := range []string{"node-1", "node-2", "node-3"} {
			n := c.joinListed(node)
			n.enableSources()
			n.start()
		}
	}
	withChurn(t, 0, 1, func(c *churn) {
		var db *entity
		var apps []*application
		for _, node := range c.expected.Nodes() {
			db = c.schedule(node, "bank", "db-"+node, "StatefulSet", core.PodSpec{Containers: []core.Container{requesting("app", "1", "1Gi")}})
			apps = nil
			for i := range podsPerNode {
				apps = append(apps, c.deploy(node, "shop", fmt.Sprint("web-", node, "-", i)))
			}
		}
		c.advance(650)
		killed := c.exporter()
		killed.kill()
		c.advance(800)
		killed.start()

		c.advance(900)
		c.store.down.Store(true)
		c.advance(1320)
		c.store.down.Store(false)

		c.advance(drained)
		c.cordon("node-3")
		db.end()
		c.forget("bank/db-node-3")
		for _, app := range apps {
			c.undeploy(app)
		}
		c.advance(nodeRemoved - 5)
		c.terminate("node-3")
		c.advance(max(c.second(), nodeRemoved))
		c.remove("node-3")
		c.advance(lastCompared + 300)

		epoch = c.epoch
		for _, p := range storePanels {
			query := strings.ReplaceAll(p.query, "CLUSTER", `cluster=""`)
			data, _ := dataOf[struct{ Result prommodel.Matrix }](c.all[0], "/api/v1/query_range", comparedRange(query, epoch))
			results[p.query] = data.Result
		}
	}, prepare, builtinAlerts)
	return results, epoch
}

func comparedRange(query string, epoch int64) url.Values {
	return url.Values{"query": {query}, "start": {fmt.Sprint(epoch + firstCompared)}, "end": {fmt.Sprint(epoch + lastCompared)}, "step": {"60"}, "nocache": {"1"}}
}

func getBody(t *testing.T, address string) ([]byte, error) {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return body, err
}

func queryStore(t *testing.T, store, query string, epoch int64) prommodel.Matrix {
	t.Helper()
	body, err := getBody(t, store+"/api/v1/query_range?"+comparedRange(query, epoch).Encode())
	var response struct {
		Data struct{ Result prommodel.Matrix }
	}
	if err != nil || json.Unmarshal(body, &response) != nil {
		t.Fatalf("%s: %v: %s", query, err, body)
	}
	return response.Data.Result
}

func valuesAt(m prommodel.Matrix, unix int64) map[string]float64 {
	values := map[string]float64{}
	for _, s := range m {
		for _, p := range s.Values {
			if p.Timestamp.Unix() == unix {
				values[s.Metric.String()] = float64(p.Value)
			}
		}
	}
	return values
}

// compareWithStore compares a cluster's own results with a store's results.
func compareWithStore(t *testing.T, store, cluster string, own map[string]prommodel.Matrix, epoch int64) {
	t.Helper()
	matcher := fmt.Sprintf("cluster=%q", cluster)
	for _, p := range storePanels {
		stored := queryStore(t, store, strings.ReplaceAll(p.query, "CLUSTER", matcher), epoch)
		for second := int64(firstCompared); second <= lastCompared; second += 60 {
			isLingering := p.lingers && second > nodeRemoved-60 && second <= nodeRemoved+300
			isLastWindow := p.isRate && second > drained && second <= drained+240
			got, want := valuesAt(stored, epoch+second), valuesAt(own[p.query], epoch+second)
			if !isLingering && !isLastWindow && (len(want) == 0 || !areClose(got, want, 1e-3)) {
				t.Errorf("%s of %s at %d s:\n\tthe store has %v\n\tRollcall has  %v", p.query, cluster, second, got, want)
				break
			}
		}
	}
	// Each of these has one value in all minutes.
	for query, want := range map[string]float64{
		`count(up{CLUSTER, job="kube-state-metrics"})`:                            1,
		`count_over_time(kube_pod_info{CLUSTER, pod="db-node-1"}[5m] offset 30s)`: 5,
		`count_over_time(rollcall_export_incomplete{CLUSTER}[5m] offset 30s)`:     5,
	} {
		stored := queryStore(t, store, "sum("+strings.ReplaceAll(query, "CLUSTER", matcher)+")", epoch)
		for second := int64(firstCompared); second <= lastCompared; second += 60 {
			if got := valuesAt(stored, epoch+second)["{}"]; got != want {
				t.Errorf("%s of %s at %d s is %v, want %v", query, cluster, second, got, want)
			}
		}
	}
	// The last scrapes of the drained node.
	last := fmt.Sprintf(`count(count_over_time(http_requests_total{%s, pod="web-node-3-0"}[35s] offset %ds))`, matcher, 1680-drained)
	if got := valuesAt(queryStore(t, store, last, epoch), epoch+1680); len(got) != 1 {
		t.Errorf("%s lacks the last scrape of a drained pod", cluster)
	}
}

func freeAddress(t *testing.T) string {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return listener.Addr().String()
}

// startVictoriaMetrics returns the URL of a new server, which is configured as the manual advises.
func startVictoriaMetrics(t *testing.T) string {
	if _, err := exec.LookPath("victoria-metrics"); err != nil {
		testenv.Missing(t, "apt-get install victoria-metrics")
	}
	address := freeAddress(t)
	// The simulated clock begins in the year 2000.
	cmd := exec.CommandContext(context.Background(), "victoria-metrics", "-httpListenAddr="+address, "-storageDataPath="+t.TempDir(),
		"-retentionPeriod=100y", "-dedup.minScrapeInterval=1ms", "-loggerLevel=ERROR")
	process, err := child.Start("VictoriaMetrics", cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = process.Kill() })
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) { // It polls another process.
		_, err := getBody(t, "http://"+address+"/health")
		if err == nil {
			return "http://" + address
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func TestTwoClustersInVictoriaMetrics_Slow(t *testing.T) {
	testenv.Slow(t, "runs VictoriaMetrics")
	t.Parallel()
	store := startVictoriaMetrics(t)
	east, epoch := runExportingCluster(t, store+"/api/v1/write", "east", 1)
	west, _ := runExportingCluster(t, store+"/api/v1/write", "west", 2)
	if _, err := getBody(t, store+"/internal/force_flush"); err != nil {
		t.Fatal(err)
	}
	compareWithStore(t, store, "east", east, epoch)
	compareWithStore(t, store, "west", west, epoch)
}

func TestClusterInPrometheus_Slow(t *testing.T) {
	testenv.Slow(t, "runs Prometheus")
	if program := os.Getenv("ROLLCALL_PROMETHEUS3"); program != "" {
		t.Setenv("PATH", filepath.Dir(program)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	}
	const config = "storage: {tsdb: {out_of_order_time_window: 1d}}"
	store := promtest.Run(t, freeAddress(t), config, "--web.enable-remote-write-receiver")
	own, epoch := runExportingCluster(t, store.URL+"/api/v1/write", "east", 1)
	compareWithStore(t, store.URL, "east", own, epoch)
}
