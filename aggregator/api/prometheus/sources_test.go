package prometheus

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Series runs the operations on the series in f.collected. A node without an entry has no source.
func (f *fakeFleet) Series(ctx context.Context, mergers []*eval.Merger, _ time.Duration) ([]eval.Outcome, error) {
	f.seriesCalls.Add(1)
	var sent eval.Request
	outcomes := make([]eval.Outcome, len(mergers))
	for i, m := range mergers {
		op := m.Operation()
		op.Scope = eval.Scope{AllNamespaces: true, Nodes: true}
		for _, family := range eval.Families(op.Matchers) {
			if !slices.Contains(op.Sources, family.Source) {
				op.Sources = append(op.Sources, family.Source)
			}
		}
		if op.Kind == eval.Select {
			f.selected.Add(1)
		}
		sent.Operations = append(sent.Operations, op)
		outcomes[i] = eval.Outcome{Coverage: f.covered(), Disabled: map[string]map[labelled.Source]period.Set{}}
	}
	body, err := json.Marshal(sent)
	if err != nil {
		return nil, err
	}
	received, err := eval.ParseRequest(body)
	if err != nil {
		return nil, err
	}
	for _, r := range f.replies {
		first, err := query.Parse(r.Chunks[0], false)
		if err != nil {
			return nil, err
		}
		sampled := period.Set{{From: first.Block, To: time.Now().Unix() + 1}}
		node := eval.Node{Resolution: resolution, Sampled: sampled}
		if stored := f.collected[r.Node]; stored != nil {
			node.Reader = stored
		}
		report, err := node.Run(ctx, received, func(i int, record []byte) error { return mergers[i].Add(record) })
		if err != nil {
			return nil, err
		}
		for i := range outcomes {
			op, o := &sent.Operations[i], &outcomes[i]
			if !op.Matchers.Match("node", r.Node) || !op.Matchers.Match("instance", r.Node) {
				continue
			}
			o.Coverage.Uncollected = append(o.Coverage.Uncollected, report.Uncollected(op, r.Node, sampled, "")...)
			if disabled := report.Disabled(op); disabled != nil {
				o.Disabled[r.Node] = disabled
			}
			if slices.Contains(report.Skipped, i) {
				o.Skipped = append(o.Skipped, r.Node)
			}
		}
	}
	return outcomes, nil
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
