package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/sandbox"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	nodeExporter = "prometheus-node-exporter"
	// referenceInterval is short, so that each of Rollcall's samples has one of Prometheus close by.
	referenceInterval = 5 * time.Second
	// sourcesWindow is the window of the test's own queries. It has three readings of the kubelet.
	sourcesWindow = 3 * time.Minute
)

// A sources compares labelled series with those of a Prometheus that scrapes the kubelets and node_exporter.
type sources struct {
	*fleet
	url, prometheus string
	// start and end bound a time in which all agents ran.
	start, end time.Time
	// stopReference stops Prometheus and node_exporter.
	stopReference func()
}

// defaultSources compares the source of the default install, and checks that another one is reported as off.
func (f *fleet) defaultSources() {
	needNodeExporter(f.T)
	s := &sources{fleet: f}
	s.startReference()
	s.collect(time.Now(), 3*slot)
	s.compareFamilies(labelled.Proc)
	r, err := queryAt(s.Context(), s.url, "container_cpu_cfs_periods_total", s.end)
	if err != nil || len(r.Data.Result) > 0 || !strings.Contains(strings.Join(r.Warnings, ""), "cadvisor") {
		s.Errorf("a source that is off: %+v, %v", r, err)
	}
}

// startWorkloads starts the pods whose throttling and disk I/O are known.
func (s *sources) startWorkloads() {
	if err := sandbox.CountDiskIO(s.c.Nodes[1].Name); err != nil {
		s.Fatal(err)
	}
	s.createNamespace("factory", "testdata/sources.yaml")
}

// collect selects the latest period of a length. It waits until that period begins after since.
func (s *sources) collect(since time.Time, length time.Duration) {
	earliest := since.Add(slot).Truncate(slot)
	time.Sleep(time.Until(earliest.Add(length + slot)))
	s.end = time.Now().Add(-slot).Truncate(slot)
	s.start = s.end.Add(-length)
	s.url = "http://" + s.aggregator().Status.PodIP + ":8000"
}

// compareAll compares all sources. doomed runs pods that start and end all the time.
func (s *sources) compareAll(doomed *cluster.Node) {
	for _, source := range labelled.Sources() {
		s.subtest(string(source), func() { s.compareFamilies(source) })
	}
	s.subtest("queries", func() { s.compareOwnQueries(doomed) })
	s.subtest("rates", s.compareRates)
	s.subtest("workloads", s.checkWorkloads)
}

// needNodeExporter ends a test if node_exporter is not installed.
func needNodeExporter(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath(nodeExporter); err != nil {
		testenv.Missing(t, err)
	}
}

// startNodeExporters runs node_exporter on each node, as root and with the node's namespaces, until stop is called
// or the test ends. Like the agent, it omits the interfaces and mounts of single pods.
func (e *env) startNodeExporters(port string, flags ...string) (stop func()) {
	t := e.T
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, n := range e.c.Nodes {
		running.Go(func() {
			_, err := n.Run(ctx, nodeExporter, append([]string{"--web.listen-address=" + n.IP.String() + ":" + port,
				`--collector.diskstats.device-exclude=^(z?ram|loop|fd|(h|s|v|xv)d[a-z]|nvme\d+n\d+p)\d+$`, // Version 1.5 includes zram.
				"--collector.netdev.device-exclude=^veth", "--collector.netclass.ignored-devices=^veth",
				"--collector.filesystem.mount-points-exclude=^/(dev|proc|sys|run/containerd/.+|var/lib/kubelet/pods/.+)($|/)"}, flags...)...)
			if ctx.Err() == nil {
				t.Errorf("node_exporter has ended: %v", err)
			}
		})
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// startReference starts node_exporter, and a Prometheus whose targets have the labels that Rollcall gives them.
func (s *sources) startReference() {
	stopExporters := s.startNodeExporters("9100")
	s.kubectl([]byte(s.readFile("testdata/kubelet-reader.yaml")), "apply", "-f", "-")
	token := strings.TrimSpace(s.kubectl(nil, "create", "token", "kubelet-reader", "--namespace=default"))
	config := fmt.Sprintf("global: {scrape_interval: %v}\nscrape_configs:\n", referenceInterval)
	for _, n := range s.c.Nodes {
		config += fmt.Sprintf(`- job_name: %[1]s
  static_configs: [{targets: ["%[2]v:9100"], labels: {job: node-exporter, instance: %[1]s, node: %[1]s, kubernetes_node: %[1]s}}]
`, n.Name, n.IP)
		for _, path := range []string{"/metrics", "/metrics/cadvisor"} {
			config += fmt.Sprintf(`- job_name: %[1]s%[3]s
  scheme: https
  metrics_path: %[3]s
  honor_labels: true
  track_timestamps_staleness: true
  authorization: {credentials: %[4]q}
  tls_config: {ca: %[5]q}
  static_configs: [{targets: ["%[2]v:10250"], labels: {job: kubelet, instance: %[1]s, node: %[1]s, metrics_path: %[3]s}}]
`, n.Name, n.IP, path, token, s.c.REST.CAData)
		}
	}
	server := promtest.Run(s.T, sourcesPrometheus, config)
	s.prometheus = server.URL
	s.stopReference = func() {
		stopExporters()
		if err := server.Stop(); err != nil {
			s.Error(err)
		}
	}
	s.eventually("Prometheus has scraped all targets", func(ctx context.Context) error {
		r, err := queryAt(ctx, s.prometheus, `up{node!=""} == 1`, time.Now())
		if err == nil && len(r.Data.Result) < 3*len(s.c.Nodes) {
			err = errors.New("some are down")
		}
		return err
	})
}

// checkWorkloads checks the values that the pods of testdata/sources.yaml must cause.
func (s *sources) checkWorkloads() {
	ratio := func(container string) string {
		return fmt.Sprintf(`rate(container_cpu_cfs_throttled_periods_total{container=%[1]q}[3m]) / rate(container_cpu_cfs_periods_total{container=%[1]q}[3m])`, container)
	}
	for _, c := range []struct {
		query       string
		least, most float64
	}{
		{ratio("throttled"), 0.5, 1},
		{ratio("roomy"), 0, 0.1},
		{`sum(irate(container_fs_writes_bytes_total{container="write"}[3m])) / 262144`, 0.8, 1.25},
	} {
		r, err := queryAt(s.Context(), s.url+"/strict", c.query, s.end)
		if err != nil || len(r.Data.Result) != 1 {
			s.Errorf("%s: %+v, %v", c.query, r, err)
			continue
		}
		v := r.Data.Result[0].Value.value
		if s.Logf("%s is %.3f", c.query, v); !(v >= c.least && v <= c.most) {
			s.Errorf("want %g to %g", c.least, c.most)
		}
	}

	var list struct {
		Problems []struct{ Type, Name, Container, Detail string }
	}
	if err := getJSON(s.Context(), plainClient(), s.url+"/api/v1/problem/factory", "", &list); err != nil {
		s.Fatal(err)
	}
	s.Logf("the problems of factory: %+v", list.Problems)
	if p := list.Problems; len(p) != 1 || p[0].Type != "throttled" || p[0].Name != "busy" || p[0].Container != "throttled" {
		s.Error("want only the throttled container")
	}
}

// checkAlerts waits until each built-in alert has been evaluated with all sources. Most of them wait for longer
// than the test runs, so a pending alert counts. The nodes share the resources of a machine that may be busy.
// The objects of testdata/states.yaml, in shop, default and closing, are broken on purpose.
func (s *sources) checkAlerts() {
	s.eventually("all rules are evaluated", func(ctx context.Context) error {
		rules, err := rulesOf(ctx, s.url)
		return cmp.Or(err, rules.Healthy())
	})
	const unexpected = `ALERTS{alertname!~"Watchdog|Node(CPU|Memory)Saturated|NodeDisk.+", namespace!~"shop|default|closing"}
		unless ALERTS{alertname="ContainerCPUThrottled", container="throttled"}`
	if r, err := queryAt(s.Context(), s.url, unexpected, time.Now()); err != nil || len(r.Data.Result) > 0 {
		s.Errorf("unexpected alerts: %v, %v", r.Data.Result, err)
	}
	if r, err := queryAt(s.Context(), s.url, `ALERTS{alertname="Watchdog"}`, time.Now()); err != nil || len(r.Data.Result) != 1 {
		s.Errorf("the Watchdog is %v, %v", r.Data.Result, err)
	}
}
