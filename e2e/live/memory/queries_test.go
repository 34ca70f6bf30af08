package memory

import (
	"context"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxValues is the limit of a merger. No result reaches it.
const maxValues = math.MaxInt32

// hourlyMemory returns the query for the pods' mean memory in each hour.
func (h *history) hourlyMemory() model.Query {
	return model.Query{Pods: true, From: h.From, To: h.last(), Metrics: model.MetricsOf(model.WorkingSet), Step: hour, Agg: model.Mean}
}

const cpuTotal, workingSet = "container_cpu_usage_seconds_total", "container_memory_working_set_bytes"

// hourlySum returns a sum of containers by one label, whose windows are the hours.
func (h *history) hourlySum(f aggregate.Function, metric, by string) eval.Operation {
	return eval.Operation{
		Kind: eval.Aggregate, Summary: true, Scope: eval.Scope{AllNamespaces: true},
		Matchers: model.Matchers{model.Equal(model.NameLabel, metric), model.Present(model.ContainerLabel)},
		Function: f, Window: time.Hour, Operator: aggregate.Sum, Grouping: []string{by},
		Start: (h.From + hour - slot) * 1000, End: h.last() * 1000, Step: time.Hour,
	}
}

func (h *history) podFilter() state.Filter {
	return state.Filter{Period: h.Period, Kinds: []state.Kind{state.KindPod}}
}

// chunks returns the memory of each pod in each hour.
func (a *agent) chunks(ctx context.Context) (values, error) {
	q := query.Request{Query: a.history.hourlyMemory()}
	q.NoOwn = true
	reply, err := a.client.Select(ctx, a.history.node, q.Query, nil)
	if err != nil {
		return nil, err
	}
	result := query.Collect(&q, []query.Reply{reply}, coverage.Coverage{})
	defer result.Close()
	got := values{}
	for s := range query.NewReader(q, result, q.Metrics.List()).Series() {
		got.add(s.Pod, stepsOf(s.Series)...)
	}
	return got, nil
}

// sums returns the memory of each namespace in each hour.
func (a *agent) sums(ctx context.Context) (values, error) {
	q := a.history.hourlyMemory()
	q.Sum = true
	totals := sum.NewTotals(q)
	_, err := a.client.Sum(ctx, a.history.node, q, nil, func(record []byte) error {
		_, err := totals.Add(record)
		return err
	})
	got := values{}
	for _, total := range totals.Sorted() {
		var bins columnar.Bins
		bins.Reset("", q.Step, q.Agg, q.Metrics.List())
		total.Downsample(&bins)
		var means columnar.Series
		bins.Points(&means)
		got.add(total.Namespace, stepsOf(&means)...)
	}
	return got, err
}

// stepsOf returns the values of a series that has one metric.
func stepsOf(s *columnar.Series) (steps []float64) {
	for _, p := range s.Points() {
		steps = append(steps, float64(s.Values(&p)[0]))
	}
	return steps
}

// rates returns the CPU usage of each namespace in each hour.
func (a *agent) rates(ctx context.Context) (values, error) {
	return a.aggregate(ctx, a.history.hourlySum("rate", cpuTotal, "namespace"))
}

// averages returns the mean memory of each pod, from one window that spans the history.
func (a *agent) averages(ctx context.Context) (values, error) {
	q := a.history.hourlySum("avg_over_time", workingSet, "pod")
	q.Window = time.Duration(a.history.hours()) * time.Hour
	q.Start = q.End
	q.Step = 0
	return a.aggregate(ctx, q)
}

// aggregate returns the result of an aggregation by one label. A group without labels has the node's name.
func (a *agent) aggregate(ctx context.Context, o eval.Operation) (values, error) {
	merger := eval.NewMerger(o, maxValues)
	_, err := a.client.Series(ctx, a.history.node, &eval.Request{Operations: []eval.Operation{o}}, noTail, nil, func(_ int, records [][]byte) error {
		return merger.Add(records...)
	})
	got := values{}
	for _, g := range merger.Groups() {
		name := a.history.node
		g.Labels.Range(func(l labels.Label) { name = l.Value })
		got.add(name, g.Values...)
	}
	return got, err
}

func noTail(bool) state.Update { return state.Update{} }

// join returns the memory of each workload in each hour.
func (a *agent) join(ctx context.Context) (values, error) {
	o := a.history.hourlySum("avg_over_time", workingSet, "workload")
	o.Join = &eval.Join{Labels: o.Grouping}
	o.Join.Owners.Families = []string{eval.OwnersFamily}
	return a.aggregate(ctx, o)
}

// top returns the mean memory of each workload, from a ranking with curves.
func (a *agent) top(ctx context.Context) (values, error) {
	h := a.history
	q := top.Request{Period: h.Period, End: h.last(), Resolution: slot, Of: top.Workloads, Sort: top.Memory, By: top.Mean, Step: hour}
	run := func(o *top.Operation, _ []string, add func(string, []byte) error) error {
		return a.states(ctx, states.Query{Filter: h.podFilter(), Top: o}, func(record []byte) error { return add(h.node, record) })
	}
	ranking, err := top.Rank(q, run, func(int64) error { return nil })
	if err != nil {
		return nil, err
	}
	got := values{}
	for item := range ranking.All() {
		if item.Memory != nil {
			got.add(item.Name, item.Memory.Mean)
		}
	}
	return got, nil
}

// workloads returns the mean memory of each workload, from the sums of its samples.
func (a *agent) workloads(ctx context.Context) (values, error) {
	h := a.history
	slots := float64(h.hours() * slotsPerHour)
	got := values{}
	err := a.states(ctx, states.Query{Filter: h.podFilter(), Workloads: &workload.Usage{Period: h.Period}}, func(b []byte) error {
		record, err := workload.ReadRecord(b)
		if err != nil {
			return err
		}
		for _, c := range record.Containers {
			got.add(record.Workload.Name, c.MemorySum/slots)
		}
		return nil
	})
	return got, err
}

func (a *agent) states(ctx context.Context, q states.Query, each func([]byte) error) error {
	_, err := a.client.States(ctx, a.history.node, &q, noTail, nil, each)
	return err
}

// series returns sum(rate(node_cpu_seconds_total[1h])) in each hour.
func (a *agent) series(ctx context.Context) (values, error) {
	return a.seriesUntil(ctx, a.history.To)
}

// seriesUntil is like [agent.series] for the hours before end, in Unix seconds.
func (a *agent) seriesUntil(ctx context.Context, end int64) (values, error) {
	o := eval.Operation{
		Kind: eval.Aggregate, Function: "rate", Window: time.Hour, Operator: aggregate.Sum,
		Matchers: model.Matchers{labels.MustNewMatcher(labels.MatchEqual, "__name__", "node_cpu_seconds_total")},
		Start:    (a.history.From + hour - slot) * 1000, End: (end - slot) * 1000, Step: time.Hour,
		Scope: eval.Scope{Nodes: true}, Sources: []labelled.Source{labelled.Proc},
	}
	return a.aggregate(ctx, o)
}
