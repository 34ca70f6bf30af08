package story

import (
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Resolution is the sampling interval of a story.
const Resolution = slot * time.Second

// Times are Unix seconds, and durations are seconds.
const (
	slot   = 15
	minute = 60
	hour   = 60 * minute
	day    = 24 * hour
	// horizon is how long incidents repeat after the start. The cluster then stays as it is.
	horizon = 7 * day
	// never is the time of something that does not happen. Adding a duration does not overflow it.
	never = math.MaxInt64 / 2
)

// A Story is the timeline of a cluster. It is immutable, and safe for concurrent use.
type Story struct {
	// Begin is the first slot of the history, and Now the slot in which the demo starts.
	Begin, Now int64
	// Nodes includes the node that has died.
	Nodes     []*Node
	Incidents []Incident

	zone      *time.Location
	workloads []*workload
	moments   []moment      // sorted by time
	events    []state.Event // sorted by Last
}

// An Incident is something that a user of the demo can find out.
type Incident struct {
	// Name is one of leak, rollout, nightly_job, overprovisioned, node_died, spike, crash_loop, pending,
	// near_limit, volume_full, hot_node, throttled, failing_requests and stuck_autoscaler.
	Name    string `json:"name"`
	Summary string `json:"summary"`
	// At is the time of the incident, or its last time before the demo started. From and To are the
	// period in which it shows. To is 0 if it continues.
	At   int64 `json:"at"`
	From int64 `json:"from"`
	To   int64 `json:"to,omitempty"`
	// The remaining fields name the cause.
	Namespace string      `json:"namespace"`
	Workload  state.Owner `json:"workload"`
	Pod       string      `json:"pod"`
	Container string      `json:"container"`
	Node      string      `json:"node,omitempty"`
	Claim     string      `json:"claim,omitempty"`
	// Replacement is the node that took the place of Node.
	Replacement string `json:"replacement,omitempty"`
}

// New returns the story of a demo that starts now. Nightly incidents follow the time zone of now.
func New(now time.Time) *Story {
	s := &Story{Now: model.SlotOf(now, Resolution), zone: now.Location()}
	died := s.lastAt(3, 12, s.Now-minOutage)
	// A comparison of the last hour with the day before needs some minutes before it, and so does the outage.
	s.Begin = min(s.Now-day-hour-15*minute, died-hour)
	s.addNodes()
	s.addHealthy()
	s.addIncidents()
	s.addOutage(died)
	for _, w := range s.workloads {
		for _, p := range w.pods {
			p.sumRuns()
		}
	}
	s.index()
	return s
}

// lastAt returns the last time of day that is not after t.
func (s *Story) lastAt(h, m int, t int64) int64 {
	y, month, d := time.Unix(t, 0).In(s.zone).Date()
	for ; ; d-- {
		if at := time.Date(y, month, d, h, m, 0, 0, s.zone).Unix(); at <= t {
			return at
		}
	}
}

// report adds an incident whose cause is the first container of a pod.
func (s *Story) report(p *pod, i Incident) {
	i.Namespace, i.Pod, i.Container = p.Namespace, p.Name, p.containers[0].name
	i.Workload = state.Owner{Kind: p.workload.Kind, Name: p.workload.Name}
	if p.node != nil {
		i.Node = p.node.Name
	}
	s.Incidents = append(s.Incidents, i)
}

// warn adds a Warning event that occurs at each of the times.
func (s *Story) warn(about state.Ref, container, reason, message string, times ...int64) {
	e := state.Event{UID: uid(about.UID, reason), Object: about, Container: container, Reason: reason, Message: message}
	for _, at := range times {
		e.First, e.Last, e.Count = at, at, e.Count+1
		s.events = append(s.events, e)
	}
}

// Pods returns the number of pods that exist when the demo starts.
func (s *Story) Pods() (n int) {
	for _, w := range s.workloads {
		for _, p := range w.pods {
			if p.covers(s.Now) {
				n++
			}
		}
	}
	return n
}

// A life is the time in which an object exists.
type life struct{ created, deleted int64 }

func (l life) covers(t int64) bool { return l.created <= t && t < l.deleted }

// A container is one container of a pod.
type container struct {
	name string
	load load
	runs []run // in order; empty if the pod is never scheduled
}

// A run is a container from one start to its end. It has samples in the slots between the two.
type run struct {
	start, end int64
	reason     string
	exitCode   int32
	before     uint64 // CPU time of the earlier runs, in nanoseconds
}

// becomesReady reports whether the container passes its readiness probe. It does not if it soon fails.
func (r run) becomesReady() bool { return r.exitCode == 0 || r.end-r.start >= minute }

// runAt returns the index of the last run that has started at t, or -1.
func (c *container) runAt(t int64) int {
	i, _ := slices.BinarySearchFunc(c.runs, t+1, func(r run, t int64) int { return int(r.start - t) })
	return i - 1
}

// exit ends the last run.
func (c *container) exit(at int64, reason string, code int32) {
	r := &c.runs[len(c.runs)-1]
	r.end, r.reason, r.exitCode = at, reason, code
}

// restart begins another run.
func (c *container) restart(at int64) { c.runs = append(c.runs, run{start: at, end: never}) }
