package running

import (
	"fmt"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// BenchmarkChecks runs all checks on 5000 healthy nodes, with 15,000 Deployments of ten pods.
func BenchmarkChecks(b *testing.B) {
	c := &cluster{objects: changelog.New(changelog.Config{})}
	for _, kind := range state.Kinds() {
		c.objects.Replace(kind, nil)
	}
	for i := range 5000 {
		c.set(state.KindNode, fmt.Sprint("n", i), &state.Object{Node: new(state.Node)})
	}
	for i := range 15_000 {
		owner := state.Owner{Kind: state.KindDeployment, Name: fmt.Sprint("app-", i)}
		c.deployment(owner.Name, 1, 1)
		c.replicaSetOf(owner, 10)
		for j := range 10 {
			pod := podOf("True", owner)
			pod.Pod.Node = fmt.Sprint("n", (10*i+j)%5000)
			c.set(state.KindPod, fmt.Sprint(owner.Name, "-", j), pod)
		}
	}
	c.restartMonitor()
	b.ReportAllocs()
	for b.Loop() {
		c.monitor.runChecks(new(findings), &findings{at: now()})
	}
}
