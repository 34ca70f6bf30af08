package main

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

const (
	// monitorInterval is that of all monitors in testdata/scrape.
	monitorInterval = 15 * time.Second
	sharedMonitors  = "testdata/scrape/monitors.yaml"
	// loadInterval is the time between the test's requests to the API server, and to each CoreDNS.
	loadInterval = 200 * time.Millisecond

	auditScrapes = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{level: Metadata, nonResourceURLs: [/metrics]}]
`
	// worseVersion patches the application.
	worseVersion = `spec: {template: {metadata: {labels: {version: v2}},
  spec: {containers: [{name: app, args: [export, --prefix=shop, --errors=0.2, --latency=400ms]}]}}}`
)

// TestScrape lets Rollcall and Prometheus scrape the API server, CoreDNS and an application through the same
// ServiceMonitors. Queries must agree through a rollout, an update of the agents, and the deletion of a node.
func TestScrape(t *testing.T) {
	cfg := cluster.Config{Nodes: 2, AuditPolicy: auditScrapes, Images: build.Choice{Tags: []string{oldTag, newTag}}}
	s := &scraping{fleet: &fleet{env: &env{T: t, c: startCluster(t, cfg, rollcall, "shop", "bank")}}}
	s.install()
	s.step("Secret without a grant", (*scraping).checkSecretRefused)
	s.grantSecret()
	s.awaitTargets(s.prometheus, monitoredPools())
	s.awaitTargets(s.url, monitoredPools())
	s.began = time.Now()
	steady := s.began.Add(rateWindow + queryStep).Truncate(queryStep)
	s.step("wrong port", (*scraping).checkWrongPort)
	s.step("token", (*scraping).checkToken)
	s.step("targets", (*scraping).compareTargets)

	time.Sleep(time.Until(steady.Add(monitorInterval)))
	rollout := s.begin("rollout")
	s.shop("patch", "daemonset/checkout", "--patch", worseVersion)
	s.shop("rollout", "status", "daemonset/checkout", "--timeout=2m")
	s.step("Secret with a grant", (*scraping).checkSecretGranted)
	s.step("tenants", (*scraping).checkTenants)
	time.Sleep(time.Until(steady.Add(skew)))
	s.step("series", func(s *scraping) { s.compareSeries(steady) })
	s.step("steady load", func(s *scraping) { s.compareQueries(steady, rollout, leeway{}) })
	time.Sleep(time.Until(rollout.Add(3 * monitorInterval))) // The new pods have rates.

	update := s.begin("update of the agents")
	beforeUpdate := s.recordSamples(steady, update.Add(-monitorInterval))
	s.kubectl(nil, "set", "image", "--namespace", rollcall, "daemonset/rollcall-agent", "*="+build.AgentImage(newTag))
	s.kubectl(nil, "rollout", "status", "--namespace", rollcall, "daemonset/rollcall-agent", "--timeout=5m")
	s.begin("new agents")
	s.awaitTargets(s.url, monitoredPools())
	s.step("Secret after the update", (*scraping).checkSecretGranted)
	s.step("samples after the update", beforeUpdate.check)
	// Agents write and copy scraped samples once a slot, so a node that loses power loses those of its last one.
	time.Sleep(monitorInterval + labelled.ScrapeSlot)

	deletion := s.begin("deletion of a node")
	beforeDeletion := s.recordSamples(steady, deletion.Add(-labelled.ScrapeSlot-queryStep))
	if err := s.c.Nodes[1].PowerOff(); err != nil {
		t.Fatal(err)
	}
	s.kubectl(nil, "delete", "node", s.c.Nodes[1].Name)
	// By then, Prometheus has had no series of the node for longer than the skew.
	end := deletion.Add(monitorInterval + skew + queryStep)
	time.Sleep(time.Until(end.Add(queryStep)))
	s.step("built-in targets", (*scraping).checkBuiltIn)
	time.Sleep(time.Until(end.Add(skew)))

	s.step("samples after the deletion", beforeDeletion.check)
	s.step("report of the last scrapes", func(s *scraping) { s.checkLossReported(deletion, end) })
	s.step("rollout", func(s *scraping) { s.compareQueries(steady, update, leeway{skew: skew}) })
	s.step("update", func(s *scraping) { s.compareQueries(update, deletion, s.afterOutage(update, deletion)) })
	s.step("deletion", func(s *scraping) { s.compareQueries(deletion, end, s.afterOutage(deletion, end)) })
}

// A scraping is an install of Rollcall beside a Prometheus with the same targets.
type scraping struct {
	*fleet
	// began is a time by which all targets had been scraped.
	began time.Time
	// ip and url are those of the aggregator on the node that stays.
	ip, url    string
	prometheus string
}

func (s *scraping) step(name string, run func(*scraping)) {
	s.Run(name, func(t *testing.T) {
		own := *s
		own.fleet = &fleet{env: &env{T: t, c: s.c}}
		run(&own)
	})
}

// begin logs the start of a phase, and returns the last step before it.
func (s *scraping) begin(phase string) time.Time {
	s.Logf("%s: %s", time.Now().Format(time.TimeOnly), phase)
	return time.Now().Truncate(queryStep)
}

// install starts the targets, their load, Prometheus and Rollcall.
func (s *scraping) install() {
	s.begin("install")
	s.kubectl([]byte(s.readFile("testdata/scrape/definitions.yaml")), "apply", "-f", "-")
	s.awaitDefinitions()
	s.createNamespace("shop", "testdata/scrape/shop.yaml")
	s.createNamespace("bank", "testdata/scrape/bank.yaml")
	s.kubectl([]byte(s.readFile(sharedMonitors)), "apply", "-f", "-")
	s.startLoad()
	s.startPrometheus(sharedMonitors)
	s.apply(cluster.Manifests{Tag: oldTag, Components: []string{"scrape", "metrics-api-standby"}})
	pods, err := s.pods(s.Context(), aggregators)
	if err != nil {
		s.Fatal(err)
	}
	for _, p := range pods {
		if s.nodeOf(p) == s.c.Nodes[0] {
			s.ip, s.url = p.Status.PodIP, "http://"+p.Status.PodIP+":8000"
		}
	}
	if s.ip == "" {
		s.Fatalf("no aggregator runs on %s", s.c.Nodes[0].Name)
	}
}

// startLoad sends requests at a constant rate to the API server and to each CoreDNS, until the test ends.
func (s *scraping) startLoad() {
	var running sync.WaitGroup
	s.Cleanup(running.Wait)
	repeat := func(request func(context.Context)) {
		running.Go(func() {
			// A late request does not delay the later ones, so the total depends only on the time.
			for due := time.Now(); s.Context().Err() == nil; due = due.Add(loadInterval) {
				time.Sleep(time.Until(due))
				request(s.Context())
			}
		})
	}
	// The comparisons fail if these requests do. Nothing else in the cluster lists PodTemplates regularly.
	repeat(func(ctx context.Context) {
		_, _ = s.c.Client.CoreV1().PodTemplates("shop").List(ctx, metav1.ListOptions{})
	})

	s.kubectl(nil, "rollout", "status", "--namespace=kube-system", "deployment/coredns", "--timeout=2m")
	var servers corev1.PodList
	s.decode(&servers, "get", "pods", "--namespace=kube-system", "--selector=k8s-app=kube-dns")
	for _, p := range servers.Items {
		resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, p.Status.PodIP+":5353")
		}}
		repeat(func(ctx context.Context) {
			_, _ = resolver.LookupIP(ctx, "ip4", "kubernetes.default.svc.cluster.local.")
		})
	}
}

// tokenOf returns a token of a namespace's default account.
func (s *scraping) tokenOf(namespace string) string {
	return strings.TrimSpace(s.kubectl(nil, "create", "token", "default", "--namespace", namespace))
}
