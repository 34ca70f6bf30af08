package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

// watchedResources are those that Rollcall records.
const watchedResources = "cronjobs,daemonsets,deployments,horizontalpodautoscalers,jobs,namespaces,nodes,persistentvolumeclaims," +
	"persistentvolumes,poddisruptionbudgets,pods,replicasets,resourcequotas,statefulsets"

// The two sets of peers differ in their addresses.
const (
	trimmedPrometheus, trimmedExporterPort = "127.0.0.1:19090", "9100"
	usualPrometheus, usualExporterPort     = "127.0.0.1:19091", "9101"
	usualStatesPort, usualTelemetryPort    = "18082", "18083"
)

// A peerSet is a Prometheus with the programs around it.
type peerSet struct {
	name     string
	programs []program
	url      string
	device   *device
	requests []kubeletRequest
}

func trimmedPeers(nodes int) peerSet {
	return peerSet{name: "trimmed peers", programs: []program{
		{name: "prometheus", argument: trimmedPrometheus, processes: 1},
		{name: "kube-state-metrics", argument: watchedResources, processes: 1},
		{name: "metrics-server", processes: 1},
		{name: nodeExporter, argument: ":" + trimmedExporterPort, processes: nodes},
	}}
}

func usualPeers(nodes int) peerSet {
	return peerSet{name: "usual peers", programs: []program{
		{name: "prometheus", argument: usualPrometheus, processes: 1},
		{name: "kube-state-metrics", argument: "--port=" + usualStatesPort, processes: 1},
		{name: "metrics-server", processes: 1},
		{name: nodeExporter, argument: ":" + usualExporterPort, processes: nodes},
		{name: alertmanager, processes: 1},
	}}
}

// readRuleObjects returns a rule file for each file in a directory that begins with a PrometheusRule. It returns nil if
// dir is empty.
func readRuleObjects(t *testing.T, dir string) (files [][]byte) {
	if dir == "" {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".yaml" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			t.Fatal(err)
		}
		var object struct {
			Kind string
			Spec json.RawMessage
		}
		if err := yaml.Unmarshal(text, &object); err != nil {
			t.Fatalf("%s: %v", entry.Name(), err)
		}
		if object.Kind == "PrometheusRule" {
			files = append(files, object.Spec)
		}
	}
	if len(files) == 0 {
		t.Fatalf("%s has no .yaml file with a PrometheusRule", dir)
	}
	return files
}

// startPeers starts both sets of peers. If usualRules is nil, both evaluate Rollcall's rules.
func (s *stack) startPeers(stateMetrics string, usualRules [][]byte) {
	s.kubectl(nil, "rollout", "status", "--namespace=kube-system", "deployment/metrics-server", "--timeout=5m")
	address := s.kubectl(nil, "get", "pods", "--namespace=kube-system", "--selector=k8s-app=metrics-server", "--output=jsonpath={.items[0].status.podIP}")
	s.metricsServer = s.connect(address + ":10250")

	var rules promtest.Rules
	var names struct{ Data []string }
	aggregator := s.installations[0].url
	s.eventually("the aggregator lists its rules and metrics", func(ctx context.Context) (err error) {
		rules, err = rulesOf(ctx, aggregator)
		if err == nil && len(rules.Data.Groups) == 0 {
			err = errors.New("no rules")
		}
		return errors.Join(err, getJSON(ctx, plainClient(), aggregator+"/api/v1/label/__name__/values", "", &names))
	})
	ownRules := [][]byte{promtest.RuleFile(rules.Data.Groups)}
	if usualRules == nil {
		usualRules = ownRules
		s.addParagraph("The usual peers have kube-prometheus' scrapes and an Alertmanager. They evaluate Rollcall's rules, not those of kube-prometheus.\n")
	}
	token := strings.TrimSpace(s.workloads.kubectl("create", "token", "prometheus", "--duration=24h"))
	secure := fmt.Sprintf("scheme: https, authorization: {credentials: %q}, tls_config: {ca: %q},", token, s.c.REST.CAData)

	s.startStateMetrics(stateMetrics, "--resources="+watchedResources)
	s.startNodeExporters(trimmedExporterPort, promtest.NodeExporterFlags()...)
	s.trimmed = trimmedPeers(len(s.c.Nodes))
	s.runPrometheus(&s.trimmed, trimmedPrometheus, s.ruleConfig(ownRules), s.trimmedTargets(names.Data, secure))

	s.background(stateMetrics, "--kubeconfig="+s.c.Kubeconfig, "--port="+usualStatesPort, "--telemetry-port="+usualTelemetryPort)
	s.startNodeExporters(usualExporterPort, "--no-collector.hwmon", "--no-collector.btrfs")
	receiver := strings.TrimPrefix(s.startAlertmanager(startWebhook(s.T, "Alertmanager", "19003")), "http://")
	alerting := fmt.Sprintf("global: {evaluation_interval: 30s}\nalerting: {alertmanagers: [{static_configs: [{targets: [%q]}]}]}\n", receiver)
	s.usual = usualPeers(len(s.c.Nodes))
	s.runPrometheus(&s.usual, usualPrometheus, alerting+s.ruleConfig(usualRules), s.usualTargets(receiver, secure))
}

// runPrometheus starts the Prometheus of a set, on a device of its own.
func (s *stack) runPrometheus(set *peerSet, address, config string, targets []scrapeTarget) {
	dir := filepath.Join(s.TempDir(), "data")
	local := func(ctx context.Context, line string) (string, error) { return s.c.Bash(ctx, "/", line) }
	set.device = mountDevice(s.T, local, dir)
	s.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // The removal of the directory reports a failure.
	defer s.Setenv("TMPDIR", os.TempDir())
	s.Setenv("TMPDIR", dir) // promtest creates the server's directory there.
	set.url = promtest.Run(s.T, address, config+scrapeConfig(targets)).URL
	set.requests = s.peerRequests(targets)
}

// ruleConfig writes rule files, and returns the configuration with which Prometheus loads them.
func (s *stack) ruleConfig(files [][]byte) string {
	dir := s.TempDir()
	for i, content := range files {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".yaml")), content, 0o600); err != nil {
			s.Fatal(err)
		}
	}
	return fmt.Sprintf("rule_files: [%q]\n", filepath.Join(dir, "*.yaml"))
}

// A scrapeTarget is one path of one program. The last three fields are YAML in flow style.
type scrapeTarget struct {
	address, path, interval   string
	labels, relabel, settings string
}

func scrapeConfig(targets []scrapeTarget) string {
	config := "scrape_configs:\n"
	for _, t := range targets {
		config += fmt.Sprintf(`- {job_name: %q, metrics_path: %s, scrape_interval: %s, honor_labels: true, %s
   metric_relabel_configs: [%s], static_configs: [{targets: [%q], labels: {%s}}]}
`, t.address+t.path, t.path, t.interval, t.settings, t.relabel, t.address, t.labels)
	}
	return config
}

func exporterTarget(n *cluster.Node, port, relabel string) scrapeTarget {
	labels := fmt.Sprintf("job: node-exporter, instance: %[1]s, node: %[1]s", n.Name)
	return scrapeTarget{n.IP.String() + ":" + port, "/metrics", "15s", labels, relabel, ""}
}

func kubeletTarget(n *cluster.Node, path, interval, relabel, secure string) scrapeTarget {
	labels := fmt.Sprintf("job: kubelet, instance: %[1]s, node: %[1]s, metrics_path: %[2]s", n.Name, path)
	return scrapeTarget{n.IP.String() + ":10250", path, interval, labels, relabel, secure}
}

// trimmedTargets returns targets that yield Rollcall's metrics, at Rollcall's intervals.
func (s *stack) trimmedTargets(names []string, secure string) []scrapeTarget {
	keep := fmt.Sprintf("{action: keep, source_labels: [__name__], regex: %q}", strings.Join(names, "|"))
	// Of cAdvisor's series, agents keep neither those of sandboxes nor those of system services and QoS classes.
	// /metrics/resource has the others that are dropped here, at the interval of the summary.
	const cadvisorOnly = `, {action: drop, source_labels: [__name__, container, name], regex: "container_(cpu|fs|memory|oom|pressure|spec|start).*;;.+"}` +
		`, {action: drop, source_labels: [id, pod], regex: "/.+;"}` +
		`, {action: drop, source_labels: [__name__], regex: "container_(cpu_usage_seconds_total|memory_working_set_bytes|start_time_seconds)"}`
	// kube-prometheus scrapes kube-state-metrics every 30 s. Rollcall records each change.
	targets := []scrapeTarget{{referenceAddress, "/metrics", "30s", "job: kube-state-metrics", keep, ""}}
	for _, n := range s.c.Nodes {
		targets = append(targets,
			exporterTarget(n, trimmedExporterPort, keep),
			kubeletTarget(n, "/metrics/resource", "15s", keep, secure),
			kubeletTarget(n, "/metrics/cadvisor", "1m", keep+cadvisorOnly, secure),
			kubeletTarget(n, "/metrics", "1m", keep, secure))
	}
	return targets
}

// usualTargets returns the targets of kube-prometheus that a managed cluster has, except CoreDNS. Like kube-prometheus,
// it drops some of cAdvisor's series, and most buckets of the API server's largest histograms.
func (s *stack) usualTargets(alertmanager, secure string) []scrapeTarget {
	const cadvisor = `{action: drop, source_labels: [__name__], regex: "container_(blkio|cpu_load|tasks)_.+"}` +
		`, {action: drop, source_labels: [pod, __name__], regex: ";container_(file|last|sockets|spec|start|threads).*"}`
	const buckets = `{action: drop, source_labels: [__name__, le], regex: '.+_request.*_seconds_bucket;(0\.[3468].*|0\.[12]5|1\.[257].*|([3689]|15|30)\.0)'}` +
		`, {action: drop, source_labels: [__name__, le], regex: '.+_body_size_bytes_bucket;([12]\.)?[135689]5.+'}`
	api := strings.TrimPrefix(s.c.REST.Host, "https://")
	targets := []scrapeTarget{
		{api, "/metrics", "30s", "job: apiserver", buckets, secure},
		{api, "/metrics/slis", "5s", "job: apiserver, metrics_path: /metrics/slis", "", secure},
		{"127.0.0.1:" + usualStatesPort, "/metrics", "30s", "job: kube-state-metrics", "", ""},
		{"127.0.0.1:" + usualTelemetryPort, "/metrics", "30s", "job: kube-state-metrics", "", ""},
		{usualPrometheus, "/metrics", "30s", "job: prometheus-k8s, namespace: monitoring", "", ""},
		{alertmanager, "/metrics", "30s", "job: alertmanager-main, namespace: monitoring", "", ""},
	}
	for _, n := range s.c.Nodes {
		targets = append(targets,
			exporterTarget(n, usualExporterPort, ""),
			kubeletTarget(n, "/metrics", "30s", "", secure),
			kubeletTarget(n, "/metrics/cadvisor", "30s", cadvisor, secure),
			kubeletTarget(n, "/metrics/probes", "30s", "", secure),
			kubeletTarget(n, "/metrics/slis", "5s", "", secure))
	}
	return targets
}
