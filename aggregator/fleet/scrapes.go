package fleet

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxOutageBytes limits the labels of the targets in an [eval.Outage], so that its request stays below [eval.MaxBody].
const maxOutageBytes = 128 << 10

// TargetHistory has the history of the targets that should be scraped. *history.History implements it.
type TargetHistory interface {
	Recent(node string) (all []history.Target, known period.Period)
	Remote() []history.Target
	Read(period.Period) history.Records
}

// scrapes holds what one call of [Scoped.Series] knows about targets, apart from the responses of nodes.
type scrapes struct {
	fleet *Fleet
	history.Records
	// operations are those with [eval.Operation.Checked].
	operations []*eval.Operation
	// served caches [Jobs.MayServe], which may match thousands of names.
	served map[servedKey]bool
}

type servedKey struct {
	operation                *eval.Operation
	namespace, job, workload string
}

// readScrapes returns the records for some operations, or nil if none is checked.
func (f *Fleet) readScrapes(all []*seriesOperation) *scrapes {
	s := &scrapes{fleet: f, served: map[servedKey]bool{}}
	var periods []period.Period
	for i := range all {
		if o := &all[i].whole; o.Checked {
			s.operations = append(s.operations, o)
			periods = append(periods, o.Period())
		}
	}
	if len(s.operations) == 0 {
		return nil
	}
	// A series that has ended with its node would otherwise count as missing for its lifetime.
	p := period.Of(periods...).Bounds()
	p.From -= int64(2 * labelled.ScrapedLifetime / time.Second)
	s.Records = f.Targets.Read(p)
	return s
}

// nodesOn returns the sorted nodes of a route that have records of targets. They need not have an agent.
func (s *scrapes) nodesOn(route *routing.Route) (nodes []string) {
	if !route.Limited {
		return slices.Sorted(maps.Keys(s.Targets))
	}
	for _, node := range slices.Compact(append([]string{history.AnyNode}, route.Nodes...)) {
		if len(s.Targets[node]) > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// mayHaveSeries reports whether the target of a miss may serve a metric that an operation selects. It is not safe for
// concurrent use.
func (s *scrapes) mayHaveSeries(o *eval.Operation, m *eval.Miss) bool {
	jobs := s.fleet.Jobs
	// A target that is refused may have come up since its job's scrapes failed.
	if !m.Unseen || m.Why != "" && jobs.IsEmpty(m.Namespace, m.Job, m.Pod) {
		return true
	}
	key := servedKey{o, m.Namespace, m.Job, targets.WorkloadOf(m.Pod)}
	may, known := s.served[key]
	if !known {
		may = jobs.MayServe(m.Namespace, m.Job, m.Pod, o.Matchers)
		s.served[key] = may
	}
	return may
}

// isUnlikely reports whether a miss is that of a refused target with unknown metrics and no namespace, while an operation
// selects one. A ScrapeConfig that awaits its Secret must not fail the strict queries of every namespace.
func (s *scrapes) isUnlikely(o *eval.Operation, m *eval.Miss) bool {
	isOutside := m.Namespace == "" && !m.OtherLabels && !o.Scope.Has("")
	return isOutside && m.Unseen && m.Why != "" && !s.fleet.Jobs.IsKnown(m.Namespace, m.Job, m.Pod)
}

// concerns reports whether a node has the record of a target whose series an operation may select.
func (s *scrapes) concerns(o *eval.Operation, node string) bool {
	return slices.ContainsFunc(s.Targets[node], func(t history.Target) bool {
		m, selected := o.MissOf(t.Outline)
		m.Why = t.Why
		return selected && s.mayHaveSeries(o, &m)
	})
}

// outage returns the outage of a node. omitted has the selected targets for which it has no room: those
// with the longest labels.
func (s *scrapes) outage(from *nodeQuery) (o eval.Outage, omitted []history.Target) {
	node := from.node
	changes := s.Changes[node]
	o.Changes = changes[max(0, len(changes)-eval.MaxTargetChanges):]
	o.Down = s.Down[node].Union(from.replicas.Deleted()).Within(period.Period{To: eval.Forever})
	o.Unsynced = from.replicas.Unsynced(s.fleet.Resolution)
	if len(o.Down) == 0 {
		return o, nil
	}
	bySize := func(a, b history.Target) int { return cmp.Compare(a.Labels.ByteSize(), b.Labels.ByteSize()) }
	var bytes uint64
	for _, t := range slices.SortedStableFunc(slices.Values(s.Targets[node]), bySize) {
		down := eval.DownTarget{Period: t.Period, Labels: t.Labels, Interval: max(t.Interval, targets.MinInterval)}
		// The outage may apply from before Kubernetes reported it.
		reported := o.Down.Within(period.Period{From: t.From, To: t.To + eval.NoticeTime})
		if len(reported) == 0 || t.Remote || !t.Labels.Has(targets.JobLabel) || !s.selects(down.Up()) {
			continue
		}
		bytes += t.Labels.ByteSize()
		if bytes > maxOutageBytes || len(o.Targets) == targets.MaxTargets {
			omitted = append(omitted, t)
		} else {
			o.Targets = append(o.Targets, down)
		}
	}
	return o, omitted
}

// selects reports whether any operation selects a series.
func (s *scrapes) selects(series labels.Labels) bool {
	return slices.ContainsFunc(s.operations, func(o *eval.Operation) bool {
		return o.Matchers.MatchSeries(series) && o.Scope.Has(series.Get(model.NamespaceLabel))
	})
}
