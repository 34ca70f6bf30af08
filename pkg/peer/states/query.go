// Package states defines the queries of change logs, and the routes of the peer API for them.
//
// A [Query] selects a part of each log and runs one operation on it. The operation turns its
// [state.Source] into records, which its package also decodes. An agent and an aggregator run the same
// code, so a result does not depend on where the log was read.
package states

import (
	"encoding/json"
	"errors"
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/join"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// The routes of the peer API. Both take JSON in a POST, and respond with 409 for [state.ErrGap].
const (
	// UpdatePath takes a [state.Update] for the agent's own node, and responds with 204 once it is stored.
	UpdatePath = "/peer/v1/changes"
	// QueryPath takes a [Request], and responds with frames. The first group is the watched periods of
	// the selected log as JSON, and the others are the records. It accepts the parameter node.
	QueryPath = "/peer/v1/states"
)

// MaxBody limits an update or a request, in bytes. The whole log of a node with 110 pods takes about
// a hundredth of it.
const MaxBody = 16 << 20

// A Request is a query for one node.
type Request struct {
	Query Query `json:"query"`
	// Tail has the changes that the agent may lack. The agent applies it to the stored log for this query
	// only, and then applies the filter. A partial tail must not be filtered by time, which would drop
	// deletions.
	Tail state.Update `json:"tail"`
}

// A Query is a filter and exactly one operation.
type Query struct {
	state.Filter
	// Whole returns the selected log as one record of JSON.
	Whole bool `json:"whole,omitempty"`
	// Select returns series of kube-state-metrics, and Aggregate aggregates them.
	Select    *kubemetrics.Select    `json:"select,omitempty"`
	Aggregate *kubemetrics.Aggregate `json:"aggregate,omitempty"`
	// Join aggregates samples by workload. Only aggregators of 52dc209 send it.
	Join *join.Workloads `json:"join,omitempty"`
	// Workloads summarizes pods by workload, and Pods selects them by label or workload.
	Workloads *workload.Usage     `json:"workloads,omitempty"`
	Pods      *workload.Selection `json:"pods,omitempty"`
	// Top summarizes usage for a ranking.
	Top *top.Operation `json:"top,omitempty"`
	// Events lists what happened.
	Events *events.Request `json:"events,omitempty"`
	// Capacity adds up requests and usage over time, and Occupancy the requests at one time. Both need roster.CanReportCapacity.
	Capacity  *capacity.History   `json:"capacity,omitempty"`
	Occupancy *capacity.Occupancy `json:"occupancy,omitempty"`
}

// NeedsSamples reports whether the operation calls [state.Source.Chunks].
func (q *Query) NeedsSamples() bool {
	hasUsage := q.Workloads != nil && !q.Workloads.NoSamples
	return hasUsage || q.Join != nil || q.Top != nil || q.Capacity != nil
}

// NeedsStates reports whether a log is worth a request to a node whose samples are not needed.
func (q *Query) NeedsStates() bool { return q.Top == nil || q.Top.NeedsStates() || q.Top.Text != "" }

// IgnoresHealthyPods reports whether the operation yields the same records without the pods that are
// healthy throughout; see [state.Object.IsHealthyPod].
func (q *Query) IgnoresHealthyPods() bool {
	return q.Select != nil && q.Select.IgnoresHealthyPods() || q.Aggregate != nil && q.Aggregate.IgnoresHealthyPods()
}

// LogFilter returns the filter with which an agent reads its stored log.
func (q *Query) LogFilter() *state.Filter {
	f := q.Filter
	switch {
	case q.Whole, q.Join != nil:
	case q.Select != nil:
		f.Outlines = q.Select.NeedsOnlyOutlines()
	case q.Aggregate != nil:
		f.Outlines = q.Aggregate.NeedsOnlyOutlines()
	case q.Workloads != nil, q.Pods != nil, q.Top != nil, q.Events != nil, q.Capacity != nil:
		f.Outlines = true
	}
	return &f
}

// Run runs the operation, and calls yield with each record. A record is not empty, and is valid until
// yield returns.
func (q *Query) Run(s *state.Source, yield func([]byte) error) error {
	if q.NeedsSamples() && s.Chunks != nil {
		s = q.restrict(*s)
	}
	switch {
	case q.Whole:
		record, err := json.Marshal(s.Log)
		if err != nil {
			return err
		}
		return yield(record)
	case q.Select != nil:
		return q.Select.Run(s, yield)
	case q.Aggregate != nil:
		return q.Aggregate.Run(s, yield)
	case q.Join != nil:
		return q.Join.Run(s, yield)
	case q.Workloads != nil:
		return q.Workloads.Run(s, &q.Filter, yield)
	case q.Pods != nil:
		return q.Pods.Run(s, yield)
	case q.Top != nil:
		return q.Top.Run(s, &q.Filter, yield)
	case q.Events != nil:
		return q.Events.Run(s, yield)
	case q.Capacity != nil:
		return q.Capacity.Run(s, &q.Filter, yield)
	case q.Occupancy != nil:
		return q.Occupancy.Run(s, yield)
	default:
		return errors.New("the query has no known operation")
	}
}

// restrict returns a source without the chunks of the pods that the filter excludes. The filter carries
// the caller's namespaces, and an older agent ignores the selector of a query.
func (q *Query) restrict(s state.Source) *state.Source {
	if q.Namespace == "" && q.Name == "" && q.Where == nil {
		return &s
	}
	all := s.Chunks
	s.Chunks = func(of model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			for b, err := range all(of) {
				c, invalid := chunk.Parse(b)
				excluded := invalid == nil && c.Pod != model.PodRef{} && !q.Matches(state.Ref{Namespace: c.Pod.Namespace, Name: c.Pod.Name})
				if !excluded && !yield(b, err) {
					return
				}
			}
		}
	}
	return &s
}
