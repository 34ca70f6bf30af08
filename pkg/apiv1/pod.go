package apiv1

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// stateTimeout limits the time by which reading the state of a pod delays its samples. longStateTimeout
// applies to a long query, which may wait for others at the agent.
const stateTimeout, longStateTimeout = 2 * time.Second, 30 * time.Second

// A PodSource reports the recorded states of pods. It returns the same errors as a [query.Source].
type PodSource interface {
	// Pod returns the state of the pod that q names, or nil if none is recorded for the period. If the
	// state may be wrong or missing, it also returns an error.
	Pod(ctx context.Context, q PodRequest) (*PodState, error)
	// SelectPods returns the pods that match q's selector.
	SelectPods(ctx context.Context, q PodRequest) (map[workload.PodName]bool, coverage.Coverage, error)
}

// A PodRequest selects the states of pods. Empty names match everything. From and To are inclusive, in
// Unix seconds.
type PodRequest struct {
	Namespace, Pod, Node string
	PodSelector
	// Sampled lists the nodes that have samples of Pod.
	Sampled  []string
	From, To int64
	Timeout  time.Duration
}

// A PodSelector holds the parameters labelSelector and workload.
type PodSelector struct {
	// Labels is in the syntax of Kubernetes, and has not been validated.
	Labels   string
	Workload state.Owner
}

// A PodState is the state of a pod at the end of a period, or its last one. Responses about a single
// pod include it.
type PodState struct {
	Node     string            `json:"-"`
	Workload state.Owner       `json:"workload,omitzero"`
	Labels   map[string]string `json:"labels,omitempty"`
	Phase    string            `json:"phase,omitempty"`
	// Ready is nil if it is unknown, or if the pod has ended or is being deleted.
	Ready *bool `json:"ready,omitempty"`
	// Created and Ended are in Unix seconds. Ended is when the pod finished or was deleted, and
	// EndReason is why, such as Completed or Evicted.
	Created   int64  `json:"created,omitempty"`
	Ended     int64  `json:"ended,omitempty"`
	EndReason string `json:"endReason,omitempty"`
	// Requests and Limits are those of the pod as a whole, not the sums of its containers'.
	Requests Amounts `json:"requests,omitzero"`
	Limits   Amounts `json:"limits,omitzero"`
	// Containers is sorted by name.
	Containers []Container `json:"-"`
}

// A Container holds the specification and status of one of a pod's containers.
type Container struct {
	Name     string     `json:"name"`
	Role     state.Role `json:"role,omitempty"`
	Image    string     `json:"image,omitempty"`
	Requests Amounts    `json:"requests,omitzero"`
	Limits   Amounts    `json:"limits,omitzero"`
	// State is running, waiting or terminated, and Reason explains the last two.
	State  string `json:"state,omitempty"`
	Reason string `json:"reason,omitempty"`
	Ready  bool   `json:"ready,omitempty"`
	// Restarts counts all restarts since the pod was created.
	Restarts int `json:"restarts"`
	// LastTermination is the reason for the container's last termination, such
	// as OOMKilled. LastTerminationTime is its time, in Unix seconds.
	LastTermination     string `json:"lastTermination,omitempty"`
	LastTerminationTime int64  `json:"lastTerminationTime,omitempty"`
	// Terminations lists the newest terminations in the period, oldest first. NotListed counts the others.
	Terminations []Termination `json:"terminations,omitempty"`
	NotListed    int           `json:"terminationsNotListed,omitempty"`
}

// A Termination is the end of one run of a container. Its times are in Unix seconds.
type Termination struct {
	Reason   string `json:"reason,omitempty"`
	ExitCode int32  `json:"exitCode"`
	Started  int64  `json:"started,omitempty"`
	Finished int64  `json:"finished"`
}

// Amounts holds CPU in millicores and memory in bytes.
type Amounts struct {
	CPU    uint64 `json:"cpu,omitempty"`
	Memory uint64 `json:"memory,omitempty"`
}

// podRequest returns the request for the states that belong to a response's samples.
func (a *response) podRequest() PodRequest {
	q := &a.request
	r := PodRequest{Namespace: q.Namespace, Pod: q.Pod, Node: q.Node, PodSelector: a.params.selector, From: q.From, To: q.To, Timeout: q.Timeout}
	if q.Latest {
		r.From, r.To = q.To, time.Now().Unix()
	}
	return r
}

// A selection holds the pods that a selector matches, and the coverage of their states.
type selection struct {
	pods     map[workload.PodName]bool
	coverage coverage.Coverage
}

// selectPods resolves the selector of a request, if it has one, and narrows the request.
func (h *handler) selectPods(ctx context.Context, a *response) (err error) {
	if a.params.selector == (PodSelector{}) {
		return nil
	}
	if h.cfg.Pod == nil {
		return query.Errorf(query.Invalid, "agents do not select pods by %q or %q; query an aggregator", "labelSelector", "workload")
	}
	began, s, q := time.Now(), new(selection), a.podRequest()
	q.Timeout /= 2
	if s.pods, s.coverage, err = h.cfg.Pod.SelectPods(ctx, q); err != nil {
		return err
	}
	a.selection = s
	a.request.Timeout -= min(time.Since(began), q.Timeout)
	if !a.request.Latest { // the newest values need no transfer
		names := make([]string, 0, len(s.pods))
		for pod := range s.pods {
			names = append(names, pod.Name)
		}
		a.request.Where = a.request.Where.And(model.PodLabel, names)
	}
	return nil
}

// apply removes the pods that are not selected from a result, and adds the states that are missing to
// its coverage.
func (s *selection) apply(r *query.Result) {
	all := r.Parts
	r.Parts = func(yield func(*query.Part, error) bool) {
		for p, err := range all {
			if s.pods[workload.PodName{Namespace: p.Chunk.Pod.Namespace, Name: p.Chunk.Pod.Name}] && !yield(p, err) {
				return
			}
		}
	}
	r.Tag = "" // labels may change within a slot
	if s.coverage.WholeExceptSampleGaps() {
		return
	}
	var both coverage.Union
	both.Add(&s.coverage)
	both.Add(&r.Coverage)
	c := both.Coverage()
	c.Asked, c.Unsupported, c.LeftOut = max(r.Coverage.Asked, s.coverage.Asked), r.Coverage.Unsupported, r.Coverage.LeftOut
	r.Coverage = c
}

// readState reads the state of a single pod. Its samples must have been read.
func (h *handler) readState(ctx context.Context, a *response) {
	name := workload.PodName{Namespace: a.request.Namespace, Name: a.request.Pod}
	if name.Name == "" || h.cfg.Pod == nil || a.selection != nil && !a.selection.pods[name] {
		return
	}
	q := a.podRequest()
	limit := stateTimeout
	if a.params.isLong() {
		limit = longStateTimeout
	}
	q.Timeout = min(q.Timeout, limit)
	for p := range a.Parts {
		if !slices.Contains(q.Sampled, p.Node) {
			q.Sampled = append(q.Sampled, p.Node)
		}
	}
	if len(q.Sampled) > 0 || a.params.unsampled {
		a.state, a.stateErr = h.cfg.Pod.Pod(ctx, q)
	}
}

// containers returns the containers that have a state and that the request selects.
func (a *response) containers() (all []Container) {
	if a.state == nil || a.params.sum {
		return nil
	}
	for _, c := range a.state.Containers {
		if a.params.container == "" || a.params.container == c.Name {
			all = append(all, c)
		}
	}
	return all
}

// hasState reports whether the pod or container that the request names is listed for its state alone.
func (a *response) hasState() bool {
	return a.params.unsampled && a.state != nil && (a.params.container == "" || len(a.containers()) > 0)
}
