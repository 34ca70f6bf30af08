package requests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Series are scraped from epoch on, at this interval. Both are in seconds.
const epoch, interval = 1_700_000_000, 30

// A memory is a [Store] on Prometheus' engine.
type memory struct {
	t      *testing.T
	series []engine.Series
	// lacks and err are those of each query.
	lacks []string
	err   error
	// failsOn, if set, is in the queries that fail.
	failsOn string
	// objects describes the Deployments in shop.
	objects objects
	shares  query.Shares
	queries atomic.Int64
}

func (m *memory) inputs() Inputs {
	return Inputs{Store: m, Objects: m.objects, Trusted: []string{"ingress"}, Shares: m.shares}
}

// objects implements [Objects] for the Deployments in shop, by name.
type objects map[string]serving.Workload

func (o objects) Workload(_ string, owner state.Owner) serving.Workload { return o[owner.Name] }

func (o objects) OwnerOfPod(namespace, pod string) (state.Owner, bool) {
	name, _, _ := strings.Cut(pod, "-")
	_, ok := o[name]
	return state.Owner{Kind: state.KindDeployment, Name: name}, ok && namespace == "shop"
}

// IsActive is false for the pods whose names end with zzzzz, which stand for those that are being deleted.
func (o objects) IsActive(namespace, pod string) bool {
	_, exists := o.OwnerOfPod(namespace, pod)
	return (exists || namespace == "ingress") && !strings.HasSuffix(pod, "zzzzz")
}

func (objects) HasReplica(_, _ string) bool { return false }

// IsReady is also false for the pods whose names end with uuuuu.
func (o objects) IsReady(namespace, pod string) bool {
	return o.IsActive(namespace, pod) && !strings.HasSuffix(pod, "uuuuu")
}

func (objects) CountTargets(_, _, _ string) int { return 1 }

func (o objects) OwnersOfBackend(naming serving.Naming, _, value string) (all []state.Ref) {
	for name, w := range o {
		if pattern := attributedPattern(w.Backends, naming); pattern != "" && model.Matching("", pattern).Matches(value) {
			all = append(all, state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: name})
		}
	}
	return all
}

// RoutedSince stands for pods that are ready at once.
func (o objects) RoutedSince(_ string, owner state.Owner) int64 { return o[owner.Name].OldestPod }

func (objects) LowestThreshold() float64        { return 0 }
func (objects) Unknown() string                 { return "" }
func (objects) Unwatched(serving.Naming) string { return "" }

// behind returns the objects of the Deployment web, which has one backend.
func behind(naming serving.Naming, pattern string) objects {
	return objects{"web": {OldestPod: epoch, Backends: []serving.Backend{{Naming: naming, Pattern: pattern}}}}
}

// add adds a counter between two times since the epoch. increase returns that of the interval before a time.
func (m *memory) add(name string, from, to int64, increase func(at int64) float64) {
	m.t.Helper()
	metric, err := parser.NewParser(parser.Options{}).ParseMetric(name)
	if err != nil {
		m.t.Fatalf("%s: %v", name, err)
	}
	s := engine.Series{Metric: metric}
	var total float64
	for at := from; at <= to; at += interval {
		total += increase(at)
		s.Floats = append(s.Floats, engine.FPoint{T: 1000 * (epoch + at), F: total})
	}
	m.series = append(m.series, s)
}

func steady(perSecond float64) func(int64) float64 {
	return func(int64) float64 { return perSecond * interval }
}

func (m *memory) matching(ms model.Matchers) []engine.Series {
	return slices.DeleteFunc(slices.Clone(m.series), func(s engine.Series) bool { return !ms.MatchSeries(s.Metric) })
}

func (m *memory) Range(ctx context.Context, text string, p Span, parts int) (engine.Matrix, []string, error) {
	m.queries.Add(1)
	if m.failsOn != "" && strings.Contains(text, m.failsOn) {
		return nil, nil, errors.New("too many samples")
	}
	if _, err := expression.Parse(text); err != nil { // It has the limits on the text.
		m.t.Fatalf("%s: %v", text, err)
	}
	querier := &storage.MockQuerier{SelectMockFunction: func(_ bool, _ *storage.SelectHints, ms ...*labels.Matcher) storage.SeriesSet {
		return &seriesSet{all: m.matching(ms)}
	}}
	step := time.Duration(p.seconds()/int64(parts)) * time.Second
	end := time.Unix(p.To, 0)
	e := engine.NewEngine(engine.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute, Parser: parser.NewParser(parser.Options{})})
	q, err := e.NewRangeQuery(ctx, &storage.MockQueryable{MockQuerier: querier}, nil, text, end.Add(-time.Duration(parts-1)*step), end, step)
	if err != nil {
		m.t.Fatalf("%s: %v", text, err)
	}
	matrix, err := q.Exec(ctx).Matrix()
	if err != nil {
		m.t.Fatalf("%s: %v", text, err)
	}
	return matrix, m.lacks, m.err
}

func (m *memory) Metrics(_ context.Context, ms model.Matchers, _ Span) (names, lacks []string, _ error) {
	for _, s := range m.matching(ms) {
		names = append(names, s.Metric.Get(model.NameLabel))
	}
	slices.Sort(names)
	return slices.Compact(names), m.lacks, m.err
}

func (m *memory) MayHave(namespace, metric string) bool {
	ms := model.Matchers{model.Equal(model.NameLabel, metric)}
	if namespace != "" {
		ms = ms.With(model.AnyOf(model.NamespaceLabel, namespace, "ingress"))
	}
	return len(m.matching(ms)) > 0
}

func (m *memory) Silent(ctx context.Context, ms model.Matchers, at int64) (down, unscraped []coverage.Target, _ error) {
	matrix, _, err := m.Range(ctx, ms.Selector("up")+" == 0", Span{From: at - 1, To: at}, 1)
	for _, s := range matrix {
		down = append(down, targetOf(s.Metric))
	}
	return down, nil, err
}

func (m *memory) JobsWith(metric string) map[string][]string {
	jobs := map[string][]string{}
	for _, s := range m.matching(model.Matchers{model.Equal(model.NameLabel, metric)}) {
		t := targetOf(s.Metric)
		jobs[t.Namespace] = append(jobs[t.Namespace], t.Job)
	}
	return jobs
}

func (m *memory) HasServed(t coverage.Target, name *labels.Matcher) bool {
	return len(m.matching(model.Matchers{name, model.Equal(model.NamespaceLabel, t.Namespace), model.Equal("job", t.Job)})) > 0
}

type seriesSet struct {
	all  []engine.Series
	next int
}

func (s *seriesSet) Next() bool {
	s.next++
	return s.next <= len(s.all)
}

func (s *seriesSet) At() storage.Series              { return engine.NewStorageSeries(s.all[s.next-1]) }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }

// listed implements [apiv1.WorkloadSource].
type listed []apiv1.Workload

func (l listed) Select(context.Context, apiv1.WorkloadRequest) (*apiv1.WorkloadResult, error) {
	return &apiv1.WorkloadResult{Workloads: slices.Clone(l)}, nil
}

func (listed) Revisions(context.Context, apiv1.WorkloadRequest) ([]apiv1.Revision, coverage.Coverage, error) {
	return nil, coverage.Coverage{}, nil
}

// result returns that for one workload, or for a list of several, until a time since the epoch.
func (m *memory) result(to int64, all ...apiv1.Workload) *apiv1.WorkloadResult {
	m.t.Helper()
	q := apiv1.WorkloadRequest{Namespace: "shop", From: epoch, To: epoch + to, Timeout: time.Minute}
	if len(all) == 1 {
		q.Workload.Name = all[0].Name
	}
	result, err := (&Source{Workloads: listed(all), Revisions: listed(all), Inputs: m.inputs()}).Select(m.t.Context(), q)
	if err != nil {
		m.t.Fatal(err)
	}
	if _, err := json.Marshal(result.Workloads); err != nil {
		m.t.Fatal(err)
	}
	return result
}

// lines returns the values of a chart at a time since the epoch.
func (m *memory) lines(w apiv1.Workload, figure, by string, at int64) string {
	var lines []string
	for _, c := range w.TrafficCharts {
		matrix, _, _ := m.Range(m.t.Context(), c.Query, Span{From: epoch, To: epoch + at}, 1) // Each query must be valid.
		for _, s := range matrix {
			if c.Figure == figure && c.By == by {
				values := slices.Sorted(maps.Values(s.Metric.Map()))
				lines = append(lines, strings.Join(append(values, fmt.Sprintf("%.3g", s.Floats[0].F)), "="))
			}
		}
	}
	return strings.Join(lines, " ")
}

func deployment(name string) apiv1.Workload {
	return apiv1.Workload{Namespace: "shop", Kind: "Deployment", Name: name}
}

func figuresOf(t *apiv1.Traffic) string {
	if t == nil {
		return "none"
	}
	text := func(v *float64) string {
		if v == nil {
			return "?"
		}
		return fmt.Sprintf("%.3g", *v)
	}
	return fmt.Sprintf("rate %.3g, errors %s, mean %s, p95 %s%s", t.PerSecond, text(t.ErrorRatio), text(t.Mean), t.P95Bound, text(t.P95))
}
