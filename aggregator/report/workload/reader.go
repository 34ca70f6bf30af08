package workload

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// passShare is the share of the query's remaining memory that a pass may fill. The rest is for the responses of nodes.
const passShare = 0.75

// The memory of a workload and of a container in the result, in bytes.
const listedWorkloadBytes, listedContainerBytes = 384, 384

// A reader makes one attempt at a request. That takes one [pass], unless the cluster has tens of thousands of workloads.
type reader struct {
	apiv1.WorkloadRequest
	source   *Source
	nodes    *nodeSizes
	account  *budget.Account
	deadline time.Time
	// scheduled selects the pods that have a node, and pending the others.
	scheduled, pending state.Filter
	op                 workload.Usage

	result      apiv1.WorkloadResult
	resultBytes int64
	// throttled is nil until a pod with a CPU limit has needed it.
	throttled *throttled
	// seenLater is as in podlog.Attempt.
	seenLater bool
}

// read sets the result.
func (r *reader) read(ctx context.Context) error {
	r.result = apiv1.WorkloadResult{Workloads: []apiv1.Workload{}, Rule: Rule}
	_, maxBytes := r.source.Memory.Limits()
	var ofPasses []coverage.Coverage
	var deferred map[string]bool
	for len(ofPasses) == 0 || len(deferred) > 0 {
		p := newPass(r.Workload, deferred, r.account, int64(passShare*float64(maxBytes-r.resultBytes)))
		covered, err := r.queryNodes(ctx, p)
		if err != nil {
			return err
		}
		if err := r.finishPass(ctx, p, &covered); err != nil {
			return err
		}
		ofPasses = append(ofPasses, covered)
		deferred = p.deferred
	}
	r.result.Coverage = unionOf(ofPasses)
	slices.SortFunc(r.result.Workloads, apiv1.Workload.Compare)
	slices.SortFunc(r.result.Namespaces, func(a, b apiv1.NamespaceSum) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

func (r *reader) queryNodes(ctx context.Context, p *pass) (coverage.Coverage, error) {
	onlyStates := r.op
	onlyStates.NoSamples = true
	waiting, err := r.source.Fleet.States(ctx, states.Query{Filter: p.narrow(r.pending), Workloads: &onlyStates}, time.Until(r.deadline)/4, p.add)
	if err != nil {
		return waiting, err
	}
	covered, err := r.source.Fleet.ParallelStates(ctx, states.Query{Filter: p.narrow(r.scheduled), Workloads: &r.op}, time.Until(r.deadline), p.add)
	covered.Unwatched = coverage.Merge(append(covered.Unwatched, waiting.Unwatched...))
	return covered, err
}

// finishPass moves the namespaces of a pass to the result.
func (r *reader) finishPass(ctx context.Context, p *pass, covered *coverage.Coverage) error {
	missing := make(map[string]bool, len(covered.Missing))
	for _, node := range covered.Missing {
		missing[node.Node] = true
	}
	for namespace, m := range p.mergers {
		if len(m.limited) > 0 {
			m.noteThrottling(r.throttledIn(ctx, namespace))
		}
		grown := r.addNamespace(namespace, m, missing)
		r.resultBytes += grown
		delete(p.mergers, namespace)
		if err := cmp.Or(r.account.Reserve(grown-m.bytes), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// throttledIn returns the throttled containers of a namespace. Its first call reads all namespaces of the request.
func (r *reader) throttledIn(ctx context.Context, namespace string) []problems.Throttling {
	if r.throttled == nil {
		r.throttled = readThrottling(ctx, r.source.Throttling, r.Namespace, r.op.Period, time.Until(r.deadline))
		r.result.ThrottlingUnknown = r.throttled.lacks
	}
	return r.throttled.byNamespace[namespace]
}

// addNamespace adds the workloads of a namespace to the result, and returns the memory that this took, in bytes.
func (r *reader) addNamespace(namespace string, m *merger, missing map[string]bool) (grown int64) {
	guessed, unassigned := m.guess()
	r.result.Guessed += guessed
	r.result.Unassigned += unassigned
	r.seenLater = r.seenLater || m.seenLater
	samples := new(r.op.Samples(&r.scheduled))
	listedBefore := len(r.result.Workloads)
	var total apiv1.Requested
	for _, g := range m.groups {
		if !m.wants(g.Owner) {
			continue
		}
		w, requested := g.result(samples, missing, r.LowerLimits, r.nodes)
		if r.Workload != (state.Owner{}) {
			w.Revisions, w.NotListed = g.history(samples)
			compareRevisions(&w)
			addPatch(&w)
		}
		r.result.Workloads = append(r.result.Workloads, w)
		total = addRequested(total, requested)
		grown += int64(listedWorkloadBytes + listedContainerBytes*len(w.Containers))
	}
	if len(r.result.Workloads) > listedBefore {
		r.result.Namespaces = append(r.result.Namespaces, apiv1.NamespaceSum{Name: namespace, Requested: total})
		r.result.Sum.Requested = addRequested(r.result.Sum.Requested, total)
	}
	return grown
}

func addRequested(a, b apiv1.Requested) apiv1.Requested {
	return apiv1.Requested{Requests: sum(a.Requests, b.Requests), Unused: sum(a.Unused, b.Unused)}
}

// unionOf combines the coverages of the passes. The first pass has queried the nodes of all namespaces.
func unionOf(passes []coverage.Coverage) coverage.Coverage {
	first := passes[0]
	if len(passes) == 1 {
		return first
	}
	var all coverage.Union
	for i := range passes {
		all.Add(&passes[i])
	}
	covered := all.Coverage()
	covered.Asked = first.Asked
	covered.LeftOut = first.LeftOut
	covered.Unsupported = first.Unsupported
	return covered
}
