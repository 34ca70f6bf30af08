package problems

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// agentStart is the time that an agent may take to start on a node that has become ready, or in a new pod, in seconds.
const agentStart = 120

// silentKubelet explains the status Unknown of a node's condition Ready.
const silentKubelet = "its kubelet has stopped reporting to Kubernetes"

// A Load holds the used shares of a node's allocatable resources.
type Load struct {
	Node        string
	CPU, Memory float64
}

func aboutNode(name string, t Type, s Severity, detail string) Problem {
	return Problem{Type: t, Severity: s, Kind: state.KindNode, Name: name, Node: name, Detail: detail}
}

// notReady reports whether a node is known not to be ready. The node may be nil.
func notReady(node *state.Object) bool {
	return node != nil && slices.Contains([]string{"False", "Unknown"}, state.ConditionOf(node.Node.Conditions, "Ready").Status)
}

// RemovalTaints returns the keys of the taints that announce the removal or the shutdown of a node.
func RemovalTaints() []string {
	return []string{
		"ToBeDeletedByClusterAutoscaler",
		"karpenter.sh/disrupted",
		"karpenter.sh/disruption", // before Karpenter 1
		"cloud.google.com/impending-node-termination",
		"remediator.kubernetes.azure.com/unschedulable",
		// The handler's taint rebalance-recommendation only warns of a risk.
		"aws-node-termination-handler/spot-itn",
		"aws-node-termination-handler/asg-lifecycle-termination",
		"aws-node-termination-handler/scheduled-maintenance",
	}
}

// leaving reports whether a node is being removed on purpose.
func leaving(node *state.Object) bool {
	return node.Deleting != 0 || slices.ContainsFunc(node.Node.Taints, func(t state.Taint) bool { return slices.Contains(RemovalTaints(), t.Key) })
}

// IsUnderMaintenance reports whether a node is cordoned, or is being removed on purpose.
func IsUnderMaintenance(node *state.Object) bool { return node.Node.Unschedulable || leaving(node) }

// nodesNotReady reports a cordoned node only as a warning, because it is probably under maintenance.
func nodesNotReady(f *Facts) (all []Problem) {
	for name, node := range f.Nodes {
		ready := state.ConditionOf(node.Node.Conditions, "Ready")
		starting := ready.Status == "False" && f.Now-node.Created < patience
		if !notReady(node) || starting || leaving(node) {
			continue
		}
		p := aboutNode(name, NodeNotReady, Critical, "The kubelet reports that the node is not ready.")
		if ready.Status == "Unknown" {
			p.Detail = "The node is not ready, because " + silentKubelet + "."
		}
		if node.Node.Unschedulable {
			p.Severity, p.Detail = Warning, p.Detail+" It is cordoned."
		}
		p.Since, p.Reason = ready.Since, ready.Reason
		all = append(all, p)
	}
	return all
}

// isAgent reports whether a pod has the labels that the manifests give to agents.
func isAgent(pod *state.Object) bool {
	name, _ := pod.Labels.Get("app.kubernetes.io/name")
	component, _ := pod.Labels.Get("app.kubernetes.io/component")
	return name == "rollcall" && component == "agent"
}

// replacedAgents returns the nodes whose agent's pod has just been deleted or created, as in an update.
func replacedAgents(f *Facts) map[string]bool {
	nodes := map[string]bool{}
	for _, pod := range f.Pods {
		if f.Now-max(pod.Created, pod.Deleting) < agentStart && isAgent(pod) {
			nodes[pod.Pod.Node] = true
		}
	}
	return nodes
}

func nodesMissing(f *Facts) (all []Problem) {
	replaced := replacedAgents(f)
	for _, m := range f.Missing {
		// An agent that restarts is stale. For a new aggregator, so is one whose kubelet has failed long ago.
		isBrieflyStale := m.Outcome == coverage.Stale && m.Age < agentStart*time.Second
		if isBrieflyStale || m.Outcome == coverage.Canceled {
			continue
		}
		// A new aggregator has no values that could be stale. An agent that is evicted repeatedly always has a new pod.
		isLasting := m.DownSince != 0 && f.Now-m.DownSince >= agentStart
		if replaced[m.Node] && !isLasting {
			continue
		}
		p := aboutNode(m.Node, NodeMissing, Critical, fmt.Sprintf("The node has no recent samples (%s).", m.Outcome))
		if node := f.Nodes[m.Node]; node != nil {
			ready := state.ConditionOf(node.Node.Conditions, "Ready")
			if notReady(node) || leaving(node) || f.Now-max(node.Created, ready.Since) < agentStart {
				continue
			}
			p.Severity, p.Detail = Warning, fmt.Sprintf("The node has no recent samples (%s), but Kubernetes does not report it as down.", m.Outcome)
			if f.Running.FreezesNodes() {
				p.Detail += " " + NodesAreFrozen
			}
		}
		p.Since = m.DownSince
		all = append(all, p)
	}
	return all
}

func hotNodes(f *Facts) (all []Problem) {
	for _, l := range f.Loads {
		var used string
		switch {
		case notReady(f.Nodes[l.Node]), max(l.CPU, l.Memory) < Full:
			continue
		case l.Memory < Full:
			used = percent(l.CPU) + " of its allocatable CPU"
		case l.CPU < Full:
			used = percent(l.Memory) + " of its allocatable memory"
		default:
			used = percent(l.CPU) + " of its allocatable CPU and " + percent(l.Memory) + " of its memory"
		}
		p := aboutNode(l.Node, NodeHot, Warning, "The node uses "+used+".")
		p.weight = max(l.CPU, l.Memory)
		all = append(all, p)
	}
	return all
}

func percent(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) }
