package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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

// A scraping lets Rollcall and Prometheus scrape the API server, CoreDNS and an application through the same
// ServiceMonitors.
type scraping struct {
	*fleet
	// ip and url are those of an aggregator.
	ip, url    string
	prometheus string
	// nodes is the number of nodes that are up. Each has a pod of the application and one of CoreDNS.
	nodes int
	// The load is constant from steady until rollout. At rolledOut, the application's new pods have rates.
	steady, rollout, rolledOut time.Time
}

// lastStep returns the last step of range queries before now.
func lastStep() time.Time { return time.Now().Truncate(queryStep) }

// startTargets starts the targets, their load and Prometheus.
func (s *scraping) startTargets() {
	s.setNodes(len(s.c.Nodes))
	s.kubectl([]byte(s.readFile("testdata/scrape/definitions.yaml")), "apply", "-f", "-")
	s.awaitDefinitions()
	s.createNamespace("shop", "testdata/scrape/shop.yaml")
	s.createNamespace("bank", "testdata/scrape/bank.yaml")
	s.kubectl([]byte(s.readFile(sharedMonitors)), "apply", "-f", "-")
	s.startLoad()
	s.startPrometheus(sharedMonitors)
}

// setNodes scales CoreDNS with the nodes. The replacement of a pod on a deleted node would have no load.
func (s *scraping) setNodes(count int) {
	s.nodes = count
	s.kubectl(nil, "scale", "--namespace=kube-system", "deployment/coredns", fmt.Sprint("--replicas=", count))
}

// use sends all further queries to an aggregator.
func (s *scraping) use(aggregator corev1.Pod) {
	s.ip = aggregator.Status.PodIP
	s.url = "http://" + s.ip + ":8000"
}

// play checks the targets, collects a window under a constant load, and then rolls out the application. The window
// begins no earlier than calm.
func (s *scraping) play(calm time.Time) {
	s.subtest("Secret without a grant", s.checkSecretRefused)
	s.grantSecret()
	s.awaitTargets(s.prometheus, s.monitoredPools())
	s.awaitTargets(s.url, s.monitoredPools())
	s.subtest("wrong port", s.checkWrongPort)
	s.subtest("token", s.checkToken)
	s.subtest("targets", func() { s.compareTargets(s.monitoredPools()) })

	time.Sleep(time.Until(calm))
	time.Sleep(time.Until(lastStep().Add(rateWindow + queryStep + monitorInterval)))
	s.awaitWholeWindow()
	s.shop("patch", "daemonset/checkout", "--patch", worseVersion)
	s.shop("rollout", "status", "daemonset/checkout", "--timeout=2m")
	s.subtest("Secret with a grant", s.checkSecretGranted)
	s.subtest("tenants", s.checkTenants)
	time.Sleep(time.Until(s.rollout.Add(3 * monitorInterval)))
	s.rolledOut = lastStep()
}

// awaitWholeWindow sets the steady period to the latest in whose windows all scrapes of the control plane have succeeded. On a
// busy machine, those of the API server can time out for only one of the two servers.
func (s *scraping) awaitWholeWindow() {
	failed := fmt.Sprintf(`min_over_time(up{job=~"apiserver|coredns"}[%v]) == 0`, rateWindow+monitorInterval)
	s.eventually("a window without failed scrapes", func(context.Context) error {
		s.rollout = lastStep()
		s.steady = s.rollout.Add(-monitorInterval)
		for _, server := range []string{s.url, s.prometheus} {
			if targets, _ := s.evaluate(server, failed, s.rollout, s.rollout, queryStep); len(targets) > 0 {
				return fmt.Errorf("%s has %v", server, targets)
			}
		}
		return nil
	})
}

// compareSteadyLoad compares the series and the queries before the rollout.
func (s *scraping) compareSteadyLoad() {
	s.subtest("series", func() { s.compareSeries(s.steady) })
	s.subtest("steady load", func() { s.compareQueries(s.steady, s.rollout, leeway{}) })
}

// compareRollout compares the queries through the rollout.
func (s *scraping) compareRollout() {
	s.compareQueries(s.steady, s.rolledOut, leeway{skew: skew})
}

// compareLoss compares the queries of a period in which a node lost power.
func (s *scraping) compareLoss(start, end time.Time) {
	time.Sleep(time.Until(end.Add(skew)))
	s.compareQueries(start, end, leeway{skew: skew, mayWarn: true})
}

// compareUpdate compares the queries of a period in which agents were replaced.
func (s *scraping) compareUpdate(start, end time.Time) {
	time.Sleep(time.Until(end.Add(skew)))
	s.compareQueries(start, end, s.afterUpdate(start, end))
}

// startLoad sends requests at a constant rate to the API server and to each CoreDNS, until the test ends.
func (s *scraping) startLoad() {
	ctx := s.Context()
	var running sync.WaitGroup
	s.Cleanup(running.Wait)
	repeat := func(request func(context.Context)) {
		running.Go(func() {
			// A late request does not delay the later ones, so the total depends only on the time.
			for due := time.Now(); ctx.Err() == nil; due = due.Add(loadInterval) {
				time.Sleep(time.Until(due))
				request(ctx)
			}
		})
	}
	// The comparisons fail if these requests do. Nothing else in the cluster lists PodTemplates regularly.
	templates := s.c.Client.CoreV1().PodTemplates("shop")
	repeat(func(ctx context.Context) { _, _ = templates.List(ctx, metav1.ListOptions{}) })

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
