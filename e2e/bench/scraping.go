package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// scrapedPods is the number of targets on the measured node. Each has seriesPerPod series.
	scrapedPods, seriesPerPod = 20, 1000
	// scrapingWarmUp lets both programs find and scrape each target, and outlasts the setup of the parts that run beside this one.
	scrapingWarmUp = 2 * time.Minute
	// replaceEvery is the time after which the next pod is replaced.
	replaceEvery = time.Minute
)

// largePod has seriesPerPod series, of which 77 % belong to histograms.
var largePod = shape{handlers: 55, gauges: 10}

// scraping has agents and a Prometheus that scrape the same targets.
type scraping struct {
	*cluster // of the busy agents
	// Each busy program has the targets. The idle ones have the same settings, and no targets.
	busyAgents, idleAgents *scrapingFleet
	busyServer, idleServer *pod
	running                [scrapedPods]runningApplication
	replaced               int // pods so far
}

// A runningApplication is an application with its server.
type runningApplication struct {
	*application
	server *httptest.Server
}

// measureScraping measures an agent and a Prometheus with the targets of one node, and without.
func (b *bench) measureScraping(ctx context.Context) error {
	small := size{nodes: smallNodes, pods: 30, realAgents: smallNodes, copies: b.clusterCopies, podLifetime: longPodLifetime}
	return b.withCluster(ctx, small, func(ctx context.Context, idle *cluster) error {
		return b.withCluster(ctx, small, func(ctx context.Context, busy *cluster) error {
			s := &scraping{cluster: busy}
			if err := s.prepare(ctx, idle); err != nil {
				return err
			}
			if err := s.run(ctx, scrapingWarmUp); err != nil {
				return err
			}
			if err := s.measure(ctx); err != nil {
				return err
			}
			return errors.Join(s.busyAgents.checkTargets(ctx), s.checkPrometheus(ctx))
		})
	})
}

func (s *scraping) measure(ctx context.Context) error {
	groups := [4][]*pod{{s.idleServer}, {s.busyServer}, s.idleAgents.agents, s.busyAgents.agents}
	usage, err := container.Measure(func() error { return s.run(ctx, s.blockDuration) }, containers(groups[:]...)...)
	if err != nil {
		return err
	}
	var rows [][]string
	for _, q := range []quantity{millicores, memory, writes} {
		var values [4]float64
		for i, pods := range groups {
			values[i] = q.of(meanUsage(usage, pods))
		}
		rows = append(rows, scrapingRow(q.name, values))
	}
	var anonymous [4]float64 // MiB
	for i, pods := range groups {
		for _, p := range pods {
			bytes, err := p.Anonymous()
			if err != nil {
				return err
			}
			anonymous[i] += float64(bytes) / (1 << 20) / float64(len(pods))
		}
	}
	rows = append(rows, scrapingRow("anonymous memory at the end, MiB", anonymous))
	s.report.addTable([]string{"20,000 scraped series", "Prometheus", "agent", "ratio", "Prometheus without targets", "agent without targets"}, rows)
	return nil
}

// scrapingRow formats the values of the idle and the busy Prometheus, and of the idle and the busy agent.
func scrapingRow(name string, values [4]float64) []string {
	theirs := values[1]
	ours := values[3]
	return []string{name, number(theirs), number(ours), fmt.Sprintf("%.2f", ours/theirs), number(values[0]), number(values[2])}
}

// prepare starts all programs and applications.
func (s *scraping) prepare(ctx context.Context, idle *cluster) (err error) {
	s.busyAgents, err = s.startScrapingFleet(ctx)
	if err != nil {
		return err
	}
	s.idleAgents, err = idle.startScrapingFleet(ctx)
	if err != nil {
		return err
	}
	s.busyServer, err = s.startScrapingServer(ctx, "busy-prometheus")
	if err != nil {
		return err
	}
	s.idleServer, err = s.startScrapingServer(ctx, "idle-prometheus")
	if err != nil {
		return err
	}
	for i := range s.running {
		s.startApplication(i, 0)
	}
	return s.publish(ctx)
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

// publish gives the current targets to the busy programs, and confirms the idle agents' empty list.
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
	if err := s.busyAgents.sendUpdate(ctx, targets.Update{Hash: fmt.Sprint(s.replaced), List: list}); err != nil {
		return err
	}
	if err := s.idleAgents.sendUpdate(ctx, targets.Update{Hash: "empty", List: &targets.List{}}); err != nil {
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
