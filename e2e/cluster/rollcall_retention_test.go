package main

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// TestLongRetention checks how agents stop with an emptyDir, and the components two-weeks and scrape-two-weeks.
// It then compares targets that are not pods with Prometheus, while the node that scrapes them loses power.
func TestLongRetention(t *testing.T) {
	needBlackboxExporter(t)
	c := startCluster(t, cluster.Config{Nodes: 3, Images: build.Choice{Tags: []string{oldTag, newTag}}}, rollcall, "shop")
	p := &past{fleet: &fleet{env: &env{T: t, c: c}}}
	assigned := startTakeover(p.fleet)
	p.kubectl([]byte(p.readFile("testdata/everywhere.yaml")), "apply", "-f", "-")
	p.apply(cluster.Manifests{Tag: oldTag, Components: []string{"two-weeks"}})
	p.service = p.address()
	p.record()

	// An agent that is not released waits for 10 minutes, which is longer than apply allows.
	p.apply(cluster.Manifests{
		Tag:             newTag,
		Components:      []string{"scrape-two-weeks"},
		AggregatorFlags: []string{"--scrape-interval=" + monitorInterval.String()},
	})
	p.same("after an update")

	// Without an aggregator, an agent waits for a minute. That is twice the default grace period.
	agent := p.agent(p.client)
	p.scaleAggregators(0)
	log := p.deleteAndReadLog(agent)
	for _, want := range []string{"waiting until the history is stored on other agents", "agent stopped"} {
		if !strings.Contains(log, want) {
			t.Errorf("the agent's log lacks %q:\n%s", want, log)
		}
	}
	if strings.Contains(log, "stopping without a release") {
		t.Errorf("the agent has reached its stop timeout:\n%s", log)
	}
	p.scaleAggregators(2)
	p.same("after an agent was replaced without an aggregator")

	assigned.subtest("assigned targets", assigned.check)
}

// deleteAndReadLog deletes a pod that is slow to stop, and returns its whole log.
func (f *fleet) deleteAndReadLog(pod corev1.Pod) string {
	f.kubectl(nil, "delete", "pod", "--namespace", rollcall, pod.Name, "--wait=false")
	return f.kubectl(nil, "logs", "--namespace", rollcall, pod.Name, "--follow")
}
