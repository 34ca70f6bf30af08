package metricsapi

import "github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"

// align moves an interval, in Unix milliseconds, so that it ends at its slot if the node has no
// agent. Each aggregator reads such a kubelet itself, and may get another measurement. With the
// kubelet's timestamps, time could go back for a client of two aggregators.
func align(n snapshot.NodeView, begin, end int64) (int64, int64) {
	if slot := n.Local() * 1000; slot != 0 {
		return slot - (end - begin), slot
	}
	return begin, end
}

// outdated reports whether a node without an agent has only values of an earlier slot. They are not
// served, because another aggregator may have succeeded in reading the current one.
func outdated(view *snapshot.View, n snapshot.NodeView) bool {
	return n.Local() != 0 && n.Local() < view.Slot()
}
