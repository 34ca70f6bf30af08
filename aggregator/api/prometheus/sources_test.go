package prometheus

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// Series runs the operations on the summary, and on the series in f.collected. A node without an entry
// there has no source.
func (f *fakeFleet) Series(ctx context.Context, mergers []*eval.Merger, _ time.Duration) ([]eval.Outcome, error) {
	return f.runSeries(ctx, mergers, eval.Scope{AllNamespaces: true, Nodes: true}, nil)
}

// runSeries implements Series within a scope. logs is needed only for joins.
func (f *fakeFleet) runSeries(ctx context.Context, mergers []*eval.Merger, scope eval.Scope, logs logs) (outcomes []eval.Outcome, _ error) {
	if !mergers[0].Operation().Summary {
		f.seriesCalls.Add(1)
	}
	for _, m := range mergers {
		op := m.Operation()
		op.Scope, op.Sources = scope, op.Subjects().Sources
		if err := op.Validate(); err != nil {
			return nil, err
		}
		if op.Kind == eval.Select {
			f.selected.Add(1)
		}
		f.steps.Add(int64(op.Steps()))
		outcome := eval.Outcome{Coverage: f.covered(), Disabled: map[string]map[labelled.Source]period.Set{}}
		for i := range f.replies {
			if err := f.runOn(ctx, &f.replies[i], op, logs, m, &outcome); err != nil {
				return nil, err
			}
		}
		outcomes = append(outcomes, outcome)
	}
	return outcomes, nil
}

// runOn runs an operation on one node, if it selects that.
func (f *fakeFleet) runOn(ctx context.Context, r *query.Reply, op eval.Operation, logs logs, m *eval.Merger, outcome *eval.Outcome) error {
	if !op.NodeMatchers(op.Subjects().OfKubelet).Match(model.NodeLabel, r.Node) {
		return nil
	}
	var first chunk.Chunk
	if len(r.Chunks) > 0 {
		first, _ = chunk.Parse(r.Chunks[0]) // The engine reports invalid chunks.
	}
	node := eval.Node{
		Name: r.Node, Resolution: resolution, Sampled: period.Set{{From: first.Block, To: time.Now().Unix() + 1}},
		Summary: labelledtest.Summary(r.Node, func(q model.Query) [][]byte { return f.chunksOf(r, q) }),
	}
	if stored := f.collected[r.Node]; stored != nil {
		node.Sources = stored
	}
	sent, filter := op.Split(agents.MaxWhere)
	if op.Join != nil {
		node.Log = logs.selected(r.Node, new(sent.LogFilter()))
	}
	records, report, err := labelledtest.Evaluate(ctx, &node, &eval.Request{Operations: []eval.Operation{sent}})
	if err != nil {
		return err
	}
	outcome.Coverage.Uncollected = append(outcome.Coverage.Uncollected, report.Uncollected(&op, r.Node, node.Sampled, "")...)
	if disabled := report.Disabled(&op); disabled != nil {
		outcome.Disabled[r.Node] = disabled
	}
	if len(report.Skipped) > 0 {
		outcome.Skipped = append(outcome.Skipped, r.Node)
	}
	return m.Add(filter.Apply(records[0])...)
}

// collect adds a series of a node with a point in each interval of its source within enabled. pairs
// alternates label names and values.
func (f *fakeFleet) collect(node, metric string, enabled period.Set, value func(t int64) float64, pairs ...string) {
	source, interval := labelled.FamilyOf(metric).Source, resolution
	b := labels.NewBuilder(labels.FromStrings(pairs...)).Set("__name__", metric).Set("node", node).Set("instance", node)
	switch source {
	case labelled.Proc, labelled.Host:
		b.Set("job", "node-exporter").Set("kubernetes_node", node)
	case labelled.Cadvisor:
		b.Set("job", "kubelet").Set("metrics_path", "/metrics/cadvisor")
		interval = time.Minute
	case labelled.Kubelet:
		b.Set("job", "kubelet").Set("metrics_path", "/metrics")
		interval = time.Minute
	}
	s := labelled.Series{Labels: b.Labels(), Source: source, Interval: interval}
	for _, p := range enabled {
		for t := p.From; t < min(p.To, time.Now().Unix()); t += int64(interval / time.Second) {
			s.Points = append(s.Points, aggregate.Point{T: t * 1000, V: value(t)})
		}
	}
	if f.collected == nil {
		f.collected = map[string]*eval.Memory{}
	}
	if f.collected[node] == nil {
		f.collected[node] = &eval.Memory{}
	}
	f.collected[node].AddSeries(s)
	f.collected[node].AddCollection(labelled.Collection{Source: source, Interval: interval, Enabled: enabled, Stored: enabled})
}

// collectAll gives node-1 of a full fleet a growing series of every collected metric, for the last hour.
func (f *fakeFleet) collectAll() {
	start := time.Now().Unix()/60*60 - 3600
	values := map[string]string{"namespace": "shop", "pod": "pod-1", "container": "app", "image": "unknown", "id": "", "cpu": "0", "mode": "idle", "device": "vda"}
	for _, family := range labelled.Families() {
		var pairs []string
		for _, name := range family.Labels {
			if v, ok := values[name]; ok {
				pairs = append(pairs, name, v)
			} else {
				pairs = append(pairs, name, "some")
			}
		}
		for _, metric := range family.Metrics() {
			add := func(more ...string) {
				f.collect("node-1", metric, period.Set{{From: start, To: start + 7200}}, func(t int64) float64 { return float64(t-start) / 2 }, slices.Concat(pairs, more)...)
			}
			if strings.HasSuffix(metric, "_bucket") {
				add("le", "1.0")
				add("le", "+Inf")
			} else {
				add()
			}
		}
	}
}
