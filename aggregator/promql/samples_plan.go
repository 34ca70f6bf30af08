package promql

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/join"
)

// A part is a plan's request for one kind of series.
type part struct {
	name    string // of the series
	request aggregate.Request
	// by lists the labels of the groups. constant holds those that are the same for all series of
	// the kind.
	by       []string
	constant map[string]string
	// join is set if the samples are joined with their pods' workloads.
	join *join.Workloads
	aggregation
}

// byNode reports whether the groups of different nodes stay apart.
func (p *part) byNode() bool { return slices.ContainsFunc(p.by, isNode) }

// planSamples returns the plan of an aggregation over the samples of the kubelet's summary, or nil if
// the engine has to compute it.
func planSamples(a *parser.AggregateExpr, o operand, found []selection, at steps) *plan {
	if at.every > 0 && (at.end-at.start)/at.every >= aggregate.MaxSteps {
		return nil
	}
	result, operator, offset := &plan{steps: at}, aggregate.Operator(a.Op.String()), o.selector.OriginalOffset.Milliseconds()
	for i := range found {
		s := &found[i]
		if s.family != found[0].family || s.family.name == upName || s.family.derived != nil {
			return nil // Series of several metrics would collide without their names.
		}
		for _, kind := range slices.Sorted(maps.Keys(s.family.kinds)) { // topk breaks ties by order
			constant := s.family.kinds[kind]
			if s.of&kind == 0 {
				continue
			}
			by := slices.Compact(slices.Sorted(slices.Values(a.Grouping)))
			by = slices.DeleteFunc(by, func(label string) bool { return isNode(label) && !slices.Contains(nodeLabelsOf(constant), label) })
			if a.Without {
				by = labelsWithout(kind, constant, a.Grouping)
			}
			result.parts = append(result.parts, part{name: s.family.name, by: by, constant: constant, request: aggregate.Request{
				Of: kind, Namespace: s.Namespace, Pod: s.Pod, Container: s.Container, Where: s.Where, Metric: s.family.metric,
				Function: o.function, Window: o.window, Horizon: o.horizon, Lookback: o.lookback, Compare: o.compare,
				Operator: operator, By: groupingOf(by, kind),
				Start: at.start - offset, End: at.end - offset, Step: time.Duration(at.every) * time.Millisecond,
			}})
		}
	}
	if len(result.parts) > 1 && operator == aggregate.Avg {
		return nil // Averages of several parts cannot be merged without their counts.
	}
	return result
}

// labelsWithout returns the label names of a kind of series, except the metric name and those in
// without.
func labelsWithout(kind model.Kinds, constant map[string]string, without []string) []string {
	all := slices.Clone(nodeLabelsOf(constant))
	switch kind {
	case model.Pods:
		all = append(all, "namespace", "pod")
	case model.Containers:
		all = append(all, "namespace", "pod", "container")
	case model.Volumes:
		all = append(all, "namespace", claimLabel)
	}
	for name := range constant {
		all = append(all, name)
	}
	return slices.DeleteFunc(all, func(label string) bool { return slices.Contains(without, label) })
}

// groupingOf returns the labels in by that nodes group by.
func groupingOf(by []string, kind model.Kinds) aggregate.Labels {
	return aggregate.Labels{
		Namespace: kind != model.Nodes && slices.Contains(by, "namespace"),
		Pod:       kind != model.Nodes && slices.Contains(by, podLabel(kind)),
		Container: kind == model.Containers && slices.Contains(by, "container"),
	}
}

// podLabel returns the label that nodes treat as the pod name.
func podLabel(kind model.Kinds) string {
	if kind == model.Volumes {
		return claimLabel
	}
	return "pod"
}

// fetchParts adds the groups of the parts to the set. Several parts may have groups with the same labels.
func (p *plan) fetchParts(q *querier, set *seriesSet) error {
	add := func(l labels.Labels, values []float64) error {
		return set.add(stepped(l, values, p.steps.start, p.steps.every))
	}
	if len(p.parts) == 1 {
		return p.parts[0].read(q, set, add)
	}
	found := map[string][]float64{}
	for i := range p.parts {
		part := &p.parts[i]
		err := part.read(q, set, func(l labels.Labels, values []float64) error {
			key := l.String()
			if had := found[key]; had != nil {
				part.request.Operator.Join(had, values)
				return nil
			}
			if err := set.take(int64(entryBytes + len(key) + len(values)*valueBytes)); err != nil {
				return err
			}
			found[key] = slices.Clone(values)
			return add(l, found[key])
		})
		if err != nil {
			return err
		}
		part.memory.release()
		part.aggregation = aggregation{}
	}
	return nil
}

// read calls each with every group's labels and its values at all steps.
func (p *part) read(q *querier, set *seriesSet, each func(labels.Labels, []float64) error) error {
	var b labels.ScratchBuilder
	keys := slices.AppendSeq(make([]aggregate.Key, 0, len(p.groups)), maps.Keys(p.groups))
	slices.SortFunc(keys, aggregate.Key.Compare)
	for _, key := range keys {
		b.Reset()
		for _, name := range p.by {
			v := p.constant[name]
			switch {
			case isNode(name):
				v = key.Node
			case name == "namespace":
				v = key.Namespace
			case name == podLabel(p.request.Of):
				v = key.Pod
			case name == "container":
				v = key.Container
			case name == "workload":
				v = key.Workload
			case name == "workload_type":
				v = key.WorkloadType
			}
			if v != "" {
				b.Add(name, v)
			}
		}
		b.Sort()
		if err := each(b.Labels(), p.groups[key]); err != nil {
			return err
		}
	}
	return q.reportMissing(&p.coverage, set)
}
