package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

const (
	// sourcesWarmUp lets each program read all of its sources twice.
	sourcesWarmUp = 2 * kubeletInterval
	// nodeInterval and kubeletInterval are the intervals at which agents read their sources.
	nodeInterval, kubeletInterval = resolution, time.Minute
	// seriesTolerance is the share by which the numbers of series may differ.
	seriesTolerance = 0.03

	nodeExporterPort = 9100
)

// measureSources measures agents with all sources, beside node_exporter and a Prometheus that read one of their nodes.
func (b *bench) measureSources(ctx context.Context) error {
	s := size{nodes: smallNodes, pods: 110, realAgents: smallNodes, copies: b.clusterCopies, podLifetime: longPodLifetime, kubeletMetrics: true}
	return b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		aggregator, err := c.startAggregators(ctx)
		if err != nil {
			return err
		}
		agents, err := c.startAgentsWithAllSources(ctx)
		if err != nil {
			return err
		}
		peers, err := c.startScraping(ctx)
		if err != nil {
			return err
		}
		if err := c.awaitCopies(ctx, aggregator); err != nil {
			return err
		}
		if err := sleep(ctx, sourcesWarmUp); err != nil {
			return err
		}
		usage, err := container.Measure(func() error { return sleep(ctx, b.blockDuration) }, containers(agents, peers)...)
		if err != nil {
			return err
		}
		var rows [][]string
		for _, q := range []quantity{millicores, memory, writes} {
			exporter := q.of(usage[peers[0].Container])
			server := q.of(usage[peers[1].Container])
			agent := q.of(meanUsage(usage, agents))
			both := exporter + server
			rows = append(rows, []string{q.name, number(exporter), number(server), number(both), number(agent), number(agent / both)})
		}
		b.report.addTable([]string{"all sources, 110 pods", "node_exporter", "Prometheus", "both", "agent", "agent ÷ both"}, rows)
		return b.compareSeriesCounts(ctx, strictURL(aggregator), "http://"+hostPort(peers[1].addr, apiPort))
	})
}

// startAgentsWithAllSources starts an agent without history on each node.
func (c *cluster) startAgentsWithAllSources(ctx context.Context) ([]*pod, error) {
	var agents []*pod
	for i := range c.nodes {
		spec, err := c.agentSpec(i, "proc,host,cadvisor,kubelet")
		if err != nil {
			return nil, err
		}
		spec.args = append(spec.args, "--host-root", "/")
		agent, err := c.startPod(ctx, spec)
		if err != nil {
			return nil, err
		}
		agents = append(agents, agent)
	}
	return agents, nil
}

// metricsOf returns a regular expression for the names of a source's metrics.
func metricsOf(sources ...labelled.Source) string {
	var names []string
	for _, source := range sources {
		for _, f := range labelled.Families() {
			if f.Source == source {
				names = append(names, f.Metrics()...)
			}
		}
	}
	return strings.Join(names, "|")
}

// startScraping starts node_exporter, and a Prometheus that stores the series which the agent of the
// first node stores. It reads /metrics/resource in place of the summary.
func (c *cluster) startScraping(ctx context.Context) ([]*pod, error) {
	program, err := exec.LookPath(nodeExporter)
	if err != nil {
		return nil, err
	}
	listen := hostPort(c.nodeAddress(0), nodeExporterPort)
	home := probe{"http://" + listen + "/", 10 * time.Second}
	spec := podSpec{
		name: "node_exporter", program: program, readiness: home, liveness: home,
		args: append(promtest.NodeExporterFlags(), "--web.listen-address", listen),
	}
	exporter, err := c.startPod(ctx, spec)
	if err != nil {
		return nil, err
	}

	keep := func(sources ...labelled.Source) string {
		return fmt.Sprintf("{action: keep, source_labels: [__name__], regex: %q}", metricsOf(sources...))
	}
	config := fmt.Sprintf("scrape_configs:\n- {job_name: node, scrape_interval: %v, static_configs: [{targets: [%q], labels: {node: node-1}}], metric_relabel_configs: [%s]}\n",
		model.Duration(nodeInterval), listen, keep(labelled.Proc, labelled.Host))
	const withoutSandboxes = `, {action: drop, source_labels: [__name__, container, name], regex: "container_(cpu|fs|memory|oom)_.*;;.+"}, {action: labeldrop, regex: id|name}`
	for _, job := range []struct {
		path     string
		interval time.Duration
		relabel  string
	}{
		{"/metrics/resource", resolution, ""},
		{"/metrics/cadvisor", kubeletInterval, keep(labelled.Cadvisor) + withoutSandboxes},
		{"/metrics", kubeletInterval, keep(labelled.Kubelet)},
	} {
		config += fmt.Sprintf(`- {job_name: %[1]s, metrics_path: %[1]s, scrape_interval: %v, scheme: https, tls_config: {ca_file: %q}, authorization: {credentials_file: %q},
   static_configs: [{targets: [%q], labels: {node: node-1}}], metric_relabel_configs: [%s]}
`, job.path, model.Duration(job.interval), c.ca.CA(), c.token, hostPort(c.nodeAddress(0), kubeletPort), job.relabel)
	}
	file := filepath.Join(c.dir, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return nil, err
	}
	spec = c.storeSpec(prometheusServer)
	spec.args = c.prometheusFlags(spec, file)
	server, err := c.startPod(ctx, spec)
	if err != nil {
		return nil, err
	}
	return []*pod{exporter, server}, server.await(ctx, server.readiness.run)
}

// compareSeriesCounts reports the series of each source in Rollcall and in Prometheus. It returns an
// error if their totals differ.
func (b *bench) compareSeriesCounts(ctx context.Context, ours, theirs string) error {
	var rows [][]string
	var totals [2]float64
	for _, source := range labelled.Sources() {
		row := []string{string(source)}
		for i, server := range []string{theirs, ours} {
			query := fmt.Sprintf(`count({__name__=~%q,node="node-1"})`, metricsOf(source))
			body, err := postForm(ctx, &http.Client{Timeout: time.Minute}, server+"/api/v1/query", url.Values{"query": {query}})
			if err != nil {
				return err
			}
			var r struct{ Data struct{ Result model.Vector } }
			if err := json.Unmarshal(body, &r); err != nil || len(r.Data.Result) != 1 {
				return fmt.Errorf("%s has no series of %s: %.500s", server, source, body)
			}
			totals[i] += float64(r.Data.Result[0].Value)
			row = append(row, r.Data.Result[0].Value.String())
		}
		rows = append(rows, row)
	}
	b.report.addTable([]string{"series of a source", "Prometheus", "agent"}, rows)
	if math.Abs(totals[1]-totals[0]) > seriesTolerance*totals[0] {
		return fmt.Errorf("the agent has %g series, and Prometheus has %g", totals[1], totals[0])
	}
	return nil
}
