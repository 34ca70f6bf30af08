package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	metrics "k8s.io/metrics/pkg/client/clientset/versioned/typed/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/e2e/harness/panels"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	// stackWarmUp lets each program read all of its sources twice before it is measured.
	stackWarmUp = 2 * time.Minute
	blockLength = model.BlockSeconds * time.Second
	// refreshInterval is that of Rollcall's dashboards.
	refreshInterval = 30 * time.Second
	// dashboardDuration is the longest interval of the built-in rules, so that each is measured.
	dashboardDuration = 5 * time.Minute
)

// The environment variables with which e2e/bench runs TestWholeStack. Its flags describe them.
const (
	stackVariable    = "ROLLCALL_STACK"
	rulesVariable    = "ROLLCALL_STACK_RULES"
	baselineVariable = "ROLLCALL_STACK_BASELINE"
	reportVariable   = "ROLLCALL_STACK_REPORT"
)

// TestWholeStack is the part stack of make bench. It measures Rollcall with the recipe replace, beside the programs that
// do the same job. The cluster has rollouts, scaling and Jobs, and no alert may fire during the measurement.
func TestWholeStack(t *testing.T) {
	if os.Getenv(stackVariable) == "" {
		t.Skip("make bench runs this test")
	}
	duration, err := time.ParseDuration(os.Getenv(stackVariable))
	if err != nil || duration < changeInterval {
		t.Fatalf("the duration must be at least %v, and is %q", changeInterval, os.Getenv(stackVariable))
	}
	for _, program := range []string{nodeExporter, alertmanager} {
		if _, err := exec.LookPath(program); err != nil {
			testenv.Missing(t, err)
		}
	}
	stateMetrics := stateMetricsProgram(t)
	usualRules := readRuleObjects(t, os.Getenv(rulesVariable))
	c := startCluster(t, cluster.Config{Nodes: 3, Images: images()}, rollcall, healthyNamespace)
	s := &stack{usage: newUsage(t, c), kubeletCosts: map[string]time.Duration{}}

	// Only one server can be registered, and it then serves the API server's discovery requests.
	s.kubectl([]byte(s.readFile("testdata/metrics-server.yaml")), "apply", "-f", "-")
	s.kubectl(nil, "delete", apiV1beta1)
	s.kubectl([]byte(s.readFile("testdata/scrape/definitions.yaml")), "apply", "-f", "-")
	s.kubectl([]byte(s.readFile("testdata/prometheusrules.yaml")), "apply", "-f", "-")
	s.awaitDefinitions()
	if duration >= blockLength {
		// Agents that started within a block would write only a part of it at its end.
		const setup = time.Minute
		start := time.Now().Add(setup).Truncate(blockLength).Add(blockLength - setup)
		t.Logf("waiting for the next block until %s", start.Format(time.TimeOnly))
		time.Sleep(time.Until(start))
	}
	s.install(os.Getenv(baselineVariable))
	s.workloads = s.startHealthy()
	s.workloads.kubectl("scale", "deployment/steady", "--replicas=15")
	s.startPeers(stateMetrics, usualRules)
	s.eventually("all serve metrics.k8s.io", s.listUsage)

	s.live(stackWarmUp, func(time.Duration) {})
	s.addTable(s.measure("no queries, "+duration.String(), duration, func() {}))
	duration = min(duration, dashboardDuration)
	rows := s.measure("one dashboard, "+duration.String(), duration, s.openDashboard())
	for i, row := range rows {
		rows[i] = row[:usageColumns]
	}
	s.addTable(rows)
	s.checkWork()
	if len(s.installations) > 1 {
		s.measureDelays()
	}
}

// A stack is Rollcall beside two sets of peers, which share a metrics-server. The trimmed peers store only Rollcall's
// series. The usual ones scrape what kube-prometheus does.
type stack struct {
	*usage
	// installations are this version of Rollcall, and then the baseline if there is one.
	installations  []*installation
	trimmed, usual peerSet
	// kubeletCosts caches the results of [stack.kubeletCost].
	kubeletCosts  map[string]time.Duration
	metricsServer metrics.MetricsV1beta1Interface
	workloads     *healthyWorkloads
	report        string // Markdown
}

// addTable logs a table and adds it to the report.
func (s *stack) addTable(rows [][]string) {
	var text strings.Builder
	for i, row := range rows {
		text.WriteString("| " + strings.Join(row, " | ") + " |\n")
		if i == 0 {
			text.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	s.addParagraph(text.String())
}

// addParagraph logs lines of Markdown, and saves the report at once, so that a later failure does not lose them.
func (s *stack) addParagraph(lines string) {
	s.Log("\n" + lines)
	s.report += lines + "\n"
	if err := os.WriteFile(os.Getenv(reportVariable), []byte(s.report), 0o600); err != nil {
		s.Error(err)
	}
}

// measure returns a table that compares Rollcall with both sets of peers. It calls refresh at each refreshInterval.
func (s *stack) measure(title string, duration time.Duration, refresh func()) [][]string {
	s.Log("measuring", title)
	nodes := len(s.c.Nodes)
	var systems []system
	for _, in := range s.installations {
		aggregator, agent := in.programs(nodes)
		systems = append(systems, system{in.namespace, []program{aggregator, agent}, in.devices, s.kubeletMillicores(agentRequests)})
	}
	for _, set := range []peerSet{s.usual, s.trimmed} {
		systems = append(systems, system{set.name, set.programs, []*device{set.device}, s.kubeletMillicores(set.requests)})
	}
	for _, in := range s.installations {
		s.resetCounters(in)
	}
	m := newMeter(s.T, systems)
	s.live(duration, func(elapsed time.Duration) {
		if elapsed%refreshInterval == 0 {
			refresh()
		}
		if elapsed%writebackInterval == 0 {
			m.writeBack()
		}
		m.read()
	})
	traffics := map[program]traffic{}
	for _, in := range s.installations {
		bytes := s.resetCounters(in)
		aggregator, agent := in.programs(nodes)
		traffics[aggregator] = traffic{members: megabytesPerDay(bytes["aggregators"], m.elapsed), api: megabytesPerDay(bytes["api"], m.elapsed)}
		traffics[agent] = traffic{members: megabytesPerDay(bytes["agents"], m.elapsed)}
	}
	return m.table(title, traffics)
}

// openDashboard loads the last hour of the namespace dashboard from each installation and from each Prometheus.
// It returns a function that does so again.
func (s *stack) openDashboard() (refresh func()) {
	queries, err := panels.Read(healthyNamespace, s.manifests()+"/chart/files/grafana/namespace.json")
	if err != nil {
		s.Fatal(err)
	}
	servers := []string{s.trimmed.url, s.usual.url}
	for _, in := range s.installations {
		servers = append(servers, in.url)
	}
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: len(queries)}}
	s.Cleanup(client.CloseIdleConnections)
	hour := panels.Range{Length: time.Hour, Step: slot}
	refresh = func() {
		for _, server := range servers {
			_, err := hour.Load(s.Context(), queries, time.Now(), func(ctx context.Context, route string, params url.Values) ([]byte, error) {
				return nil, expect(ctx, client, server+"/api/v1/"+route+"?"+params.Encode(), "", http.StatusOK)
			})
			if err != nil {
				s.Error(err)
			}
		}
	}
	refresh()
	return refresh
}

// connect returns a client of the metrics.k8s.io of one pod, past the API server.
func (s *stack) connect(address string) metrics.MetricsV1beta1Interface {
	cfg := rest.CopyConfig(s.c.REST)
	cfg.Host, cfg.CAFile, cfg.CAData, cfg.Insecure = "https://"+address, "", nil, true // No certificate names the pod.
	return s.asker(cfg)
}

// listUsage lists all nodes and pods from metrics-server, and from one aggregator of each installation.
func (s *stack) listUsage(ctx context.Context) error {
	servers := []metrics.MetricsV1beta1Interface{s.metricsServer}
	for _, in := range s.installations {
		servers = append(servers, in.metrics)
	}
	var errs []error
	for _, server := range servers {
		_, nodesErr := server.NodeMetricses().List(ctx, metav1.ListOptions{})
		_, podsErr := server.PodMetricses("").List(ctx, metav1.ListOptions{})
		errs = append(errs, nodesErr, podsErr)
	}
	return errors.Join(errs...)
}

// live runs the cluster for a time, and calls each after every slot.
func (s *stack) live(duration time.Duration, each func(elapsed time.Duration)) {
	began := time.Now()
	for elapsed := time.Duration(0); elapsed < duration; elapsed += slot {
		if elapsed%changeInterval == 0 {
			s.workloads.change()
		}
		if err := s.listUsage(s.Context()); err != nil {
			s.Error(err)
		}
		time.Sleep(time.Until(began.Add(elapsed + slot)))
		each(elapsed + slot)
	}
}

// checkWork checks that all sides have done the work, and reports how many series they hold.
func (s *stack) checkWork() {
	own := s.installations[0]
	for _, n := range own.hook.all() {
		if n.name() != machineAlert {
			s.Errorf("a healthy cluster raised %v: %v", n.Labels, n.Annotations)
		}
	}
	servers := []string{s.trimmed.url, s.usual.url}
	for _, p := range own.aggregators {
		servers = append(servers, "http://"+p.Status.PodIP+":8000")
	}
	for _, server := range servers {
		s.eventually("the rules of "+server+" are evaluated", func(ctx context.Context) error {
			rules, err := rulesOf(ctx, server)
			return cmp.Or(err, rules.Healthy())
		})
		var names []string
		for _, series := range s.present(server, `ALERTS{alertstate="firing"}`).Data.Result {
			names = append(names, series.Metric["alertname"])
		}
		s.Logf("%s fires %v", server, names)
		if server != s.usual.url && !slices.Contains(names, watchdog) {
			s.Error("the Watchdog does not fire")
		}
		if down := s.present(server, "up == 0").Data.Result; len(down) > 0 {
			s.Errorf("targets of %s are down: %v", server, down)
		}
	}

	var sourced []string
	for _, f := range labelled.Families() {
		sourced = append(sourced, f.Metrics()...)
	}
	rows := [][]string{{"count", rollcall, "trimmed peers", "usual peers"}}
	for _, c := range []struct{ what, query string }{
		{"pods", `count(kube_pod_info)`},
		{"targets other than the nodes", `count(up{job!~"kubelet|node-exporter"}) or vector(0)`},
		{"series of states", `count({__name__=~"kube_.+"})`},
		{"series of sources", fmt.Sprintf(`count({__name__=~%q})`, strings.Join(sourced, "|"))},
		{"all series", `count({__name__=~"[^:]+"})`},
	} {
		row := []string{c.what}
		for _, server := range []string{own.url, s.trimmed.url, s.usual.url} {
			result := s.present(server, c.query).Data.Result
			if len(result) != 1 {
				s.Fatalf("%s: %s returns %v", c.what, server, result)
			}
			row = append(row, fmt.Sprint(result[0].Value.value))
		}
		rows = append(rows, row)
	}
	s.addTable(rows)
}

func (s *stack) present(server, query string) promResult {
	s.Helper()
	r, err := queryAt(s.Context(), server, query, time.Now())
	if err != nil {
		s.Error(err)
	}
	return r
}
