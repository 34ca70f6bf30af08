package running

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// statusLag is how long a status may contradict the pods before these count instead, in seconds.
	statusLag = 10
	// aftermath is how long the rule of WorkloadDown still reads a status that was wrong, in seconds.
	aftermath = 90
	// changesKept is how much of an outage decides whether it is overdue, in seconds.
	changesKept = 600
	// replacementTime is how long an owner without ReplicaSets may take to replace its last pod, in seconds. After that, it is taken to be
	// hibernated, scaled to zero or deleted.
	replacementTime = 40
)

// outages follows the workloads whose readiness only their pods show. It gives each a history, as a recorded
// workload has, so that [health.Outage] judges all alike.
type outages struct {
	// checked is the time of the last census.
	checked int64
	// unrecorded has the workloads whose objects are not recorded.
	unrecorded map[state.Ref]*podHistory
	// contradicted has the recorded workloads whose status and pods disagree on whether any pod is ready.
	contradicted map[state.Ref]contradiction

	// histories and readiness are the results of the last census.
	histories map[state.Ref]*state.History
	readiness
}

// readiness has what the alert WorkloadDown needs besides the histories.
type readiness struct {
	// down has the workloads without a ready pod, each with whether its outage is overdue.
	down map[state.Ref]bool
	// overruled has the recorded workloads whose pods count instead of their status.
	overruled map[state.Ref]bool
}

// A podHistory has a version for each time at which a workload lost its last ready pod, or got one.
type podHistory struct {
	versions []state.Version
	isUp     bool
	// wanted is when the workload last had a pod, or a ReplicaSet that wanted one.
	wanted int64
}

// A contradiction describes the pods of a workload since they began to disagree with its status.
type contradiction struct {
	// changes has the times at which the workload lost its last ready pod, or got one.
	changes []readyCount
	// began is the first census in which the status was wrong. seen is the last one, or the last with such a change.
	began, seen int64
	// lasts is set once the status has stayed wrong for [statusLag].
	lasts bool
}

type readyCount struct {
	since int64
	pods  int
}

// follow updates the histories. It returns no suspects, because the list of problems and the alert judge the histories.
func (o *outages) follow(c *census) []suspect {
	o.histories = map[state.Ref]*state.History{}
	o.readiness = readiness{down: map[state.Ref]bool{}, overruled: map[state.Ref]bool{}}
	o.followUnrecorded(c)
	o.followRecorded(c)
	o.checked = c.now
	return nil
}

func (o *outages) noteIfDown(w state.Ref, h *state.History, now int64) {
	if outage := health.LastOutage(h, now); outage != nil && outage.MayContinue(now) {
		o.down[w] = outage.Overdue()
	}
}

func (o *outages) followUnrecorded(c *census) {
	next := map[state.Ref]*podHistory{}
	for w, h := range o.unrecorded {
		if c.pods[w].ending > 0 { // Its successor may have to wait for it.
			h.wanted = c.now
		}
		_, hasReplicaSets := c.replicas[w]
		mayReturn := c.now-h.wanted < replacementTime && !hasReplicaSets
		if mayReturn && c.workloads[w] == nil {
			next[w] = h
		}
	}
	update := func(w state.Ref, desired int) {
		if desired > 0 && c.workloads[w] == nil && c.pods[w].unknown == 0 {
			next[w] = cmp.Or(o.unrecorded[w], new(podHistory))
			next[w].update(w.Kind, c.pods[w], desired, o.checked, c.now)
		}
	}
	for w, pods := range c.pods {
		if _, hasReplicaSets := c.replicas[w]; !hasReplicaSets {
			update(w, cmp.Or(pods.wanted, pods.failed))
		}
	}
	for w, desired := range c.replicas {
		update(w, desired)
	}
	for w, h := range next {
		o.histories[w] = &state.History{Ref: w, Versions: h.versions}
		o.noteIfDown(w, o.histories[w], c.now)
	}
	o.unrecorded = next
}

// update adds a version if the readiness has changed since the previous census.
func (h *podHistory) update(kind state.Kind, pods podCounts, desired int, previous, now int64) {
	h.wanted = now
	isUp := pods.ready > 0
	if len(h.versions) > 0 && isUp == h.isUp {
		return
	}
	h.isUp = isUp
	at := pods.changedAt(0, now)
	created := cmp.Or(pods.oldest, now)
	if len(h.versions) > 0 {
		at = pods.changedAt(previous, now)
		created = h.versions[0].Object.Created
	}
	kept := h.versions
	for len(kept) > 1 && kept[1].At < now-problems.Window {
		kept = kept[1:]
	}
	version := state.Version{At: at, Object: health.CountedByPods(kind, created, pods.ready, desired)}
	h.versions = append(slices.Clip(kept), version) // Readers may still have the old slice.
}

func (o *outages) followRecorded(c *census) {
	next := map[state.Ref]contradiction{}
	for w, object := range c.workloads {
		status := health.OfWorkload(w.Kind, object)
		if status == nil || status.Desired == 0 || object.Deleting != 0 {
			continue
		}
		found := o.contradicted[w]
		continues := c.pods[w].unknown == 0 && found.update(c.pods[w], status.Ready, o.checked, c.now)
		if continues {
			next[w] = found
		}
		if continues || status.Ready == 0 {
			o.judge(c, w, next[w])
		}
	}
	o.contradicted = next
}

// update adds the present pods and the number of ready ones in the status, and reports whether the contradiction continues.
// It outlasts a moment in which a crashing pod is ready. It also outlasts a status that catches up with an outage, but lacks its start.
func (c *contradiction) update(pods podCounts, reported int, previous, now int64) bool {
	isUp := pods.ready > 0
	agrees := isUp == (reported > 0)
	if agrees && !c.lasts {
		return false
	}
	c.lasts = c.lasts || (c.began != 0 && now-c.began >= statusLag)
	c.began = earliest(c.began, now)
	if !agrees {
		c.seen = now
	}
	if len(c.changes) == 0 || isUp != (c.changes[len(c.changes)-1].pods > 0) {
		c.changes = append(c.changes, readyCount{pods.changedAt(previous, now), pods.ready})
		c.seen = now
	}
	for len(c.changes) > 1 && c.changes[1].since < now-changesKept {
		c.changes = c.changes[1:]
	}
	return !isUp || now-c.seen < aftermath
}

// judge adds the results for a recorded workload. found may be zero.
func (o *outages) judge(c *census, w state.Ref, found contradiction) {
	h, exists := c.objects.History(w.Kind, w.Namespace, w.Name)
	if !exists {
		return
	}
	if found.lasts {
		for _, change := range found.changes {
			h = health.WithReadyPods(h, change.since, change.pods)
		}
		o.histories[w] = &h
		o.overruled[w] = true
	}
	o.noteIfDown(w, &h, c.now)
}
