package history

import (
	"cmp"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A targetKey identifies a target of a node.
type targetKey struct {
	labels  labels.Labels
	fixed   targets.Fixed
	refusal string
}

// An entry is a current target.
type entry struct {
	Target
	namespace string // of the pod
	host      string // see [discovery.Wanted.Host]
	record    record
}

// updateTargets reads the targets of a node from the discovery, and reports whether they may have changed.
func (h *History) updateTargets(n *node, now int64) (isRevised bool) {
	revision := h.cfg.Discovery.Revision(n.name)
	if n.listed && revision == n.revision {
		return false
	}
	current := map[targetKey]*entry{}
	var remote []Target
	for _, w := range h.cfg.Discovery.Wanted(n.name) {
		key := targetKey{w.Labels, w.Fixed, w.Refusal}
		current[key] = n.current[key]
		if current[key] == nil {
			current[key] = h.newEntry(n, w, now)
		}
		if t := current[key].Target; t.Remote && !t.Refused {
			remote = append(remote, t)
		}
		n.needsReview = n.needsReview || w.Refusal != ""
	}
	if h.since == 0 {
		n.turnover.lastPause = now // An update replaces agents and aggregators together.
	} else {
		n.turnover.note(n.current, current, now, func(e *entry) bool { return h.hasMoved(n, e) })
	}
	var ended []Target
	for key, e := range n.current {
		if current[key] == nil {
			h.logRemoval(n, e)
			t := e.Target
			t.To = now
			if !t.Guessed { // Its record has all its time.
				ended = append(ended, t)
			}
		}
	}
	h.groups.replace(n.name, ended, current)
	if len(ended) > 0 && n.lastScraped != 0 {
		n.doubtedSince = cmp.Or(n.doubtedSince, now)
	}
	for _, t := range ended {
		h.groups.addEnd(n.name, t, now)
	}
	h.locked(func() {
		n.listed = true
		n.revision = revision
		n.current = current
		n.remote = remote
		n.ended = append(n.ended, ended...)
	})
	return true
}

// hasMoved reports whether a removed target is now assigned to another node.
func (h *History) hasMoved(from *node, e *entry) bool {
	if !e.Remote {
		return false
	}
	to := h.cfg.Discovery.AssignedTo(e.host)
	return to != discovery.NoNode && to != from.name
}

// logRemoval ends the record of a removed target. If its node has just lost its agent, the target gets a record first: the
// node may turn out to be down, and up is then 0 until now.
func (h *History) logRemoval(n *node, e *entry) {
	if noAgent := h.cfg.Agent(n.name); noAgent != nil && !e.Refused && !e.record.exists() {
		t := e.Target
		t.Why = noAgent.Error()
		h.logger.keepTarget(&e.record, n.name, e.namespace, t)
	}
	h.logger.end(&e.record)
}

func (h *History) newEntry(n *node, w discovery.Wanted, now int64) *entry {
	t := Target{Period: period.Period{From: now, To: forever}, Outline: w.Outline, Interval: w.Interval, Refused: w.Refusal != "", Why: w.Refusal}
	t.Remote = w.Host != ""
	t.Guessed = w.Guessed
	t.FirstScrape = now
	// A new target is due within an interval. One that has only changed, or that precedes this process, is overdue at once.
	switch {
	case h.since == 0:
		t.From -= seconds(t.Interval + targets.Grace)
		t.FirstScrape = t.From
	case t.Guessed, t.Remote && t.Refused, n.had(w.Outline): // The first two may come from another node.
		t.From -= seconds(t.Interval)
	case !t.Refused:
		t.FirstScrape = targets.NextScrape(w.ID, w.Interval, time.Unix(now, 0).Add(targets.DeliveredWithin)).Unix() + 1
	}
	return &entry{Target: t, namespace: w.Namespace, host: w.Host}
}

// had reports whether the node had a target with the same labels at the last update. For the outline of a pod, any
// target of that pod counts.
func (n *node) had(o targets.Outline) bool {
	for key := range n.current {
		isOfPod := !o.Labels.Has(targets.JobLabel) && key.labels.MatchLabels(true, model.NamespaceLabel, model.PodLabel) == o.Labels
		if isOfPod || key.labels == o.Labels {
			return true
		}
	}
	return false
}
