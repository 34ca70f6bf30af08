package history

import (
	"cmp"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// updateRecords logs whether a node is down, and which of its targets are not scraped.
func (h *History) updateRecords(n *node, now int64) {
	downSince := DownSince(h.cfg.Objects, n.name)
	if downSince == 0 {
		h.logger.end(&n.down)
	} else if !n.down.exists() {
		h.logger.beginDown(&n.down, n.name, min(downSince, now))
	}
	noAgent := h.cfg.Agent(n.name)
	if noAgent != nil && n.hasAgent {
		for _, e := range n.current {
			h.groups.addEnd(n.name, e.Target, now)
		}
	}
	n.noteAgent(now - 1) // The last update may be long ago.
	n.hasAgent = noAgent == nil
	n.noteAgent(now)
	n.turnover.expire(now)
	if mayHaveSeries := n.lastScraped != 0; mayHaveSeries {
		for _, c := range n.turnover.takeNearPause(now) {
			h.logChange(n, c)
		}
	}
	h.endMoves(n)
	unscraped := downSince != 0 || now-n.lastScraped >= seconds(targets.RestartWithin)
	if !unscraped && !n.needsReview {
		return
	}
	n.needsReview = false
	for _, e := range n.current {
		t := e.Target
		if !t.Refused && noAgent != nil {
			t.Why = noAgent.Error()
		}
		due := downSince != 0 || now >= t.From+seconds(t.Interval)
		if due && (unscraped || t.Refused) {
			h.logger.keepTarget(&e.record, n.name, e.namespace, t)
		} else {
			h.logger.end(&e.record)
		}
		n.needsReview = n.needsReview || t.Refused || e.record.exists()
	}
}

func (h *History) logChange(n *node, c change) {
	var r record
	h.logger.beginChange(&r, n.name, c)
	if c.Moved && r.exists() {
		n.moves = append(n.moves, r)
	} else {
		h.logger.end(&r)
	}
}

// endMoves ends the records of moves, unless the node exists and lacks its agent.
func (h *History) endMoves(n *node) {
	if len(n.moves) == 0 {
		return
	}
	_, _, exists := h.cfg.Objects.Current(state.KindNode, "", n.name)
	if exists && !n.hasAgent {
		return
	}
	for i := range n.moves {
		h.logger.end(&n.moves[i])
	}
	n.moves = nil
}

// noteAgent records that hasAgent has applied in a second.
func (n *node) noteAgent(second int64) {
	if n.hasAgent {
		n.lastScraped = second
	} else {
		n.turnover.lastPause = max(n.turnover.lastPause, second)
	}
}

// updateDoubt records the time in which a node's agent has had another list. One that was cut off has kept the removed
// targets, and another aggregator may know newer ones.
func (h *History) updateDoubt(n *node, now int64) {
	if !n.hasAgent {
		return
	}
	if n.doubtedSince != 0 && now-n.doubtedSince > targets.RemovedWithinSeconds/2 {
		h.groups.addUnknown(n.name, period.Period{From: n.doubtedSince - seconds(targets.ConfirmEvery), To: now})
	}
	if h.cfg.Undelivered(n.name) {
		n.doubtedSince = cmp.Or(n.doubtedSince, now)
	} else {
		n.doubtedSince = 0
	}
}

// DownSince returns since when Kubernetes has reported a node as not ready, or 0. A node that has never been ready is
// not down, because it is about to run its pods.
func DownSince(objects Objects, name string) int64 {
	_, o, exists := objects.Current(state.KindNode, "", name)
	if !exists {
		return 0
	}
	for _, c := range o.Node.Conditions {
		failed := c.Status == "False" && c.Since > o.Created+initialStatus
		if c.Type == "Ready" && (c.Status == "Unknown" || failed) {
			if c.Since == 0 {
				return time.Now().Unix()
			}
			return c.Since
		}
	}
	return 0
}
