package export

import (
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

const (
	// maxFamiliesOfObjects limits the product of the families and the objects in one part.
	maxFamiliesOfObjects = 60 * maxPodsPerSet
	// maxNamedPods limits the pods in one selector.
	maxNamedPods = 500
)

// A statesQuery reads some families of one kind from the change logs. It bypasses PromQL, whose limits are for clients.
type statesQuery struct {
	kubemetrics.Selection
	// nodes chooses the logs of pods, where "" is the log of the unscheduled pods. Nil means all logs.
	nodes []string
}

func statesOf(kind state.Kind) string { return "the states of the kind " + string(kind) }

// addStates adds the series of kube-state-metrics, and the series of the rules that follow from one object. It adds scheduled
// pods only for some sets of nodes.
func (p *planner) addStates(sets []nodeSet) {
	names := map[state.Kind][]string{}
	for _, f := range kubemetrics.Families() {
		isSelected := !recording.IsRuleName(f.Name) || p.selects(f.Name)
		if err := p.env.Fleet.Unrecorded(f.Kind); err != nil {
			p.omitted[statesOf(f.Kind)] = err.Error()
		} else if isSelected {
			names[f.Kind] = append(names[f.Kind], f.Name)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		if kind != state.KindPod {
			p.addFamilies(kind, names[kind], nodeSet{at: p.at}, p.env.Count(kind, ""))
			continue
		}
		p.addFamilies(kind, names[kind], nodeSet{[]string{""}, p.at}, p.env.Count(kind, ""))
		for _, set := range sets {
			p.addFamilies(kind, names[kind], set, p.env.Count(kind, set.nodes[0])) // Only a set of one node can be large.
		}
	}
}

// addFamilies adds as many parts as some families need for a number of objects.
func (p *planner) addFamilies(kind state.Kind, names []string, set nodeSet, objects int) {
	perPart := max(maxFamiliesOfObjects/max(objects, 1), 1)
	for families := range slices.Chunk(names, perPart) {
		selection := kubemetrics.Selection{Families: families}
		p.add(query{subject: statesOf(kind), at: set.at, states: &statesQuery{selection, set.nodes}})
	}
}

// readStates returns the series of a query, for some minutes and for the minute before.
func (f *feed) readStates(ctx context.Context, q statesQuery, at minutes) (engine.Matrix, coverage.Coverage, error) {
	read := period.Period{From: at.First - minute, To: at.Last + 1}
	op := &kubemetrics.Select{Selection: q.Selection}
	filter := op.Filter(read)
	if q.nodes != nil {
		filter.Where = filter.Where.And(model.NodeLabel, q.nodes)
	}
	collector := kubemetrics.NewCollector(read, nil)
	add := func(_ string, record []byte) error { return collector.Add(record) }
	covered, err := f.env.Fleet.States(ctx, states.Query{Filter: filter, Select: op}, f.env.Evaluator.BulkTimeout(), add)
	if err != nil {
		return nil, covered, err
	}
	var matrix engine.Matrix
	var b labels.ScratchBuilder
	for _, s := range collector.Series() {
		var points []engine.FPoint
		for t := read.From; t < read.To; t += minute {
			if value, ok := s.At(t); ok {
				points = append(points, engine.FPoint{T: t * 1000, F: value})
			}
		}
		if len(points) == 0 {
			continue
		}
		b.Reset()
		for _, l := range s.Labels {
			b.Add(l[0], l[1])
		}
		matrix = append(matrix, engine.Series{Metric: b.Labels(), Floats: points})
	}
	return matrix, covered, ctx.Err()
}

// continuedOnNodes returns the series in all logs of those unscheduled pods that have a series which ends. Most series of a
// pod go on after it is scheduled, and its agent sends them.
func (f *feed) continuedOnNodes(ctx context.Context, q statesQuery, at minutes, own engine.Matrix) (all engine.Matrix, _ error) {
	if !slices.Contains(q.nodes, "") {
		return nil, nil
	}
	pods := map[string]bool{}
	namespaces := map[string]bool{}
	for _, s := range own {
		if hasEnd(s, at) {
			pods[s.Metric.Get(model.PodLabel)] = true
			namespaces[s.Metric.Get(model.NamespaceLabel)] = true
		}
	}
	inNamespaces := model.OneOf(model.NamespaceLabel, slices.Sorted(maps.Keys(namespaces)))
	q.nodes = nil
	for names := range slices.Chunk(slices.Sorted(maps.Keys(pods)), maxNamedPods) {
		q.Matchers = model.Matchers{inNamespaces, model.OneOf(model.PodLabel, names)}
		found, _, err := f.readStates(ctx, q, at) // The agent of a missing node sends nothing.
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
