package replicas

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// HasReported reports whether the register has an agent of the node.
func (n *Node) HasReported() bool { return n.registered() != nil }

// MayHaveRead reports whether the node may have read a source of labelled series in p, as far as the register
// shows. resolution is the sampling interval.
func (n *Node) MayHaveRead(source string, p period.Period, resolution time.Duration) bool {
	if len(n.Enabled(source).Within(p)) > 0 {
		return true
	}
	if n.entry == nil {
		return false
	}
	off := n.entry.Omitted(source)
	if len(off) > 0 { // The slot of an agent's first sample begins before its start.
		off[0].From -= int64(resolution / time.Second)
	}
	return !off.Contains(n.Needed(p)) || !off.Contains(n.Unsampled(p))
}
