package simulated

import "testing"

func TestContainersAreSeenUntilTheyEnd(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		pod := c.launch("node-1", ownedBy("db-0", "StatefulSet", "db"), "64Mi")
		c.advance(600)
		pod.end()
		c.advance(700)
		const seen = `container_last_seen{job="kubelet", metrics_path="/metrics/cadvisor", namespace="shop", pod="db-0", container="app"}`
		c.wantValue(`time() - `+seen+` < bool 30`, 590, "1")
		c.wantValue(`absent(`+seen+`)`, 690, "1")
		c.wantValue(`count(container_last_seen) == bool count(container_memory_working_set_bytes)`, 590, "1")
		c.wantValue(`count(container_last_seen unless container_memory_working_set_bytes)`, 590, "")
	})
}
