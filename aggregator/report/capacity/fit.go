package capacity

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
)

// fit judges some nodes of the snapshot, which must be in its order. isCluster is set for all nodes. The pods of a group
// move only within the group.
func (s *snapshot) fit(nodes []*node, isCluster bool) *apiv1.Fit {
	f := &apiv1.Fit{Pending: len(s.pending)}
	if s.lacks != "" {
		f.Verdict = apiv1.FitUnknown
		f.Text = fmt.Sprintf("Whether the requests fit is unknown: %s.", s.lacks)
		if f.Pending > 0 {
			f.Text += fmt.Sprintf(" The scheduler has found no node for %s.", obs.Count(f.Pending, "pod"))
		}
		return f
	}
	if len(nodes) == 0 {
		f.Verdict = apiv1.NoNodes
		f.Text = "The group has no nodes at the end of the period."
		return f
	}
	free := roomsOf(nodes)
	f.MostCPU = free.largest(capacity.CPU)
	f.MostMemory = free.largest(capacity.Memory)
	for _, requests := range s.pending {
		if free.find(requests, nil) == nil {
			f.PendingWithoutRoom++
		}
	}

	// The pods of unready nodes will be evicted, so they take their room before another node is lost.
	var ready []*node
	var displaced []capacity.Amounts
	for _, n := range nodes {
		if n.Ready {
			ready = append(ready, n)
		} else {
			displaced = append(displaced, n.movable...)
		}
	}
	if isCluster {
		displaced = append(displaced, s.orphans...)
	}
	slices.SortFunc(displaced, largestFirst(nodes[0].Allocatable))
	f.Stranded, _ = free.place(displaced, nil)
	f.Loss = worstLoss(ready, free)

	f.Verdict = verdictOf(f, isCluster)
	sentences := slices.Concat(waitingText(f, isCluster), []string{lossText(f, ready)}, taintText(f, nodes))
	f.Text = strings.Join(sentences, " ")
	return f
}

// worstLoss returns the loss of the first node whose pods do not all find room, or else of the first node. It tries each
// node, because a smaller one may have the one pod that fits nowhere else.
func worstLoss(ready []*node, free rooms) *apiv1.NodeLoss {
	if len(ready) == 0 {
		return nil
	}
	for _, n := range ready {
		unplaced, undo := free.place(n.movable, n)
		undo()
		if unplaced > 0 {
			return &apiv1.NodeLoss{Node: n.name, Pods: len(n.movable), Unplaced: unplaced}
		}
	}
	return &apiv1.NodeLoss{Node: ready[0].name, Pods: len(ready[0].movable)}
}

// verdictOf returns the verdict of a complete snapshot. The log lacks the nodes that a pending pod may use. Each such pod
// therefore counts for the cluster, and for each group that has no room for it.
func verdictOf(f *apiv1.Fit, isCluster bool) apiv1.FitVerdict {
	waiting := f.PendingWithoutRoom
	if isCluster {
		waiting = f.Pending
	}
	switch {
	case waiting+f.Stranded > 0:
		return apiv1.PodsWait
	case f.Loss == nil || f.Loss.Unplaced > 0:
		return apiv1.FitsTightly
	}
	return apiv1.Fits
}

// waitingText describes the pods that lack a node now.
func waitingText(f *apiv1.Fit, isCluster bool) (sentences []string) {
	switch n := f.PendingWithoutRoom; {
	case n > 0 && isCluster:
		sentences = append(sentences, fmt.Sprintf("No node has room for %s.", obs.Count(n, "pending pod")))
	case n > 0:
		sentences = append(sentences, fmt.Sprintf("No node of the group has room for %s, which may be meant for other nodes.", obs.Count(n, "pending pod")))
	}
	switch n := f.Pending - f.PendingWithoutRoom; {
	case n > 0 && isCluster:
		sentences = append(sentences, fmt.Sprintf("The scheduler cannot place %s although some node has room: "+
			"taints, affinities or volumes may allow only nodes that are full.", obs.Count(n, "pending pod")))
	case n > 0: // The pod may wait for a GPU of this very group, so its verdict must not stand alone.
		sentences = append(sentences, fmt.Sprintf("The group has enough CPU and memory for %s that the scheduler cannot place.", obs.Count(n, "pending pod")))
	}
	if f.Stranded > 0 {
		sentences = append(sentences, fmt.Sprintf("The other nodes have no room for %s on nodes that are not ready.", obs.Count(f.Stranded, "pod")))
	}
	return sentences
}

// lossText describes the loss of a node. ready has the largest node first.
func lossText(f *apiv1.Fit, ready []*node) string {
	loss := f.Loss
	if loss == nil {
		return "No node is ready."
	}
	unplaced := fmt.Sprintf("%d of the %s that must move would find no room", loss.Unplaced, obs.Count(loss.Pods, "pod"))
	if loss.Pods == 1 {
		unplaced = "the pod that must move would find no room"
	}
	switch largest := ready[0].name; {
	case loss.Unplaced > 0 && loss.Node == largest:
		return fmt.Sprintf("After the loss of the largest node, %s, %s.", largest, unplaced)
	case loss.Unplaced > 0:
		return fmt.Sprintf("After the loss of %s, %s. The loss of the largest node, %s, leaves enough room.", loss.Node, unplaced, largest)
	case f.Verdict == apiv1.PodsWait:
		return "The pods on the ready nodes would still fit after the loss of any one of them."
	case len(ready) == 1:
		return fmt.Sprintf("The only ready node, %s, has no pods that would move after its loss.", largest)
	default:
		return fmt.Sprintf("The requests still fit after the loss of the largest node, %s, or of any other one.", largest)
	}
}

// taintText qualifies a result that may have used the room of tainted nodes.
func taintText(f *apiv1.Fit, nodes []*node) []string {
	tainted := 0
	for _, n := range nodes {
		if n.Tainted && n.isSchedulable() {
			tainted++
		}
	}
	if tainted == 0 || f.Verdict != apiv1.Fits {
		return nil
	}
	return []string{fmt.Sprintf("That counts the room on %s, which not all pods may use.", obs.Count(tainted, "tainted node"))}
}
