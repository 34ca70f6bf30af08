package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

// startRulers starts two Prometheus servers, of which the second evaluates the rules. Both scrape the series
// that the rules read, with the values that these now have in an aggregator.
func (c *cluster) startRulers(ctx context.Context, aggregator *pod, groups []promtest.Group) ([]*pod, error) {
	input, err := readRulerInput(ctx, aggregator, groups)
	if err != nil {
		return nil, err
	}
	c.log.Info("starting Prometheus", "series", bytes.Count(input.exposition, []byte("\n")))
	target := c.newAddress()
	err = c.serve(target, apiPort, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		w.Write(input.exposition)
	}))
	if err != nil {
		return nil, err
	}

	rules := filepath.Join(c.dir, "rules.yaml")
	if err := os.WriteFile(rules, promtest.RuleFile(groups), 0o600); err != nil {
		return nil, err
	}
	config := fmt.Sprintf(`scrape_configs:
- {job_name: all, scrape_interval: %[1]v, scrape_timeout: %[1]v, honor_labels: true, scheme: https, tls_config: {ca_file: %q}, static_configs: [{targets: [%q]}]}
`, stateInterval, c.ca.CA(), hostPort(target, apiPort))
	var servers []*pod
	for i, config := range []string{config, config + fmt.Sprintf("rule_files: [%q]\n", rules)} {
		server, err := c.startRuler(ctx, fmt.Sprint(prometheusServer.name, "-", i+1), config, input)
		if err != nil {
			return nil, err
		}
		servers = append(servers, server)
	}
	for _, server := range servers {
		if err := server.await(ctx, func(ctx context.Context) error { return checkScraped(ctx, server, c.nodes*c.pods) }); err != nil {
			return nil, err
		}
	}
	return servers, nil
}

// startRuler starts a Prometheus, fills its windows, and only then loads its configuration. After a scrape, the history
// would be out of order, which is slower to query.
func (c *cluster) startRuler(ctx context.Context, name, config string, input *rulerInput) (*pod, error) {
	file := filepath.Join(c.dir, name+".yml")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return nil, err
	}
	spec := c.storeSpec(prometheusServer)
	spec.name = name
	// With the usual blocks of two hours, Prometheus would compact the whole history during the measurement.
	spec.args = append(c.prometheusFlags(spec, file), "--web.enable-remote-write-receiver", "--web.enable-lifecycle", "--storage.tsdb.min-block-duration=24h")
	server, err := c.startPod(ctx, spec)
	if err != nil {
		return nil, err
	}
	if err := server.await(ctx, spec.readiness.run); err != nil {
		return nil, err
	}
	if err := input.writePast(ctx, server); err != nil {
		return nil, err
	}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return nil, err
	}
	_, err = send(ctx, &http.Client{}, http.MethodPost, "http://"+hostPort(server.addr, apiPort)+"/-/reload", nil, nil)
	return server, err
}

// checkScraped returns an error unless a Prometheus has more series of each metric of containers than there are pods.
func checkScraped(ctx context.Context, server *pod, pods int) error {
	var conditions []string
	for _, metric := range []string{
		"kube_pod_container_status_restarts_total", "kube_pod_container_resource_limits", "container_memory_working_set_bytes",
		"container_cpu_cfs_throttled_periods_total",
	} {
		conditions = append(conditions, fmt.Sprintf("count(%s) > %d", metric, pods))
	}
	query := strings.Join(conditions, " and ")
	body, err := postForm(ctx, &http.Client{}, "http://"+hostPort(server.addr, apiPort)+"/api/v1/query", url.Values{"query": {query}})
	if err == nil && !bytes.Contains(body, []byte(`"value"`)) {
		err = fmt.Errorf("%s lacks series of containers", server.name)
	}
	return err
}
