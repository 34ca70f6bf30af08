package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	blackboxExporter = "prometheus-blackbox-exporter"
	// The ports of testdata/scrape/assigned.yaml.
	databasePort, machinePort, blackboxPort = "19101", "19102", "19115"

	assignedJobs = `job=~"apiserver|database|machine|site"`
	assignedUp   = "up{" + assignedJobs + "}"
	// assignedTargets is the total of [assignedPools].
	assignedTargets = 5
)

// assignedPools returns the number of targets in each pool whose targets are not pods.
func assignedPools() map[string]int {
	return map[string]int{
		"builtin/apiserver":                     1,
		"serviceMonitor/kube-system/database/0": 1,
		"scrapeConfig/kube-system/machine":      1,
		"probe/kube-system/site":                2,
	}
}

// A takeover lets Rollcall and Prometheus scrape targets that have no agent of their own: the API server through its
// Service, a Service without a selector, a ScrapeConfig and a Probe.
type takeover struct {
	*scraping
	// The targets move to one node after start. That node loses power at died. By end, other nodes have scraped them.
	start, died, end time.Time
}

// needBlackboxExporter ends a test if the blackbox exporter is not installed.
func needBlackboxExporter(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath(blackboxExporter); err != nil {
		testenv.Missing(t, err)
	}
}

// startTakeover starts the targets, their load and Prometheus.
func startTakeover(f *fleet) *takeover {
	o := &takeover{scraping: &scraping{fleet: f}}
	o.serveOutside(databasePort)
	o.serveOutside(machinePort)
	o.background(blackboxExporter, "--config.file=testdata/scrape/blackbox.yaml",
		"--web.listen-address="+net.JoinHostPort(cluster.HostAddress, blackboxPort))
	o.kubectl([]byte(o.readFile("testdata/scrape/definitions.yaml")), "apply", "-f", "-")
	o.kubectl([]byte(o.readFile("testdata/scrape/assigned-definitions.yaml")), "apply", "-f", "-")
	o.awaitDefinitions()
	o.kubectl([]byte(o.readFile("testdata/scrape/assigned.yaml")), "apply", "-f", "-")
	o.startLoad()

	token := strings.TrimSpace(o.kubectl(nil, "create", "token", "prometheus", "--namespace=kube-system"))
	credentials := strings.NewReplacer("$TOKEN", token, "$CA", strconv.Quote(string(o.c.REST.CAData)))
	config := credentials.Replace(o.readFile("testdata/scrape/assigned-prometheus.yaml"))
	o.prometheus = promtest.Run(o.T, scrapePrometheus, config).URL
	return o
}

// serveOutside serves a counter and a gauge outside the cluster, until the test ends.
func (o *takeover) serveOutside(port string) {
	listener, err := net.Listen("tcp", net.JoinHostPort(cluster.HostAddress, port))
	if err != nil {
		o.Fatal(err)
	}
	began := time.Now()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		fmt.Fprintf(w, "# TYPE outside_requests_total counter\noutside_requests_total %g\n", podRate*time.Since(began).Seconds())
		fmt.Fprintf(w, "# TYPE outside_requests_in_flight gauge\noutside_requests_in_flight %d\n", podInFlight)
	})
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: mux}}
	server.Start()
	o.Cleanup(server.Close)
}

// check moves all targets to one node, powers that off, and compares the results of both servers. The node stays down, and
// the others stay cordoned.
func (o *takeover) check() {
	o.use(o.aggregator())
	doomed := o.spare()
	o.evictDNS(doomed)
	o.awaitTargets(o.prometheus, assignedPools())
	o.awaitTargets(o.url, assignedPools())
	o.subtest("targets", func() { o.compareTargets(assignedPools()) })
	o.start = o.awaitScrapes(time.Now())
	time.Sleep(time.Until(o.start))

	for _, n := range o.c.Nodes {
		if n != doomed {
			o.kubectl(nil, "cordon", n.Name)
		}
	}
	o.awaitScrapers("all targets are on "+doomed.Name, func(node string) bool { return node == doomed.Name })
	o.awaitScrapes(time.Now())
	time.Sleep(labelled.ScrapeSlot) // The agent copies these samples to its holders.

	if err := doomed.PowerOff(); err != nil {
		o.Fatal(err)
	}
	o.died = time.Now()
	o.Logf("%s lost power at %s", doomed.Name, o.died.Format(time.TimeOnly))
	o.awaitScrapers("no target is on "+doomed.Name, func(node string) bool { return node != "" && node != doomed.Name })
	// From then on, the node's own pods have an up of 0.
	o.kubectl(nil, "wait", "node/"+doomed.Name, "--for=condition=Ready=Unknown", "--timeout=5m")
	o.end = o.awaitScrapes(time.Now())
	time.Sleep(time.Until(o.end))

	o.subtest("ServiceMonitor of the API server", o.checkMonitorReplaces)
	time.Sleep(time.Until(o.end.Add(skew)))
	o.subtest("series", o.compareOutsideSeries)
	for _, job := range comparedJobs() {
		o.subtest(job.name, func() { o.compareJob(job) })
	}
}

// evictDNS moves CoreDNS off a node. Its death could otherwise fail the lookup of the prober.
func (o *takeover) evictDNS(n *cluster.Node) {
	o.avoiding([]*cluster.Node{n}, func() {
		o.kubectl(nil, "delete", "pods", "--namespace=kube-system", "--selector=k8s-app=kube-dns", "--field-selector=spec.nodeName="+n.Name)
		o.kubectl(nil, "rollout", "status", "--namespace=kube-system", "deployment/coredns", "--timeout=2m")
	})
}

// awaitScrapes waits until Rollcall has a successful scrape of each target after a time. It returns the next step.
func (o *takeover) awaitScrapes(after time.Time) time.Time {
	o.Helper()
	o.awaitSeries(fmt.Sprintf("count(timestamp(%[1]s) > %[2]d and %[1]s == 1) == %[3]d", assignedUp, after.Unix()+1, assignedTargets))
	return lastStep().Add(queryStep)
}

// awaitScrapers waits until each target is listed once, with a scraping node that is accepted.
func (o *takeover) awaitScrapers(what string, accept func(node string) bool) {
	o.Helper()
	o.eventually(what, func(ctx context.Context) error {
		for pool, want := range assignedPools() {
			var list struct {
				Data struct{ ActiveTargets []struct{ ScrapedBy string } }
			}
			if err := getJSON(ctx, plainClient(), o.url+"/api/v1/targets?state=active&scrapePool="+pool, "", &list); err != nil {
				return err
			}
			if len(list.Data.ActiveTargets) != want {
				return fmt.Errorf("%s has the targets %+v", pool, list.Data.ActiveTargets)
			}
			for _, t := range list.Data.ActiveTargets {
				if !accept(t.ScrapedBy) {
					return fmt.Errorf("a target of %s is scraped by %q", pool, t.ScrapedBy)
				}
			}
		}
		return nil
	})
	o.Log(what, "at", time.Now().Format(time.TimeOnly))
}

// checkMonitorReplaces checks that a monitor of the Service kubernetes replaces the built-in one.
func (o *takeover) checkMonitorReplaces() {
	monitor, _, _ := strings.Cut(o.readFile(sharedMonitors), "\n---\n")
	o.kubectl([]byte(monitor), "apply", "-f", "-")
	o.awaitReason("builtin/apiserver", "scrapes the same address")
	o.awaitSeries(`up{job="apiserver",namespace="default",service="kubernetes",endpoint="https",instance="` + cluster.HostAddress + `:6443"} == 1`)
	o.awaitSeries(`count(up{job="apiserver"}) == 1`)
}
