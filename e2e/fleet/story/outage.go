package story

import (
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// outage is the time from a node's last sample until the cluster has recovered.
	outage = 10 * minute
	// minOutage is the shortest time into which the recovery can be compressed, with its steps in
	// different slots. A demo that starts sooner after 03:12 shows the previous night.
	minOutage = 150
)

// addOutage lets a pod without a limit exhaust the memory of node-4, whose last sample is at died. A
// new node takes its pods.
func (s *Story) addOutage(died int64) {
	// The recovery is over when the demo starts, because the demo cannot add nodes by itself.
	after := func(d int64) int64 { return died + max(slot, d*min(outage, s.Now-died)/outage/slot*slot) }
	old := s.Nodes[3]
	culprit := s.deploy(state.KindDeployment, "analytics", "importer", []int{4},
		template{"importer", "v0.12.0", size{0.1, 512 * mi}, size{}, steady(0.05, 380*mi)}).pods[0]
	used, _ := old.Scrape(died, false).Groups[0].Samples[0].Get(model.WorkingSet)
	b := burst{from: died - 9*minute, full: died, until: never, end: never, cores: 0.7, bytes: 0.997*nodeMemory - float64(used)}
	culprit.burst(b)

	old.pressure, old.Died, old.lost, old.Deleted = died-slot, died, after(45), after(8*minute)
	s.warn(old.ref(), "", "EvictionThresholdMet", "Attempting to reclaim memory", old.pressure)
	s.warn(old.ref(), "", "SystemOOM", "System OOM encountered, victim process: importer, pid: 48213", died)

	replacement := NewNode("node-5", old.Zone, after(4*minute))
	s.Nodes = append(s.Nodes, replacement)
	for _, p := range old.pods {
		p.deleted = old.Deleted
		s.warn(p.Ref, "", "NodeNotReady", "Node is not ready", old.lost)
		if p.workload.Kind == state.KindDaemonSet {
			p.workload.addPod(replacement, replacement.Created)
			continue
		}
		p.evicted = after(45 + 5*minute) // Pods tolerate an unreachable node for five minutes.
		p.workload.addPod(replacement, p.evicted)
	}
	s.report(culprit, Incident{
		Name: "node_died", At: died, From: b.from, To: old.Deleted, Replacement: replacement.Name,
		Summary: "importer has no memory limit, and exhausted the memory of node-4. node-5 replaced the node.",
	})
}
