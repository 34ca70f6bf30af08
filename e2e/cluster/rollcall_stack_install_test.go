package main

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metrics "k8s.io/metrics/pkg/client/clientset/versioned/typed/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// The baseline is another version of Rollcall in the same cluster.
const baselineNamespace, baselineTag = "baseline", "v0.0.0"

// An installation is one version of Rollcall with the recipe replace. Like the trimmed peers, it does not scrape the API server.
type installation struct {
	namespace   string
	hook        *webhook
	aggregators []corev1.Pod
	devices     []*device // of the agents
	// url and metrics lead to the first aggregator.
	url     string
	metrics metrics.MetricsV1beta1Interface
}

// programs returns the processes of the installation in a cluster of some nodes.
func (in *installation) programs(nodes int) (aggregator, agent program) {
	aggregator = program{name: "rollcall-aggregator", namespace: in.namespace, processes: 2}
	agent = program{name: "rollcall-agent", namespace: in.namespace, processes: nodes}
	return aggregator, agent
}

// install installs Rollcall, and the version in the checkout baseline unless that is empty.
func (s *stack) install(baseline string) {
	s.applyChart(rollcall, s.manifests(), "19001", "metricsApi.apiService.takeOver=true,image.tag="+oldTag)
	if baseline != "" {
		s.applyChart(baselineNamespace, baseline+"/manifests", "19002", "metricsApi.apiService.create=false,image.tag="+baselineTag)
	}
	for _, in := range s.installations {
		s.kubectl(nil, "rollout", "status", "--namespace="+in.namespace, "daemonset,deployment", "--timeout=5m")
		in.aggregators = s.podsOf(in, aggregators)
		address := in.aggregators[0].Status.PodIP
		in.url = "http://" + address + ":8000"
		in.metrics = s.connect(address + ":8443")
		s.eventually("all agents respond", func(ctx context.Context) error {
			return expect(ctx, plainClient(), in.url+"/strict/api/v1/query?query=node_memory_working_set_bytes", "", 200)
		})
		s.countTraffic(in)
	}
}

// applyChart adds an installation. Its cluster roles and their bindings get the name of its namespace.
func (s *stack) applyChart(namespace, manifests, hookPort, values string) {
	in := &installation{namespace: namespace, hook: startWebhook(s.T, namespace, hookPort)}
	s.installations = append(s.installations, in)
	s.kubectl(nil, "create", "namespace", namespace)
	s.kubectl(nil, "create", "secret", "generic", "rollcall-notify", "--namespace="+namespace, "--from-literal=urls="+in.hook.url)
	dir := "/var/lib/" + namespace
	for _, n := range s.c.Nodes {
		onNode := func(ctx context.Context, line string) (string, error) { return n.Run(ctx, "sh", "-c", line) }
		in.devices = append(in.devices, mountDevice(s.T, onNode, dir))
	}
	const command = "helm template rollcall %[1]q/chart --values %[1]q/recipes/values-replace.yaml --namespace %s " +
		"--set image.registry=rollcall.test,scrape.controlPlane=false,metricsApi.warnOnRemoval=false,persistence.hostPath=%s,%s"
	objects, err := s.bash(fmt.Sprintf(command, manifests, namespace, dir, values))
	if err != nil {
		s.Fatal(err)
	}
	clusterName := regexp.MustCompile(`(kind: ClusterRole(Binding)?\n(metadata:\n)?  name: )rollcall`)
	objects = clusterName.ReplaceAllString(objects, "${1}"+namespace)
	s.kubectl([]byte(objects), "apply", "-f", "-")
}

func (s *stack) podsOf(in *installation, labels string) []corev1.Pod {
	list, err := s.c.Client.CoreV1().Pods(in.namespace).List(s.Context(), metav1.ListOptions{LabelSelector: labels})
	if err != nil {
		s.Fatal(err)
	}
	return list.Items
}

// countTraffic makes each node count the IP packets of an installation that pass its interface.
func (s *stack) countTraffic(in *installation) {
	// Agents do not connect to the API server.
	table := fmt.Sprintf(`table ip %[1]s {
	counter aggregators {}
	counter agents {}
	counter api {}
	chain traffic {
		type filter hook forward priority -100
		oifname eth0 ip saddr { %[2]s } ip daddr { %[2]s, %[3]s } counter name aggregators
		oifname eth0 ip saddr { %[3]s } ip daddr { %[2]s, %[3]s } counter name agents
		ip saddr { %[2]s } ip daddr %[4]s tcp dport 6443 counter name api
		ip daddr { %[2]s } ip saddr %[4]s tcp sport 6443 counter name api
	}
}`, in.namespace, addressList(in.aggregators), addressList(s.podsOf(in, agents)), cluster.HostAddress)
	for _, n := range s.c.Nodes {
		if _, err := n.Run(s.Context(), "nft", table); err != nil {
			s.Fatal(err)
		}
	}
}

// addressList returns the addresses of pods, separated by commas.
func addressList(pods []corev1.Pod) string {
	var addresses []string
	for _, p := range pods {
		addresses = append(addresses, p.Status.PodIP)
	}
	return strings.Join(addresses, ", ")
}

// resetCounters resets the counters of [stack.countTraffic], and returns their bytes by name.
func (s *stack) resetCounters(in *installation) map[string]float64 {
	bytes := map[string]float64{}
	for _, n := range s.c.Nodes {
		out, err := n.Run(s.Context(), "nft", "--json", "reset counters table ip "+in.namespace)
		if err != nil {
			s.Fatal(err)
		}
		var list struct {
			Nftables []struct {
				Counter struct {
					Name  string
					Bytes float64
				}
			}
		}
		if err := json.Unmarshal([]byte(out), &list); err != nil {
			s.Fatalf("%v: %s", err, out)
		}
		for _, item := range list.Nftables {
			bytes[item.Counter.Name] += item.Counter.Bytes
		}
	}
	return bytes
}
