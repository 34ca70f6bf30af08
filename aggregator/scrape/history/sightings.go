package history

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const whyUnwatched = "no aggregator saw the pod in time, because none ran or its watch was interrupted"

// updateSightings corrects the history with what a node's agent has seen. A watch that stalls reports no error, and one that
// lists again never shows the pods that have come and gone meanwhile.
func (h *History) updateSightings(n *node, now int64) {
	maps.DeleteFunc(n.decidedWaits, func(_ [2]string, decided int64) bool { return decided < now-2*recentFor })
	sightings, at := h.cfg.Sightings(n.name)
	if len(sightings.Additions)+len(sightings.Waits) == 0 {
		return
	}
	known := slices.Clone(n.ended)
	for _, e := range n.current {
		known = append(known, e.Target)
	}
	h.checkAdditions(n, known, sightings.Additions, at)
	if h.since == 0 || h.cfg.Restoring() {
		return // The agent repeats them.
	}
	for _, w := range sightings.Waits {
		h.checkWait(n, known, w, period.Period{From: at.Add(-w.BeganAgo).Unix(), To: at.Add(-w.EndedAgo).Unix()})
	}
}

// checkAdditions sends all selectors to a node for the time since its agent got a target that the history lacked.
func (h *History) checkAdditions(n *node, known []Target, all []targets.Addition, at time.Time) {
	// Routing extends the time of each target by twice this margin, in seconds.
	const margin = labelled.MaxSkew / 2
	existed := map[targets.Instance]period.Set{}
	for _, t := range known {
		if instance := targets.InstanceOf(t.Labels); !t.Refused {
			existed[instance] = existed[instance].Union(period.Set{{From: t.From - margin, To: t.To + targets.RemovedWithinSeconds}})
		}
	}
	for _, a := range all {
		added := period.Period{From: at.Add(-a.Age).Unix(), To: at.Unix() + 1}
		isRemembered := h.since != 0 && added.From >= max(h.since, time.Now().Unix()-recentFor)
		mayBeOnItsWay := a.Age < targets.DeliveredWithin // Another aggregator's watch may be a moment ahead.
		wasKnown := existed[a.Instance].Contains(period.Set{{From: added.From, To: added.From + 1}})
		if isRemembered && !mayBeOnItsWay && !wasKnown {
			h.groups.addUnknown(n.name, added)
		}
	}
}

// checkWait logs the time that a pod has waited for its first scrape, if no aggregator saw it in time.
func (h *History) checkWait(n *node, known []Target, w targets.Wait, waited period.Period) {
	key := [2]string{w.Namespace, w.Pod}
	if n.decidedWaits[key] != 0 {
		return
	}
	unseen, ok := h.unseenTime(w, waited)
	isFinal := ok || waited.To < h.since // Deciding about such a wait reads the log.
	if !isFinal {
		return
	}
	if n.decidedWaits == nil {
		n.decidedWaits = map[[2]string]int64{}
	}
	n.decidedWaits[key] = time.Now().Unix()
	if !ok {
		return
	}
	ofPod := slices.DeleteFunc(slices.Clone(known), func(t Target) bool {
		return t.Labels.Get(model.NamespaceLabel) != w.Namespace || t.Labels.Get(model.PodLabel) != w.Pod
	})
	if len(ofPod) == 0 {
		ofPod = []Target{{Outline: targets.OutlineOfPod(w.Namespace, w.Pod), Interval: targets.MinConfinedInterval}}
	}
	for _, t := range ofPod {
		t.From = waited.From + seconds(targets.Grace)
		t.To = min(waited.To, unseen.To+seconds(t.Interval+targets.Grace)) // Its monitor may be newer than that.
		t.Refused = true
		t.Why = whyUnwatched
		if t.From+seconds(t.Interval) < t.To {
			h.logger.addPast(w.Namespace, t)
		}
	}
}

// unseenTime returns the part of a pod's wait before this aggregator saw the pod. ok is false unless that explains the wait.
func (h *History) unseenTime(w targets.Wait, waited period.Period) (unseen period.Period, ok bool) {
	unseen = waited
	sighting, wasSeen := h.cfg.Discovery.Sighting(w.Namespace, w.Pod)
	mayBeForgotten := waited.To > h.since && waited.To < time.Now().Unix()-recentFor
	if mayBeForgotten || (wasSeen && !sighting.Selected) {
		return unseen, false
	}
	if wasSeen {
		unseen.To = min(unseen.To, sighting.First.Unix())
	}
	unwatched := period.Of(unseen)
	if unseen.From < h.since {
		unwatched = unwatched.Subtract(h.readLog(unseen).Watched.Within(period.Period{To: h.since}))
	}
	// An earlier aggregator that watched from the pod's start has seen it.
	return unseen, unwatched.Seconds() > seconds(targets.Grace) && unwatched[0].From <= waited.From+seconds(targets.Grace)
}
