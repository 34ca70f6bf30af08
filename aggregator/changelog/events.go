package changelog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// MaxEvents is the number of distinct events that are recorded about one object in one
	// [state.EventInterval]. A pod that fails in several ways has about five.
	MaxEvents = 10
	// MaxMessage limits a message, in bytes. The API events.k8s.io has the same limit.
	MaxMessage = 1024
	// maxSeen is the number of events per quota whose repetitions are recognized. Each repetition of
	// a further one counts as an omitted event.
	maxSeen = 5 * MaxEvents
	// maxQuotas limits the quotas, which take about 300 bytes each. Beyond it, those of the oldest
	// interval are forgotten.
	maxQuotas = 20_000
	// quotaAge is the time for which the API server keeps events by default, and so lists them again,
	// in seconds.
	quotaAge = 3600
)

// quotas holds a quota for each interval and object.
type quotas map[int64]map[state.Ref]*quota

// A quota tracks the events about one object in one interval.
type quota struct {
	seen []occurrence // the first MaxEvents are recorded
	// last is the event that used up the quota. It carries the count of the omitted ones.
	last *state.Event
}

type occurrence struct {
	uid   string
	last  int64
	count int32
}

// AddEvent records an event, or a repetition of one. It sets Node and Workload from the object, if
// that exists or was deleted in the last two minutes. It ignores what it has already recorded.
func (r *Recorder) AddEvent(e state.Event) {
	if !e.Object.Within(r.cfg.Namespaces) {
		return
	}
	e.Last = cmp.Or(e.Last, time.Now().Unix())
	e.First = max(min(cmp.Or(e.First, e.Last), e.Last), e.Last-e.Last%state.EventInterval)
	e.Message = cut(e.Message)
	if e.First < e.Last { // The count at First is unknown, and another log may have the occurrences since.
		e.Occurrences = []state.Occurrence{{At: e.Last, Count: e.Count}}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.attribute(&e)
	e.Began = 0
	e, ok := r.quotas.of(e).admit(e)
	if !ok {
		return
	}
	l := r.nodes[e.Node]
	if l == nil {
		l = r.watchOf(state.KindEvent).log
	}
	r.insert(l, e)
	r.enforceBudget()
}

// LacksPodOf reports whether an event needs a pod, or the node of a pod, that the recorder does not have.
func (r *Recorder) LacksPodOf(e *state.Event) bool {
	if e.Object.Kind != state.KindPod {
		return false
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	found := r.lookup(state.KindPod, nameOf(e.Object))
	if found == nil {
		return true
	}
	needsNode := e.Began == 0 && e.Reason != "FailedScheduling"
	return !isAbout(e, found) || needsNode && found.log.node == ""
}

// LacksAutoscalerOf reports whether an event is about an autoscaler that the recorder does not have.
func (r *Recorder) LacksAutoscalerOf(e *state.Event) bool {
	return e.Object.Kind == state.KindAutoscaler && r.Latest(e.Object.Kind, e.Object.Namespace, e.Object.Name) == nil
}

// isAbout reports whether an event is about a pod with its object's name. Another UID is that of a predecessor or a
// successor, which may run on another node.
func isAbout(e *state.Event, pod *entry) bool {
	uid := e.Object.UID
	return uid == "" || uid == pod.UID || uid == pod.Last().Pod.KubeletUID
}

// attribute sets the node and the workload of an event. It uses the current owner. A new aggregator lists the
// last hour's events again, and so may attribute them to an owner that the pod got later.
func (r *Recorder) attribute(e *state.Event) {
	found := r.lookup(e.Object.Kind, nameOf(e.Object))
	switch kind := e.Object.Kind; kind {
	case state.KindNode:
		if e.Object.Namespace == "" { // Otherwise, a user of one namespace could fill the log of any node.
			e.Node = e.Object.Name
		}
	case state.KindPod:
		if found == nil {
			return
		}
		pod := found.Last()
		e.Workload = pod.Workload(found.Name)
		if precedesScheduling(e, pod.Pod) { // The pod had no node then, even if it has one by now.
			return
		}
		if isAbout(e, found) {
			e.Node = found.log.node
		}
	case state.KindReplicaSet, state.KindJob, state.KindDeployment, state.KindStatefulSet, state.KindDaemonSet, state.KindCronJob:
		e.Workload = state.Owner{Kind: kind, Name: e.Object.Name}
		if found != nil && (kind == state.KindReplicaSet || kind == state.KindJob) && len(found.Last().Owners) > 0 {
			e.Workload = found.Last().Owners[0]
		}
	case state.KindAutoscaler:
		if found != nil {
			e.Workload = found.Last().Resource.ScaleTarget()
		}
	}
}

// precedesScheduling reports whether an event may have begun before its pod had a node. That is never so for the
// kubelet's, whose times are by the node's clock.
func precedesScheduling(e *state.Event, pod *state.Pod) bool {
	scheduledLater := func(c state.Condition) bool {
		return c.Type == "PodScheduled" && c.Status == "True" && c.Since >= e.Began
	}
	return e.Reason == "FailedScheduling" || e.Began != 0 && slices.ContainsFunc(pod.Conditions, scheduledLater)
}

// insert adds an event to a log, or merges it with another state of its entry.
func (r *Recorder) insert(l *log, e state.Event) {
	i, found := slices.BinarySearchFunc(l.events, &e, func(a event, b *state.Event) int { return a.Compare(b) })
	if found {
		old := l.events[i].Event
		e = state.Merge(state.Log{Events: []state.Event{old, e}}).Events[0]
		r.charge(l, -eventSize(&old))
	} else {
		l.events = slices.Insert(l.events, i, event{})
	}
	l.events[i] = event{e, l.changed(e.Last)}
	l.expires(e.Last)
	r.charge(l, eventSize(&e))
}

// of returns the quota for an event, which it creates if necessary.
func (all quotas) of(e state.Event) *quota {
	interval := e.Last / state.EventInterval
	if q := all[interval][e.Object]; q != nil {
		return q
	}
	total := 0
	for _, objects := range all {
		total += len(objects)
	}
	if total >= maxQuotas {
		delete(all, slices.Min(slices.Collect(maps.Keys(all))))
	}
	if all[interval] == nil {
		all[interval] = map[state.Ref]*quota{}
	}
	q := new(quota)
	all[interval][e.Object] = q
	return q
}

func (all quotas) expire(now int64) {
	maps.DeleteFunc(all, func(interval int64, _ map[state.Ref]*quota) bool {
		return (interval+1)*state.EventInterval < now-quotaAge
	})
}

// admit returns the event to record for e, if there is one.
func (q *quota) admit(e state.Event) (state.Event, bool) {
	this := occurrence{e.UID, e.Last, e.Count}
	if i := slices.IndexFunc(q.seen, func(o occurrence) bool { return o.uid == e.UID }); i >= 0 {
		repeated := q.seen[i] != this
		q.seen[i] = this
		if i == MaxEvents-1 { // The log in memory may have dropped the entry, and with it the count.
			e.Omitted, e.Omissions = q.last.Omitted, q.last.Omissions
		}
		return e, repeated && i < MaxEvents
	}
	if len(q.seen) < maxSeen {
		q.seen = append(q.seen, this)
	}
	if len(q.seen) == MaxEvents {
		q.last = &e
	}
	if len(q.seen) <= MaxEvents {
		return e, true
	}
	q.last.Omitted++
	q.last.Omissions = []state.Occurrence{{At: e.Last, Count: q.last.Omitted}}
	return *q.last, true
}

// cut shortens a message to [MaxMessage] bytes.
func cut(message string) string {
	const more = "…"
	if len(message) <= MaxMessage {
		return message
	}
	return strings.ToValidUTF8(message[:MaxMessage-len(more)], "") + more
}
