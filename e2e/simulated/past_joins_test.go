package simulated

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

const statefulPod = "db-0"

// moveStatefulPod recreates the StatefulSet's pod on a random node.
func (p *past) moveStatefulPod() {
	if p.pods["shop/"+statefulPod] != nil {
		p.stateful.end()
		p.forget("shop/" + statefulPod)
		p.died(statefulPod)
		p.wait(time.Duration(2+p.random.IntN(20)) * time.Second)
	}
	up, _ := p.agents()
	p.log("move the StatefulSet's pod", up[0])
	p.moves++
	meta := ownedBy(statefulPod, "StatefulSet", "db")
	meta.UID = types.UID(fmt.Sprint(statefulPod, "-", p.moves))
	p.stateful = p.launch(up[0], meta, "64Mi")
	p.born(statefulPod)
	p.wait(2 * time.Second)
}

// checkJoins compares sums by workload with those of the engine, which "+ 0" forces to compute them.
func (p *past) checkJoins(a *aggregator, w window) {
	p.t.Helper()
	const owners = ` * on (namespace, pod) group_left (workload) namespace_workload_pod:kube_pod_owner:relabel`
	for _, operand := range []string{
		`increase(container_cpu_usage_seconds_total{container="app"}[30m])` + owners,
		`count_over_time(` + appMemory + `[4m])` + owners + `{workload_type="statefulset"}`,
		`count_over_time(` + appMemory + `[30m])` + owners + `{workload_type="replicaset"}`,
		`increase(container_cpu_cfs_periods_total[4m])` + owners,
	} {
		got := a.fetch(pathOf("sum by (workload) ("+operand+")", w))
		want := a.fetch(pathOf("sum by (workload) ("+operand+" + 0)", w))
		if !got.complete() || !want.complete() {
			continue
		}
		if got.text() != want.text() {
			p.t.Fatalf("at %d s, the sum of %s in %v is\n%s\ninstead of\n%s", p.second(), operand, w, got.text(), want.text())
		}
		if want.text() != "" {
			p.comparedJoins++
		}
	}
}
