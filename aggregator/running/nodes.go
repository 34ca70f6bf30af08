package running

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// nodeFailures within nodeWindow, in seconds, are flapping. A reboot may make a node lose its readiness twice.
	nodeFailures = 3
	nodeWindow   = 900
	// leaseRecovery is how long after a failure of the API server a node may still be marked for its lapsed lease, in seconds.
	leaseRecovery = 60
)

// nodes finds the nodes that keep losing their readiness.
type nodes struct {
	all map[string]*trackedNode
}

type trackedNode struct {
	ready    state.Condition
	failures flapCount
}

func (n *nodes) find(c *census) (found []suspect) {
	next := make(map[string]*trackedNode, len(c.nodes))
	for name, o := range c.nodes {
		node := n.all[name]
		if node == nil {
			node = new(trackedNode)
		}
		next[name] = node
		ready := state.ConditionOf(o.Node.Conditions, "Ready")
		// A new time of the same status shows a failure between two checks.
		hasFailed := node.ready.Status == "True" && (ready.Status != "True" || ready.Since != node.ready.Since)
		node.ready = ready
		if problems.IsUnderMaintenance(o) {
			node.failures = flapCount{}
			continue
		}
		if hasFailed && c.now-c.disturbed > leaseRecovery {
			node.failures.fail(c.now)
		}
		node.failures.update(c.now, nodeWindow, nodeFailures)
		if !node.failures.isCalm(c.now) {
			found = append(found, nodeFlapping(name, node.failures))
		}
	}
	n.all = next
	return found
}

func nodeFlapping(name string, f flapCount) suspect {
	detail := fmt.Sprintf("The node has stopped being ready %s in the last %d minutes.", obs.Count(len(f.failures), "time"), nodeWindow/60)
	p := about(state.Ref{Kind: state.KindNode, Name: name}, problems.NodeFlapping, problems.Warning, f.since, detail)
	p.Node = name
	return suspect{Problem: p, isDue: f.since != 0}
}
