package capacity

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Fleet runs queries on the change logs. *fleet.Scoped implements it.
type Fleet interface {
	ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
	Unrecorded(kind state.Kind) error
	Policy() query.Policy
}

// A Source implements [apiv1.CapacitySource]. It is safe for concurrent use.
type Source struct {
	Fleet Fleet
	// Memory is the budget that queries share.
	Memory *budget.Memory
}

// Capacity implements [apiv1.CapacitySource].
func (s *Source) Capacity(ctx context.Context, q apiv1.CapacityRequest) (result *apiv1.Capacity, covered coverage.Coverage, _ error) {
	deadline := time.Now().Add(q.Timeout)
	nodesError, err := s.check(ctx, &q)
	if err != nil {
		return nil, covered, err
	}
	account, err := s.Memory.Open(ctx, 0, q.Timeout/2)
	if err != nil {
		return nil, covered, err
	}
	defer account.Close()
	err = account.Do(ctx, q.Timeout/2, func(ctx context.Context) (err error) {
		r := reader{CapacityRequest: q, fleet: s.Fleet, account: account, deadline: deadline, withNodes: nodesError == "" && q.Namespace == ""}
		result, covered, err = r.read(ctx)
		return cmp.Or(err, ctx.Err())
	})
	if err != nil {
		return nil, covered, err
	}
	result.NodesError = nodesError
	return result, covered, nil
}

// check returns an error if the request cannot be served, and else the reason why its result lacks the nodes, if any.
func (s *Source) check(ctx context.Context, q *apiv1.CapacityRequest) (nodesError string, _ error) {
	scope := s.Fleet.Policy().Scope(ctx)
	pods, err := scope.Samples(ctx, query.Subject{Pods: true, Namespace: q.Namespace})
	if err = cmp.Or(err, pods.Refusal); err != nil {
		return "", err
	}
	if err := s.Fleet.Unrecorded(state.KindPod); err != nil {
		return "", query.Errorf(query.Unavailable, "the requests of pods are unknown: %v", err)
	}
	if err := s.Fleet.Unrecorded(state.KindNamespace); err != nil && q.NamespaceLabel != "" {
		return "", query.Errorf(query.Unavailable, "the labels of namespaces are unknown: %v", err)
	}
	if q.Namespace != "" && q.Node == "" {
		return "", nil
	}
	nodes, err := scope.Objects(ctx, query.Subject{Node: q.Node})
	if err = cmp.Or(err, nodes.Refusal); err != nil {
		return "", err
	}
	switch _, seesAllPods := pods.Namespaces(); {
	case q.Namespace != "":
		return "", nil
	case nodes.Empty():
		return "The capacity of nodes, and what fits them, needs the right to see nodes.", nil
	case !pods.SeesAll():
		return "The capacity of nodes, and what fits them, needs the right to see the pods of all namespaces.", nil
	case !seesAllPods:
		return "The capacity of nodes, and what fits them, is unknown, because only some namespaces are served (--namespaces).", nil
	}
	return "", nil
}

// A reader runs the queries of one request.
type reader struct {
	apiv1.CapacityRequest
	fleet     Fleet
	account   *budget.Account
	deadline  time.Time
	withNodes bool
}

func (r *reader) read(ctx context.Context) (_ *apiv1.Capacity, none coverage.Coverage, _ error) {
	var all coverage.Union
	end := new(snapshot)
	if r.withNodes {
		covered, err := r.readSnapshot(ctx, end)
		if err != nil {
			return nil, none, err
		}
		all.Add(&covered)
	}
	if err := end.checkLabel(r.NodeLabel); err != nil {
		return nil, none, err
	}
	labels, ofLabels, err := r.readNamespaces(ctx)
	if err != nil {
		return nil, none, err
	}
	if r.NamespaceLabel != "" {
		all.Add(&ofLabels)
	}
	sums, ofHistory, err := r.readHistory(ctx)
	if err != nil {
		return nil, none, err
	}
	all.Add(&ofHistory)
	covered := all.Coverage()
	covered.Asked = ofHistory.Asked
	covered.LeftOut = ofHistory.LeftOut
	covered.KnownSince = ofHistory.KnownSince
	covered.Unsupported = ofHistory.Unsupported

	result := &apiv1.Capacity{From: r.From, To: r.To, Hours: sums.hours(r.NamespaceLabel, labels)}
	if !r.withNodes {
		return result, covered, nil
	}
	hasNoData := len(end.nodes) == 0 && sums.all.isEmpty()
	isUnknownNode := r.Node != "" && hasNoData
	if isUnknownNode && covered.WholeExceptSampleGaps() {
		return nil, none, query.Errorf(query.NotFound, "node %q has no data in the period", r.Node)
	}
	result.Nodes = describeNodes(&r.CapacityRequest, sums, end)
	return result, covered, nil
}

// filter selects the pods of the request in a period, and their nodes if the result has those.
func (r *reader) filter(p period.Period) state.Filter {
	f := state.Filter{Period: p, Kinds: []state.Kind{state.KindPod}, Namespace: r.Namespace}
	if r.withNodes {
		f.Kinds = append(f.Kinds, state.KindNode)
	}
	if r.Node != "" {
		f.Where = f.Where.And(model.NodeLabel, []string{r.Node})
	}
	return f
}

// readSnapshot reads the states at the end of the period. It leaves most of the time to the history.
func (r *reader) readSnapshot(ctx context.Context, into *snapshot) (coverage.Coverage, error) {
	q := states.Query{Filter: r.filter(period.Period{From: r.At, To: r.At + 1}), Occupancy: &capacity.Occupancy{At: r.At}}
	var mu sync.Mutex
	covered, err := r.fleet.ParallelStates(ctx, q, time.Until(r.deadline)/3, func(node string, b []byte) error {
		var record capacity.OccupancyRecord
		if err := json.Unmarshal(b, &record); err != nil {
			return fmt.Errorf("decode the occupancy: %w", err)
		}
		mu.Lock()
		defer mu.Unlock()
		into.add(node, &record)
		return r.account.Reserve(2 * int64(len(b))) // Decoded labels take about twice their text.
	})
	into.finish(&covered)
	return covered, err
}

// readHistory adds up the period. It omits the pods without a node, which occupy nothing.
func (r *reader) readHistory(ctx context.Context) (*totals, coverage.Coverage, error) {
	op := &capacity.History{Grid: r.Grid, Label: r.NodeLabel, Packed: true}
	if !r.withNodes {
		op.Step = 0
		op.Label = ""
	}
	sums := newTotals(op)
	if r.Empty() {
		return sums, coverage.Coverage{}, nil
	}
	q := states.Query{Filter: r.filter(r.Period), Capacity: op}
	q.Where = q.Where.With(model.Present(model.NodeLabel))
	var mu sync.Mutex
	covered, err := r.fleet.ParallelStates(ctx, q, time.Until(r.deadline), func(_ string, b []byte) error {
		record, err := op.Read(b)
		if err != nil {
			return fmt.Errorf("decode the capacity: %w", err)
		}
		mu.Lock()
		defer mu.Unlock()
		return r.account.Reserve(sums.add(record))
	})
	sums.isComplete = covered.WholeExceptSampleGaps()
	if err == nil && sums.hasTooManyGroups {
		err = tooManyGroups(r.NodeLabel)
	}
	return sums, covered, err
}

// readNamespaces returns the last labels of each namespace in the period.
func (r *reader) readNamespaces(ctx context.Context) (map[string]state.Labels, coverage.Coverage, error) {
	f := state.Filter{Period: period.Period{From: min(r.From, r.At), To: r.At + 1}, Kinds: []state.Kind{state.KindNamespace}, Name: r.Namespace}
	labels := map[string]state.Labels{}
	seen := map[string]int64{} // A namespace that was created anew has several histories.
	// The aggregator has this log in memory, and passes it in one call.
	covered, err := r.fleet.ParallelStates(ctx, states.Query{Filter: f, Whole: true}, time.Until(r.deadline)/3, func(_ string, b []byte) error {
		var log state.Log
		if err := json.Unmarshal(b, &log); err != nil {
			return fmt.Errorf("decode the namespaces: %w", err)
		}
		for _, h := range log.Histories {
			for during, o := range h.States() {
				if during.From >= seen[h.Name] {
					seen[h.Name] = during.From
					labels[h.Name] = o.Labels
				}
			}
		}
		return nil
	})
	return labels, covered, err
}
