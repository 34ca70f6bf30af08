package objects

import (
	"context"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// ownersWait is how long a list of Pods waits for the first lists of ReplicaSets and Jobs, which began
	// at the same time. It is one period of the startup probe.
	ownersWait = time.Second
	// correctEvery is the minimum interval between two passes over the pods whose owners may be wrong.
	correctEvery = 5 * time.Second
	// maxMissed limits the unknown controllers that are remembered. Each is normally seen within a second.
	maxMissed = 4096
	// scheduledDigits is the length of the suffix that a CronJob gives its Jobs: Unix time in minutes.
	scheduledDigits = 8
)

// owners completes the owner chains of pods from the ReplicaSets and Jobs in the recorder. The watches are
// independent, so it also corrects pods whose controller arrives late or is adopted.
type owners struct {
	recorder *changelog.Recorder
	serving  *serving.Index
	shared   *table[[]state.Owner]
	// attempted has a channel for each of the two kinds, which is closed once a list has succeeded or failed.
	attempted map[state.Kind]chan struct{}
	wake      chan struct{}

	// recording is held while pods are completed and recorded, so that a correction replaces no newer version.
	recording sync.Mutex

	mu sync.Mutex
	// missed holds the controllers, without UID, that a pod named before they were recorded.
	missed map[state.Ref]bool
	// stale holds the namespaces whose pods may have wrong owners. The empty one stands for all.
	stale map[string]bool
}

func newOwners(recorder *changelog.Recorder, index *serving.Index, shared *table[[]state.Owner]) *owners {
	return &owners{
		recorder: recorder, serving: index, shared: shared, wake: make(chan struct{}, 1), missed: map[state.Ref]bool{}, stale: map[string]bool{},
		attempted: map[state.Kind]chan struct{}{state.KindReplicaSet: make(chan struct{}), state.KindJob: make(chan struct{})},
	}
}

// intermediate reports whether objects of a kind stand between pods and their workload.
func intermediate(kind state.Kind) bool { return kind == state.KindReplicaSet || kind == state.KindJob }

// await returns once both kinds have been listed or have failed, or after ownersWait.
func (o *owners) await() {
	timeout := time.After(ownersWait)
	for _, done := range o.attempted {
		select {
		case <-done:
		case <-timeout:
			return
		}
	}
}

// attempt records that a list of a kind has ended. Only that kind's watch may call it.
func (o *owners) attempt(kind state.Kind) {
	if intermediate(kind) && !closed(o.attempted[kind]) {
		close(o.attempted[kind])
	}
}

// complete returns pod with its controller's controller. previous is the pod's current version, or nil.
func (o *owners) complete(namespace string, pod, previous *state.Object) *state.Object {
	if len(pod.Owners) == 0 || !intermediate(pod.Owners[0].Kind) {
		return pod
	}
	first := pod.Owners[0]
	above, known := o.above(state.Ref{Kind: first.Kind, Namespace: namespace, Name: first.Name})
	switch {
	case known:
	case previous != nil && len(previous.Owners) > 0 && previous.Owners[0] == first:
		above = previous.Owners[1:] // A controller is usually deleted before its pods.
	default:
		above = inferred(first, pod.Labels)
	}
	if len(above) == len(pod.Owners)-1 && (len(above) == 0 || above[0] == pod.Owners[1]) {
		return pod
	}
	completed := *pod
	completed.Owners = o.shared.equal(append([]state.Owner{first}, above...))
	return &completed
}

// above returns the controller of a ReplicaSet or Job, if it has one, and whether the object is known.
func (o *owners) above(ref state.Ref) ([]state.Owner, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, controller, ok := o.recorder.Current(ref.Kind, ref.Namespace, ref.Name); ok {
		return controller.Owners, true
	}
	if len(o.missed) >= maxMissed {
		clear(o.missed)
	}
	o.missed[ref] = true
	return nil, false
}

// inferred returns the controller of an unknown ReplicaSet or Job according to its name, if any. A Deployment
// appends the label pod-template-hash to its own name, and a CronJob appends the scheduled time.
func inferred(owner state.Owner, labels state.Labels) []state.Owner {
	i := strings.LastIndexByte(owner.Name, '-')
	if i <= 0 {
		return nil
	}
	name, suffix := owner.Name[:i], owner.Name[i+1:]
	switch hash, ok := labels.Get("pod-template-hash"); {
	case owner.Kind == state.KindReplicaSet && ok && suffix == hash:
		return []state.Owner{{Kind: state.KindDeployment, Name: name}}
	case owner.Kind == state.KindJob && len(suffix) == scheduledDigits && strings.Trim(suffix, "0123456789") == "":
		return []state.Owner{{Kind: state.KindCronJob, Name: name}}
	}
	return nil
}

// recorded notes a new version of a ReplicaSet or Job. adopted is set if its controller has changed.
func (o *owners) recorded(ref state.Ref, adopted bool) {
	ref.UID = ""
	o.mu.Lock()
	missed := o.missed[ref]
	delete(o.missed, ref)
	o.mu.Unlock()
	if missed || adopted {
		o.doubt(ref.Namespace)
	}
}

// doubt schedules a correction of the pods in a namespace, or of all pods if it is empty.
func (o *owners) doubt(namespace string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stale[namespace] = true
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// run corrects pods until ctx ends.
func (o *owners) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.wake:
		}
		o.mu.Lock()
		stale := o.stale
		o.stale = map[string]bool{}
		o.mu.Unlock()
		o.correct(stale, func(f *state.Filter) state.Log {
			log, _ := o.recorder.KindLog(state.KindPod, f)
			return log
		})
		for _, node := range o.recorder.Nodes() {
			o.correct(stale, func(f *state.Filter) state.Log { return o.recorder.NodeLog(node, f) })
		}
		select {
		case <-ctx.Done():
		case <-time.After(correctEvery):
		}
	}
}

// correct records the current pods of one log again, if they are in a stale namespace and their owners have changed.
func (o *owners) correct(stale map[string]bool, read func(*state.Filter) state.Log) {
	o.recording.Lock()
	defer o.recording.Unlock()
	log := read(&state.Filter{Period: period.Period{From: time.Now().Unix(), To: math.MaxInt64}, Kinds: []state.Kind{state.KindPod}})
	for _, h := range log.Histories {
		last := h.Versions[len(h.Versions)-1]
		if last.Object == nil || !stale[""] && !stale[h.Namespace] {
			continue
		}
		if pod := o.complete(h.Namespace, last.Object, last.Object); pod != last.Object {
			o.recorder.Record(changelog.Change{Ref: h.Ref, Version: state.Version{Serial: last.Serial, Object: pod}})
			o.serving.CorrectPod(h.Namespace, h.Name, pod)
		}
	}
}
