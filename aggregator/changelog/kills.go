package changelog

import (
	"maps"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// killsSeconds is how long a node is remembered after an OOM kill. It is twice the window of the list of problems.
const killsSeconds = 2 * 3600

// noteKills records the node of a pod whose history shows an OOM kill. The caller holds r.mu.
func (r *Recorder) noteKills(e *entry) {
	now := time.Now().Unix()
	for _, o := range e.States() {
		for i := range o.Pod.Containers {
			c := &o.Pod.Containers[i]
			for _, t := range []*state.Termination{c.Terminated, c.Last} {
				if t != nil && t.Reason == state.OOMKilled {
					r.noteKill(e.log.node, max(now, t.Finished)) // The node's clock may be ahead.
				}
			}
		}
	}
}

func (r *Recorder) noteKill(node string, at int64) {
	if r.kills[node] == 0 {
		oldest := time.Now().Unix() - killsSeconds
		maps.DeleteFunc(r.kills, func(_ string, last int64) bool { return last < oldest })
	}
	r.kills[node] = max(r.kills[node], at)
}

// MayHaveSeenKill reports whether the recorder may have seen an OOM kill on a node since some time, in Unix seconds. It
// outlasts the history in memory.
func (r *Recorder) MayHaveSeenKill(node string, since int64) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return since < time.Now().Unix()-killsSeconds || r.kills[node] >= since
}
