package changelog

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Fill returns the share of the budget that the history of objects without a node takes now, and the share that
// it would take for a whole retention.
func (r *Recorder) Fill(retention time.Duration) (now, expected float64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.cfg.Off {
		return 0, 0
	}
	for _, w := range r.kinds {
		if w.log.ownBudget {
			continue
		}
		share := float64(w.log.bytes) / float64(r.budget)
		watched := w.log.watched(w.watched, period.Period{To: time.Now().Unix()}).Seconds()
		now += share
		expected += share * max(1, retention.Seconds()/float64(max(1, watched)))
	}
	return now, expected
}

// FileBytes returns the size of this aggregator's file of the cluster log, even if no agent has accepted it.
func (a *Archive) FileBytes() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.status.Bytes
}
