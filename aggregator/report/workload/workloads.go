package workload

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/report/current"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxContainers limits the workload containers in one result. 1000 Deployments with two containers
// count as 2000, however many pods and revisions they have.
const maxContainers = 10_000

// The memory of a query besides the histograms, in bytes: per revision, per container of a revision
// with its part of the response, per running pod, and per pod with a CPU limit.
const revisionBytes, containerBytes, podBytes, limitedBytes = 1 << 10, 2 << 10, 32, 128

// sameNodes is the time for which the current nodes count as those at the end of a period.
const sameNodes = 5 * time.Minute

// A Source implements [apiv1.WorkloadSource]. It is safe for concurrent use.
type Source struct {
	podlog.Reader
	// Throttling, if not nil, keeps recommendations from trusting usage that a limit has capped.
	Throttling Throttling
	// Nodes, if not nil, keeps recommendations within the sizes of nodes.
	Nodes hardware.Source
	// Objects, if not nil, supplies the current readiness and the autoscalers.
	Objects current.Objects
}

// Select implements [apiv1.WorkloadSource].
func (s *Source) Select(ctx context.Context, q apiv1.WorkloadRequest) (*apiv1.WorkloadResult, error) {
	if err := s.Check(ctx, q.Namespace); err != nil {
		return nil, err
	}
	deadline := time.Now().Add(q.Timeout)
	nodes, err := s.nodeSizes(ctx)
	if err != nil {
		return nil, err
	}
	f := podlog.Filter(q.Namespace, q.From, q.To)
	op := &workload.Usage{Period: f.Period, Packed: true}
	// Unscheduled pods count only at the end of the period.
	end := min(q.To, time.Now().Unix())
	pending := podlog.Filter(q.Namespace, end, end)
	pending.Where = model.Select(model.Equal(model.NodeLabel, ""))
	var result *apiv1.WorkloadResult
	err = s.Run(ctx, podlog.Scheduled(f), q.Timeout, func(ctx context.Context, f state.Filter, timeout time.Duration, account *budget.Account) (bool, error) {
		m := merger{only: q.Workload, groups: map[name]*group{}, unseen: map[workload.Key]*workload.Record{}, limited: map[problems.Name][]revisionOf{}}
		add := func(node string, b []byte) error {
			r, err := workload.ReadRecord(b)
			if err != nil {
				return err
			}
			return account.Reserve(int64(m.add(node, r)))
		}
		began := time.Now()
		waiting, err := s.Fleet.States(ctx, states.Query{Filter: pending, Workloads: &workload.Usage{Period: op.Period, NoSamples: true}}, timeout/4, add)
		if err != nil {
			return false, err
		}
		covered, err := s.Fleet.States(ctx, states.Query{Filter: f, Workloads: op}, timeout-time.Since(began), add)
		if err != nil {
			return false, err
		}
		covered.Unwatched = coverage.Merge(append(covered.Unwatched, waiting.Unwatched...))
		lacks := m.readThrottling(ctx, s.Throttling, q.Namespace, op.Period, timeout-time.Since(began))
		if result, err = m.result(new(op.Samples(&f)), covered, q.LowerLimits, &nodes); err == nil {
			result.ThrottlingUnknown = lacks
		}
		return m.seenLater, err
	})
	if err == nil {
		err = s.noteAutoscalers(ctx, q.Namespace, result.Workloads)
	}
	hasHealth := s.Objects != nil && current.EndsNow(q.To)
	if err == nil && hasHealth {
		s.addHealth(ctx, q.Namespace, result.Workloads)
	}
	if err == nil && q.Namespace == "" && nodes.visible {
		result.Sum.Allocatable = nodes.total
		if end < time.Now().Add(-sameNodes).Unix() {
			result.Sum.Allocatable = s.pastAllocatable(ctx, end, time.Until(deadline))
		}
	}
	return result, err
}

// A name identifies a workload.
type name struct {
	namespace string
	state.Owner
}

// A merger merges the records of all nodes.
type merger struct {
	// only, unless it is zero, is the workload to report. Of the others, only the names are kept, so
	// that their pods are not assigned to it.
	only      state.Owner
	groups    map[name]*group
	unseen    map[workload.Key]*workload.Record
	seenLater bool
	// limited has the revisions of the pods with a CPU limit.
	limited map[problems.Name][]revisionOf
}

func (m *merger) wants(w state.Owner) bool {
	return m.only == (state.Owner{}) || workload.Is(m.only, w)
}

// add merges a record, and returns the memory that this took, in bytes.
func (m *merger) add(node string, r *workload.Record) (grown int) {
	if r.Spec == nil {
		m.seenLater = m.seenLater || r.SeenLater
		return mergeInto(m.unseen, r.Key, r)
	}
	n := name{r.Namespace, r.Workload}
	g := m.groups[n]
	if g == nil {
		g, grown = &group{name: n, revisions: map[string]*workload.Record{}, throttled: map[containerKey]float64{}}, revisionBytes
		m.groups[n] = g
	}
	if !m.wants(r.Workload) {
		return grown
	}
	if r.Pods > 0 && node != "" {
		g.running, grown = append(g.running, running{node, r.Pods}), grown+podBytes+g.schedule(r)
	}
	grown += m.noteLimited(g, r)
	return grown + mergeInto(g.revisions, r.Revision, r)
}

// mergeInto merges a record with that of a key, and returns the memory that this took, in bytes.
func mergeInto[K comparable](all map[K]*workload.Record, key K, r *workload.Record) int {
	into := all[key]
	if into == nil {
		all[key] = r
		return size(r)
	}
	before := size(into)
	into.Merge(r)
	return max(0, size(into)-before)
}

func size(r *workload.Record) int {
	n := revisionBytes
	for _, c := range r.Containers {
		n += containerBytes + c.Use.Size()
	}
	return n
}

// guess assigns the pods that are in no log to workloads by their names. A name that fits two workloads
// is assigned to neither.
func (m *merger) guess() (guessed, unassigned int) {
	type stem struct{ namespace, text string }
	byStem := map[stem][]*group{}
	for n, g := range m.groups {
		s := stem{n.namespace, workload.Stem(n.Name)}
		byStem[s] = append(byStem[s], g)
	}
	for key, r := range m.unseen {
		var matches []*group
		for _, text := range key.Unseen.Stems() {
			for _, g := range byStem[stem{key.Namespace, text}] {
				if key.Unseen.Matches(g.Owner) {
					matches = append(matches, g)
				}
			}
		}
		switch {
		case len(matches) != 1:
			unassigned += r.Guessed
		case m.wants(matches[0].Owner):
			guessed += r.Guessed
			mergeInto(matches[0].revisions, "", r)
		}
	}
	return guessed, unassigned
}

func (m *merger) result(q *model.Query, covered coverage.Coverage, lowerLimits bool, nodes *nodeSizes) (*apiv1.WorkloadResult, error) {
	result := &apiv1.WorkloadResult{Workloads: []apiv1.Workload{}, Rule: Rule, Coverage: covered}
	result.Guessed, result.Unassigned = m.guess()
	missing := make(map[string]bool, len(covered.Missing))
	for _, node := range covered.Missing {
		missing[node.Node] = true
	}
	containers, totals := 0, map[string]apiv1.Requested{}
	for _, g := range m.groups {
		if !m.wants(g.Owner) {
			continue
		}
		w, total := g.result(q, missing, lowerLimits, nodes)
		totals[w.Namespace] = addRequested(totals[w.Namespace], total)
		containers += len(w.Containers)
		if containers > maxContainers {
			return nil, query.Errorf(query.Invalid, "the workloads have more than %d containers: query one namespace at a time, /api/v1/workload/NAMESPACE, or a shorter period", maxContainers)
		}
		if m.only != (state.Owner{}) {
			w.Revisions, w.NotListed = g.history(q)
			compareRevisions(&w)
			addPatch(&w)
		}
		result.Workloads = append(result.Workloads, w)
	}
	slices.SortFunc(result.Workloads, apiv1.Workload.Compare)
	for _, name := range slices.Sorted(maps.Keys(totals)) {
		result.Namespaces = append(result.Namespaces, apiv1.NamespaceSum{Name: name, Requested: totals[name]})
		result.Sum.Requested = addRequested(result.Sum.Requested, totals[name])
	}
	return result, nil
}

func addRequested(a, b apiv1.Requested) apiv1.Requested {
	return apiv1.Requested{Requests: sum(a.Requests, b.Requests), Unused: sum(a.Unused, b.Unused)}
}
