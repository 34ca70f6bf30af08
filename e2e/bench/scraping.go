package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// scrapedPods is the number of targets on the measured node. Each has seriesPerPod series.
	scrapedPods, seriesPerPod = 20, 1000
	// scrapingWarmUp lets both programs find and scrape each target.
	scrapingWarmUp = 2 * scrapeInterval
	// replaceEvery is the time after which the next pod is replaced.
	replaceEvery = time.Minute
	// scrapingMemoryLimit is an agent's limit with the component scrape, in bytes.
	scrapingMemoryLimit = 256 << 20
)

// largePod has seriesPerPod series, of which 77 % belong to histograms.
var largePod = shape{handlers: 55, gauges: 10}

// scrapingFlags are the agent's flags of the component scrape.
var scrapingFlags = []string{"--scrape", "--max-series-disk", "288Mi"}

// scraping is a cluster in which an agent and a Prometheus scrape the same targets.
type scraping struct {
	*cluster
	// Each busy program has the targets. The idle one has the same settings, and no targets.
	busyAgent, idleAgent, busyServer, idleServer *pod
	// aggregator is the identity with which the benchmark sends targets.
	aggregator *identity.Source
	running    [scrapedPods]runningApplication
	replaced   int // pods so far
}

// A runningApplication is an application with its server.
type runningApplication struct {
	*application
	server *httptest.Server
}

// measureScraping measures what the targets of one node add to an agent and to Prometheus.
func (b *bench) measureScraping(ctx context.Context) error {
	return b.withCluster(ctx, size{nodes: 2, pods: 30, realAgents: 2, podLifetime: 4 * retention}, func(ctx context.Context, c *cluster) error {
		s := &scraping{cluster: c}
		if err := s.prepare(ctx); err != nil {
			return err
		}
		if err := s.run(ctx, scrapingWarmUp); err != nil {
			return err
		}
		pods := []*pod{s.idleServer, s.busyServer, s.idleAgent, s.busyAgent}
		usage, err := container.Measure(func() error { return s.run(ctx, b.scrapingDuration) }, containers(pods)...)
		if err != nil {
			return err
		}
		var cpu, memory, anonymous, disk [4]float64
		for i, p := range pods {
			anonymousBytes, err := p.Anonymous()
			if err != nil {
				return err
			}
			diskBytes, err := diskUsage(c.dataDir(p.name))
			if err != nil {
				return err
			}
			cpu[i] = usage[p.Container].Millicores()
			memory[i] = usage[p.Container].MiB()
			anonymous[i] = float64(anonymousBytes) / (1 << 20)
			disk[i] = float64(diskBytes) / (1 << 20)
		}
		b.report.addTable([]string{"20,000 series", "idle Prometheus", "added", "idle agent", "added", "ratio of the added"}, [][]string{
			addedRow("CPU, millicores", cpu),
			addedRow("memory, MiB", memory),
			addedRow("anonymous memory at the end, MiB", anonymous),
			addedRow("disk at the end, MiB", disk),
		})
		return errors.Join(s.checkAgent(ctx), s.checkPrometheus(ctx))
	})
}

// addedRow formats the values of the idle and the busy Prometheus, and of the idle and the busy agent.
func addedRow(name string, values [4]float64) []string {
	theirs := values[1] - values[0]
	ours := values[3] - values[2]
	return []string{name, number(values[0]), number(theirs), number(values[2]), number(ours), fmt.Sprintf("%.2f", ours/theirs)}
}

// prepare starts all programs and applications.
func (s *scraping) prepare(ctx context.Context) error {
	files, err := s.ca.Issue(identity.Peer{Role: identity.Aggregator, Name: "bench"})
	if err != nil {
		return err
	}
	if s.aggregator, err = identity.Load(files, slog.New(slog.DiscardHandler), prometheus.NewRegistry()); err != nil {
		return err
	}
	// This aggregator is the seed of the gossip. It runs without --scrape, so it sends no targets.
	if _, err := s.startAggregator(ctx, "aggregator"); err != nil {
		return err
	}
	if s.busyAgent, err = s.startScrapingAgent(ctx, 0); err != nil {
		return err
	}
	if s.idleAgent, err = s.startScrapingAgent(ctx, 1); err != nil {
		return err
	}
	if s.busyServer, err = s.startScrapingServer(ctx, "busy-prometheus"); err != nil {
		return err
	}
	if s.idleServer, err = s.startScrapingServer(ctx, "idle-prometheus"); err != nil {
		return err
	}
	for i := range s.running {
		s.startApplication(i, 0)
	}
	for _, agent := range []*pod{s.busyAgent, s.idleAgent} {
		if err := agent.await(ctx, agent.readiness.run); err != nil {
			return err
		}
	}
	return s.publish(ctx)
}

// startScrapingAgent starts the agent of the i-th node, with --scrape.
func (c *cluster) startScrapingAgent(ctx context.Context, i int, more ...string) (*pod, error) {
	spec, err := c.agentSpec(i, c.bin)
	if err != nil {
		return nil, err
	}
	spec.args = append(spec.args, scrapingFlags...)
	spec.args = append(spec.args, more...)
	spec.memoryLimit = scrapingMemoryLimit
	return c.startPod(ctx, spec)
}

// startScrapingServer starts a Prometheus that scrapes the targets in its targetsFile.
func (s *scraping) startScrapingServer(ctx context.Context, name string) (*pod, error) {
	const format = "scrape_configs: [{job_name: pods, scrape_interval: %v, file_sd_configs: [{files: [%q]}]}]\n"
	file := filepath.Join(s.dir, name+".yml")
	if err := os.WriteFile(file, fmt.Appendf(nil, format, scrapeInterval, s.targetsFile(name)), 0o600); err != nil {
		return nil, err
	}
	spec := s.storeSpec(prometheusServer)
	spec.name = name
	spec.args = s.prometheusFlags(spec, file)
	server, err := s.startPod(ctx, spec)
	if err != nil {
		return nil, err
	}
	return server, server.await(ctx, server.readiness.run)
}

func (s *scraping) targetsFile(server string) string { return filepath.Join(s.dir, server+".json") }

// startApplication replaces the i-th application. The old one runs on, because Prometheus notices the change later.
func (s *scraping) startApplication(i, generation int) {
	a := newApplication(largePod, i, generation)
	server := httptest.NewServer(a)
	s.running[i] = runningApplication{a, server}
	s.closers = append(s.closers, func() error {
		server.Close()
		return nil
	})
}

// run advances the applications for a time, and replaces one in each period of replaceEvery.
func (s *scraping) run(ctx context.Context, d time.Duration) error {
	for elapsed := time.Duration(0); elapsed < d; elapsed += scrapeInterval {
		if elapsed%replaceEvery == 0 {
			s.replaced++
			s.startApplication(s.replaced%scrapedPods, s.replaced)
			if err := s.publish(ctx); err != nil {
				return err
			}
		}
		for _, a := range s.running {
			a.mu.Lock()
			a.advance()
			a.mu.Unlock()
		}
		if err := sleep(ctx, scrapeInterval); err != nil {
			return err
		}
	}
	return nil
}

// publish gives the current targets to the busy programs, and confirms the idle agent's empty list.
func (s *scraping) publish(ctx context.Context) error {
	const pool = "serviceMonitor/bench/pods/0"
	list := &targets.List{Pools: map[string]*targets.Pool{pool: {HonorTimestamps: true}}}
	var groups []map[string]any
	for _, a := range s.running {
		name := a.target.Get("pod")
		// The target is trusted, because a confined one cannot have a loopback address.
		list.Targets = append(list.Targets, &targets.Target{
			Pool: pool, URL: a.server.URL + "/metrics", Labels: a.target, Interval: scrapeInterval, Timeout: 10 * time.Second,
			Pod: model.PodRef{Namespace: a.target.Get("namespace"), Name: name, UID: name},
		})
		groups = append(groups, map[string]any{"targets": []string{strings.TrimPrefix(a.server.URL, "http://")}, "labels": a.target})
	}
	if err := s.sendUpdate(ctx, s.busyAgent, targets.Update{Hash: fmt.Sprint(s.replaced), List: list}); err != nil {
		return err
	}
	if err := s.sendUpdate(ctx, s.idleAgent, targets.Update{Hash: "empty", List: &targets.List{}}); err != nil {
		return err
	}
	text, err := json.Marshal(groups)
	if err != nil {
		return err
	}
	file := s.targetsFile(s.busyServer.name)
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

func (s *scraping) sendUpdate(ctx context.Context, agent *pod, u targets.Update) error {
	body, err := json.Marshal(u)
	if err != nil {
		return err
	}
	_, err = s.requestTargets(ctx, agent, http.MethodPost, body)
	return err
}

// requestTargets sends a request to an agent's [targets.Path], as an aggregator.
func (s *scraping) requestTargets(ctx context.Context, agent *pod, method string, body []byte) ([]byte, error) {
	config := s.aggregator.ClientConfig(identity.Peer{Role: identity.Agent, Name: agent.name})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}}
	defer client.CloseIdleConnections()
	return send(ctx, client, method, "https://"+hostPort(agent.addr, peerPort)+targets.Path, nil, bytes.NewReader(body))
}

// checkAgent returns an error unless the agent has scraped all series of all current targets.
func (s *scraping) checkAgent(ctx context.Context) error {
	body, err := s.requestTargets(ctx, s.busyAgent, http.MethodGet, nil)
	if err != nil {
		return err
	}
	var statuses []targets.Status
	if err := json.Unmarshal(body, &statuses); err != nil {
		return err
	}
	complete := 0
	for _, status := range statuses {
		if status.Health == targets.HealthUp && status.Series == seriesPerPod {
			complete++
		}
	}
	if complete != scrapedPods {
		return fmt.Errorf("the agent has scraped %d of %d targets: %.1000s", complete, scrapedPods, body)
	}
	return nil
}

// checkPrometheus returns an error unless Prometheus has scraped all series of all current targets.
func (s *scraping) checkPrometheus(ctx context.Context) error {
	var names []string
	for _, a := range s.running {
		names = append(names, a.target.Get("pod"))
	}
	query := fmt.Sprintf("%s{pod=~%q} == %d", targets.SamplesScraped, strings.Join(names, "|"), seriesPerPod)
	body, err := postForm(ctx, &http.Client{Timeout: time.Minute}, "http://"+hostPort(s.busyServer.addr, apiPort)+"/api/v1/query", url.Values{"query": {query}})
	if err != nil {
		return err
	}
	var r struct {
		Data struct{ Result prommodel.Vector }
	}
	if err := json.Unmarshal(body, &r); err != nil {
		return err
	}
	if len(r.Data.Result) != scrapedPods {
		return fmt.Errorf("%s has scraped %d of %d targets", prometheusServer.name, len(r.Data.Result), scrapedPods)
	}
	return nil
}
