package story

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// addNodes adds the nodes that exist at the beginning.
func (s *Story) addNodes() {
	for i := range int64(4) {
		s.Nodes = append(s.Nodes, NewNode(fmt.Sprint("node-", i+1), fmt.Sprintf("zone-%c", 'a'+i%3), s.Now-(40-i)*day))
	}
}

// deploy adds a workload that is some days old, with a pod on each of the nodes with these numbers.
func (s *Story) deploy(kind state.Kind, namespace, name string, nodes []int, templates ...template) *workload {
	created := s.Now - 3*day - int64(hash(name)%(9*day/minute))*minute
	w := s.addWorkload(kind, namespace, name, created)
	w.replicas = len(nodes)
	w.revise(created, templates...)
	for _, number := range nodes {
		w.addPod(s.Nodes[number-1], created)
	}
	return w
}

// serving returns the load of a container that follows the shop's customers, who peak at 15:00.
func (s *Story) serving(cores, bytes float64) load {
	return load{cores: cores, bytes: bytes, daily: 0.4, peak: s.lastAt(15, 0, s.Now)}
}

// steady returns a load that does not depend on the time of day.
func steady(cores, bytes float64) load { return load{cores: cores, bytes: bytes} }

// addHealthy adds the workloads that cause no incident. Those on node-2 have steady loads, so that
// the node is hot at any time of day.
func (s *Story) addHealthy() {
	all := []int{1, 2, 3, 4}
	s.deploy(state.KindDaemonSet, "kube-system", "kube-proxy", all,
		template{"kube-proxy", "v1.36.0", size{0.05, 64 * mi}, size{}, steady(0.008, 38*mi)})
	s.deploy(state.KindDaemonSet, "logging", "fluent-bit", all,
		template{"fluent-bit", "4.0.3", size{0.05, 96 * mi}, size{0, 192 * mi}, steady(0.025, 70*mi)})
	s.deploy(state.KindDeployment, "kube-system", "coredns", []int{2, 4},
		template{"coredns", "v1.12.1", size{0.05, 70 * mi}, size{0, 170 * mi}, steady(0.015, 42*mi)})
	s.deploy(state.KindDeployment, "ingress", "gateway", []int{1, 4},
		template{"envoy", "v1.35.0", size{0.2, 256 * mi}, size{0, 512 * mi}, s.serving(0.12, 180*mi)})
	s.deploy(state.KindDeployment, "shop", "frontend", []int{1, 3, 4},
		template{"frontend", "v5.8.2", size{0.25, 512 * mi}, size{1, gi}, s.serving(0.16, 410*mi)},
		template{"nginx", "1.29.0", size{0.05, 32 * mi}, size{0, 64 * mi}, s.serving(0.02, 18*mi)})
	catalog := s.deploy(state.KindDeployment, "shop", "catalog", []int{3, 4},
		template{"catalog", "v3.2.0", size{0.2, 768 * mi}, size{1, 1536 * mi}, s.serving(0.13, 620*mi)})
	catalog.serve(handler{path: "/products", perSecond: 60, failing: 0.0005, median: 0.03})
	catalog.autoscaler = &autoscaler{minimum: 2, maximum: 6, metric: "cpu", targetType: "utilization", target: 100, failed: never}
	kafka := s.deploy(state.KindStatefulSet, "data", "kafka", []int{2},
		template{"kafka", "4.0.0", size{0.25, 2 * gi}, size{0, 3 * gi}, steady(0.14, 1700*mi)})
	kafka.pods[0].volume = &volume{claim: "data-kafka-0", capacity: 100 * gi, used: 0.38, perDay: 0.002, at: s.Now}
}
