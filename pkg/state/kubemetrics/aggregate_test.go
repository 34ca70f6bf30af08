package kubemetrics

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	resolution = 15 * time.Second
	// The random logs span the time from first to last.
	first, last = 10_000, 12_000
)

// randomLogs returns the log of unscheduled pods and those of three nodes. Some pods never change. The
// others wait, restart, end, and are created again on another node. One node's log has a gap.
func randomLogs(r *rand.Rand) []state.Log {
	logs := make([]state.Log, 4)
	for i := range logs {
		logs[i].Watched = period.Set{{From: first, To: last}}
	}
	gap := first + r.Int64N(last-first)
	logs[3].Watched = logs[3].Watched.Subtract(period.Set{{From: gap, To: gap + r.Int64N(200)}})
	for i := range 9 {
		for at := int64(first - 100); at < last; at += r.Int64N(2) * r.Int64N(100) {
			ref, n := podRef(fmt.Sprint("p", i), fmt.Sprint(r.Uint32())), 1+r.IntN(3)
			ref.Namespace = fmt.Sprint("n", i%2)
			if i < 3 {
				logs[n].Histories = append(logs[n].Histories, history(ref, map[int64]*state.Object{at: pod(fmt.Sprint(n), "Running", int32(i))}))
				break
			}
			scheduled := at + 1 + r.Int64N(60)
			logs[0].Histories = append(logs[0].Histories, history(ref, map[int64]*state.Object{at: pod("", "Pending", 0), scheduled: nil}))
			versions := map[int64]*state.Object{}
			for at = scheduled; len(versions) == 0 || r.IntN(6) > 0; at += 1 + r.Int64N(1+r.Int64N(300)) {
				versions[at] = pod(fmt.Sprint(n), []string{"Pending", "Running", "Failed"}[r.IntN(3)], r.Int32N(4))
			}
			versions[at] = nil
			logs[n].Histories = append(logs[n].Histories, history(ref, versions))
		}
	}
	for _, log := range logs {
		slices.SortFunc(log.Histories, func(a, b state.History) int { return a.Compare(b.Ref) })
	}
	return logs
}

// randomAggregate returns a valid operation, and the same in PromQL.
func randomAggregate(r *rand.Rand) (*Aggregate, string) {
	functions := []aggregate.Function{
		"rate", "irate", "increase", "delta", "changes", "resets", "deriv", "predict_linear",
		"last_over_time", "min_over_time", "max_over_time", "avg_over_time", "sum_over_time", "count_over_time", "present_over_time",
	}
	names := []string{
		"kube_pod_container_status_restarts_total", "kube_pod_container_resource_requests", // whole
		"kube_pod_status_phase", "namespace_workload_pod:kube_pod_owner:relabel",
	}
	a := &Aggregate{Resolution: resolution, Start: (first+r.Int64N(1500))*1000 + r.Int64N(2)*r.Int64N(1000)}
	a.End = a.Start
	if r.IntN(4) > 0 {
		a.Step = time.Duration(1000*(1+r.Int64N(60))+r.Int64N(2)*r.Int64N(1000)) * time.Millisecond
		a.End += r.Int64N(30 * a.Step.Milliseconds())
	}
	a.Families = []string{names[r.IntN(len(names))]}
	text := a.Families[0]
	if Lookup(text).Whole && r.IntN(5) > 0 {
		a.Function, a.Window = functions[r.IntN(len(functions))], time.Duration(1+r.Int64N(1+r.Int64N(400)))*time.Second
		text = fmt.Sprintf("%s(%s[%ds])", a.Function, text, a.Window/time.Second)
		if a.Function == "predict_linear" {
			a.Horizon, text = 600, strings.TrimSuffix(text, ")")+", 600)"
		}
	}
	if r.IntN(3) == 0 {
		a.Compare = aggregate.Comparison{Op: []string{"==", "!=", "<", "<=", ">", ">="}[r.IntN(6)], Number: float64(r.IntN(2)), Bool: r.IntN(2) == 0}
		text += " " + a.Compare.String()
	}
	if r.IntN(5) > 0 {
		a.Operator, a.Without = aggregate.Operators[r.IntN(len(aggregate.Operators))], r.IntN(2) == 0
		for _, label := range []string{"namespace", "pod", "uid", "node", "phase", "resource", "absent"} {
			if r.IntN(2) == 0 {
				a.Labels = append(a.Labels, label)
			}
		}
		text = fmt.Sprintf("%s %s (%s) (%s)", a.Operator, map[bool]string{false: "by", true: "without"}[a.Without], strings.Join(a.Labels, ","), text)
	}
	return a, text
}

func TestAggregateEqualsPrometheus(t *testing.T) {
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1e7, Timeout: time.Hour, Parser: parser.NewParser(parser.Options{})})
	r, compared := rand.New(rand.NewPCG(1, 2)), 0
	for range 8 {
		logs := randomLogs(r)
		for range 50 {
			a, text := randomAggregate(r)
			m, filter := NewMerger(a, 1e6, nil), a.Filter()
			for _, log := range logs {
				if err := overWire(t, a).Run(&state.Source{Log: log.Select(&filter)}, m.Add); err != nil {
					t.Fatal(text, err)
				}
			}
			want := evaluate(t, engine, text, a, collect(t, &Select{Selection: a.Selection}, period.Period{To: last}, logs...))
			for labels, got := range m.Groups() {
				key := format(labels)
				if !slices.EqualFunc(got, want[key], func(a, b float64) bool {
					return math.IsNaN(a) && math.IsNaN(b) || math.Abs(a-b) <= 1e-9*(1+math.Abs(b))
				}) {
					t.Fatalf("%s from %d every %v: %s\ngot  %v\nwant %v", text, a.Start, a.Step, key, got, want[key])
				}
				delete(want, key)
				compared++
			}
			if len(want) > 0 {
				t.Fatalf("%s from %d every %v lacks %v", text, a.Start, a.Step, want)
			}
		}
	}
	if compared < 2000 {
		t.Errorf("only %d series were compared", compared)
	}
}

// evaluate returns the result of Prometheus' engine over the points of series, at the steps of a.
func evaluate(t *testing.T, engine *promql.Engine, text string, a *Aggregate, all []Series) map[string][]float64 {
	t.Helper()
	set := &seriesSet{SeriesSet: storage.EmptySeriesSet()}
	for _, s := range all {
		var pairs []string
		for _, l := range s.Labels {
			pairs = append(pairs, l[:]...)
		}
		stored := promql.Series{Metric: labels.FromStrings(pairs...)}
		for _, p := range Points(nil, s.Spans, resolution) {
			stored.Floats = append(stored.Floats, promql.FPoint{T: p.T, F: p.V})
		}
		set.rest = append(set.rest, stored)
	}
	source := storage.QueryableFunc(func(int64, int64) (storage.Querier, error) { return querier{storage.NoopQuerier(), set}, nil })
	step := max(a.Step, time.Millisecond)
	q, err := engine.NewRangeQuery(t.Context(), source, nil, text, time.UnixMilli(a.Start), time.UnixMilli(a.End), step)
	if err != nil {
		t.Fatal(text, err)
	}
	defer q.Close()
	matrix, err := q.Exec(t.Context()).Matrix()
	if err != nil {
		t.Fatal(text, err)
	}
	result := map[string][]float64{}
	for _, s := range matrix {
		values := slices.Repeat([]float64{math.NaN()}, a.Steps())
		for _, p := range s.Floats {
			values[(p.T-a.Start)/step.Milliseconds()] = p.F
		}
		result[format(state.LabelsOf(s.Metric.Map()))] = values
	}
	return result
}

type querier struct {
	storage.Querier
	set storage.SeriesSet
}

func (q querier) Select(context.Context, bool, *storage.SelectHints, ...*labels.Matcher) storage.SeriesSet {
	return q.set
}

type seriesSet struct {
	storage.SeriesSet
	at   promql.Series
	rest []promql.Series
}

func (s *seriesSet) Next() bool {
	if len(s.rest) == 0 {
		return false
	}
	s.at, s.rest = s.rest[0], s.rest[1:]
	return true
}

func (s *seriesSet) At() storage.Series { return promql.NewStorageSeries(s.at) }

func TestAggregateValidate(t *testing.T) {
	for want, change := range map[string]func(*Aggregate){
		"is unknown":         func(a *Aggregate) { a.Families = []string{"x"} },
		"cannot compute":     func(a *Aggregate) { a.Function = "quantile_over_time" },
		"is not one of":      func(a *Aggregate) { a.Operator = "topk" },
		"out of range":       func(a *Aggregate) { a.Start, a.End = math.MinInt64, math.MaxInt64 },
		"below 1ms":          func(a *Aggregate) { a.Step = 1 },
		"11000 steps":        func(a *Aggregate) { a.End, a.Step = 11_000_000, time.Second },
		"resolution is not":  func(a *Aggregate) { a.Resolution = 0 },
		"lookback":           func(a *Aggregate) { a.Function, a.Window = "", time.Second },
		"lie in one log":     func(a *Aggregate) { a.Families = []string{"kube_pod_status_phase"} },
		"exactly one metric": func(a *Aggregate) { a.Families = append(a.Families, "kube_node_info") },
		"window is empty":    func(a *Aggregate) { a.Window = 0 },
		"slots":              func(a *Aggregate) { a.Window = 365 * 24 * time.Hour },
	} {
		a := &Aggregate{Selection: Selection{Families: []string{"kube_pod_info"}}, Function: "changes", Window: time.Hour, Resolution: resolution}
		if err := a.Validate(); err != nil {
			t.Fatal(err)
		}
		change(a)
		if err := a.Run(&state.Source{}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestMergerLimits(t *testing.T) {
	// The four pods of node a have 25, 17, 8 and 8 of the 60 steps.
	a := &Aggregate{Selection: Selection{Families: []string{"kube_pod_info"}, Matchers: matchers(t, "node = a")}, Resolution: resolution, End: 599_000, Step: 10 * time.Second}
	source := &state.Source{Log: shop()[1]}
	const values = 25 + 17 + 8 + 8
	if err := a.Run(source, NewMerger(a, values, nil).Add); err != nil {
		t.Errorf("steps without a value count against the limit: %v", err)
	}
	if err := a.Run(source, NewMerger(a, values-1, nil).Add); !errors.As(err, new(*aggregate.TooMuchError)) {
		t.Errorf("above the limit: %v", err)
	}
	full := errors.New("no memory")
	take := func(int64) error { return full }
	if err := a.Run(source, NewMerger(a, values, take).Add); err != full {
		t.Errorf("a merger without memory: %v", err)
	}
	if err := (&Select{Selection: a.Selection}).Run(source, NewCollector(period.Period{To: 600}, take).Add); err != full {
		t.Errorf("a collector without memory: %v", err)
	}
}

// BenchmarkAggregate reads a day of 5000 nodes with 30 pods each. One pod of each node restarts.
func BenchmarkAggregate(b *testing.B) {
	const day, nodes = 86_400, 5000
	sources := make([]state.Source, nodes)
	for n := range sources {
		log := &sources[n].Log
		log.Watched = period.Set{{From: 1, To: 3 * day}}
		for i := range 30 {
			versions := map[int64]*state.Object{1: pod(fmt.Sprint("node-", n), "Running", 0)}
			if i == 0 {
				versions[int64(day+n)] = pod(fmt.Sprint("node-", n), "Running", 1)
			}
			ref := podRef(fmt.Sprintf("web-6d4cf56db6-%d-%02d", n, i), fmt.Sprintf("%034d%02d", n, i))
			ref.Namespace = fmt.Sprint("team-", 100+n%10*30+i)
			log.Histories = append(log.Histories, history(ref, versions))
		}
	}
	requests, restarts := Selection{Families: []string{"kube_pod_container_resource_requests"}}, Selection{Families: []string{"kube_pod_container_status_restarts_total"}}
	by := []string{namespaceLabel}
	for name, a := range map[string]Aggregate{
		"sum now":           {Selection: requests, Operator: aggregate.Sum, Labels: by},
		"sum of a day":      {Selection: requests, Operator: aggregate.Sum, Labels: by, Step: time.Minute},
		"increase now":      {Selection: restarts, Function: "increase", Window: time.Hour},
		"increase of a day": {Selection: restarts, Function: "increase", Window: time.Hour, Step: time.Hour},
		"increases, summed": {Selection: restarts, Function: "increase", Window: time.Hour, Operator: aggregate.Sum, Labels: by, Step: time.Minute},
	} {
		a.Resolution, a.Start, a.End = resolution, 2*day*1000, 2*day*1000
		if a.Step > 0 {
			a.Start = day * 1000
		}
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				m := NewMerger(&a, math.MaxInt, nil)
				for i := range sources {
					if err := a.Run(&sources[i], m.Add); err != nil {
						b.Fatal(err)
					}
				}
				for range m.Groups() {
				}
			}
		})
	}
}
