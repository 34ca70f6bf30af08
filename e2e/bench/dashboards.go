package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/e2e/harness/panels"
)

// refreshInterval is that of our dashboards.
const refreshInterval = 30 * time.Second

// patientFlags keep an aggregator waiting for agents, which share this machine's cores.
var patientFlags = []string{"--node-timeout", "1m", "--request-timeout", "1m"}

// dashboards is a cluster whose samples are also in Prometheus and VictoriaMetrics.
type dashboards struct {
	*cluster
	client     *http.Client
	queries    []panels.Query
	copier     *copier
	aggregator *pod
	agents     []*pod
	stores     []*store
}

// measureDashboards loads the same dashboards from Rollcall and from each store.
func (b *bench) measureDashboards(ctx context.Context) error {
	s := size{nodes: b.dashboardNodes, pods: 30, realAgents: 1, copies: b.clusterCopies}
	return b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		// Without compression, because only some of the programs would spend CPU time on it.
		d := &dashboards{cluster: c, client: &http.Client{Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: panels.Concurrency}}}
		defer d.client.CloseIdleConnections()
		if err := d.prepare(ctx); err != nil {
			return err
		}
		for _, r := range []panels.Range{{Length: time.Hour, Step: resolution}, {Length: retention, Step: 2 * time.Minute}} {
			began := time.Now()
			if err := d.compare(ctx, r, "cold"); err != nil {
				return err
			}
			if err := sleep(ctx, refreshInterval-time.Since(began)); err != nil {
				return err
			}
			if err := d.compare(ctx, r, "refreshed"); err != nil {
				return err
			}
		}
		return nil
	})
}

// prepare starts all programs, and copies a day of samples to the stores.
func (d *dashboards) prepare(ctx context.Context) (err error) {
	const dir = "manifests/chart/files/grafana/"
	d.queries, err = panels.Read(d.deployments[0].Namespace, dir+"fleet.json", dir+"namespace.json")
	if err != nil {
		return err
	}
	// These panels need the source cadvisor, which is off by default.
	d.queries = slices.DeleteFunc(d.queries, func(q panels.Query) bool { return q.Panel == "CPU throttling" || q.Panel == "Disk I/O" })
	metrics, err := metricNames(d.queries)
	if err != nil {
		return err
	}
	// The samples come from a second aggregator, so that the measured one stays cold.
	source, err := d.startAggregator(ctx, "source", append([]string{"--promql-max-samples", "50000000"}, patientFlags...)...)
	if err != nil {
		return err
	}
	if d.aggregator, err = d.startAggregator(ctx, "aggregator", patientFlags...); err != nil {
		return err
	}
	if d.agents, err = d.startAgents(ctx); err != nil {
		return err
	}
	if d.stores, err = d.startStores(ctx); err != nil {
		return err
	}
	for _, aggregator := range []*pod{source, d.aggregator} {
		err := aggregator.await(ctx, func(ctx context.Context) error {
			_, err := postForm(ctx, d.client, strictURL(aggregator)+"/api/v1/query", url.Values{"query": {"node_time_seconds"}})
			return err
		})
		if err != nil {
			return err
		}
	}
	d.log.Info("copying a day of samples to the peers", "nodes", d.nodes, "metrics", len(metrics))
	d.copier = &copier{client: d.client, source: strictURL(source), stores: d.stores, metrics: metrics, until: time.Now().Add(-retention).Truncate(resolution)}
	if err := d.copier.catchUp(ctx); err != nil {
		return err
	}
	d.log.Info("restarting the peers")
	for _, s := range d.stores {
		if err := s.restart(ctx, d.cluster); err != nil {
			return err
		}
	}
	return nil
}

// strictURL returns the URL below which an aggregator fails a query that lacks a node.
func strictURL(aggregator *pod) string {
	return "http://" + hostPort(aggregator.addr, apiPort) + "/strict"
}

// compare loads all panels from each program in turn, and checks that the results agree.
func (d *dashboards) compare(ctx context.Context, r panels.Range, state string) error {
	result := comparison{work: fmt.Sprintf("dashboards, %d nodes, %.0f h, %s", d.nodes, r.Length.Hours(), state)}
	d.log.Info("measuring", "work", result.work)
	if err := d.copier.catchUp(ctx); err != nil {
		return err
	}
	now := time.Now()
	measure := func(base string, pods ...*pod) (responses [][]byte, usage map[*container.Container]container.Usage, err error) {
		usage, err = container.Measure(func() (err error) {
			responses, err = r.Load(ctx, d.queries, now, func(ctx context.Context, route string, params url.Values) ([]byte, error) {
				return postForm(ctx, d.client, base+"/api/v1/"+route, params)
			})
			return err
		}, containers(pods)...)
		return responses, usage, err
	}
	// Grafana does not use /strict, whose queries share no requests.
	ours, usage, err := measure("http://"+hostPort(d.aggregator.addr, apiPort), append([]*pod{d.aggregator}, d.agents...)...)
	if err != nil {
		return err
	}
	for i, q := range d.queries {
		if err := checkComplete(ours[i]); err != nil {
			return fmt.Errorf("%s: %s: %w", result.work, q.Expr, err)
		}
	}
	result.rollcall = rollcallUsage{nodes: d.nodes, aggregator: usage[d.aggregator.Container], agent: meanUsage(usage, d.agents)}
	for _, s := range d.stores {
		theirs, usage, err := measure(s.url, s.pod)
		if err != nil {
			return err
		}
		for i, q := range d.queries {
			if err := checkAgreement(ours[i], theirs[i]); err != nil {
				return fmt.Errorf("%s: %s: %s: %w", result.work, s.peer.name, q.Expr, err)
			}
		}
		result.peers = append(result.peers, peerUsage{s.peer, usage[s.pod.Container]})
	}
	d.report.addComparison(result)
	return nil
}
