package prometheus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"testing"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

func evaluatorOf(f promql.Fleet, maxSamples int) *promql.Evaluator {
	cfg := promql.Config{Resolution: resolution, Timeout: time.Minute, MaxSamples: maxSamples, Memory: budget.NewMemory(1<<30, 1<<30)}
	return promql.New(cfg, f, slog.New(slog.DiscardHandler))
}

// loadedFleet returns three nodes whose load varies, and is sometimes NaN.
func loadedFleet(t *testing.T) *fakeFleet {
	t.Helper()
	f, now := newFleet(t, 3), time.Now().Unix()
	for i, r := range f.replies {
		f.collect(r.Node, "node_load1", period.Set{{From: now - 7200, To: now + 60}}, func(t int64) float64 {
			if t/15%17 == int64(i) {
				return math.NaN()
			}
			return float64(t / 45 * int64(i+1) % 7)
		})
	}
	return f
}

// checkAsEngine compares a query with an unmodified engine that reads all samples, over a range and
// at single times. It reports whether the query itself read samples of the summary or of a source.
func checkAsEngine(t *testing.T, f *fakeFleet, e *promql.Evaluator, text string) (pulled bool) {
	t.Helper()
	const step = 131 * time.Second
	end := time.Now().Add(-30 * time.Second)
	start := end.Add(-6 * step)
	f.pulled.Store(0)
	f.selected.Store(0)
	ranged, err := e.Range(t.Context(), text, start, end, step, promql.Options{})
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	matrix, _ := ranged.Value.(prom.Matrix)
	instants := map[string]float64{}
	for at := start; !at.After(end); at = at.Add(step) {
		one, err := e.Instant(t.Context(), text, at, promql.Options{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		vector, _ := one.Value.(prom.Vector)
		for _, s := range vector {
			instants[fmt.Sprint(s.Metric, s.T)] = s.F
		}
	}
	pulled = f.pulled.Load()+f.selected.Load() > 0
	var want map[string]float64
	err = e.Do(t.Context(), promql.Options{}, func(ctx context.Context, s *promql.Session) error {
		q, err := prom.NewEngine(prom.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute, LookbackDelta: time.Minute}).NewRangeQuery(ctx, s, nil, text, start, end, step)
		if err != nil {
			return err
		}
		matrix, err := q.Exec(ctx).Matrix()
		want = pointsOf(matrix)
		return err
	})
	for kind, got := range map[string]map[string]float64{"range": pointsOf(matrix), "instant": instants} {
		if err != nil || len(want) == 0 || !maps.EqualFunc(got, want, func(x, y float64) bool {
			return math.IsNaN(x) && math.IsNaN(y) || math.Abs(x-y) <= 1e-9*max(1, math.Abs(y))
		}) {
			t.Errorf("%s, %s: error %v, %d points, want %d:\n%.400s\nwant\n%.400s", text, kind, err, len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
		}
	}
	return pulled
}

const (
	workingSet = `container_memory_working_set_bytes{container!=""}`
	cpuRate    = `rate(container_cpu_usage_seconds_total{container!=""}[2m])`
)

func TestComparisonsAsTheEngine(t *testing.T) {
	still(t, func(t *testing.T) {
		f := loadedFleet(t)
		e := evaluatorOf(f, 0)
		for _, text := range []string{
			workingSet + " > 8e8", "2e8 >= " + workingSet, "container_memory_working_set_bytes offset 3m != 5", cpuRate + " > bool 0.7",
			"predict_linear(" + workingSet + "[10m], 4 * 3600) < 0", "predict_linear(" + workingSet + "[10m] offset 5m, -60)",
			"deriv(" + workingSet + "[5m])", "changes(" + workingSet + "[5m]) == 20", "resets(" + workingSet + "[5m]) > 9",
			"count by (namespace) (" + cpuRate + " > 0.7)", "avg(5e8 < bool " + workingSet + ")", "topk(2, " + workingSet + " < 5e8)",
			"max by (namespace) (" + workingSet + ") > 9e8", "max by (pod) (" + workingSet + ") < 5e8", "1e8 > min by (container) (" + workingSet + ")",
			"max by (pod) (resets(" + workingSet + "[5m])) == 9",
			"sum by (namespace) (" + workingSet + ") > 7e9", "avg by (node, pod) (" + cpuRate + ") > 0.7",
			"sum by (node) (container_memory_working_set_bytes) > 8e9",
			"node_load1 > 3", "node_load1 != 3", "sum(node_load1 <= bool 3)", "max(node_load1) == 5", "sum(node_load1) > 8",
			"sum by (instance) (node_load1) != 2", "avg without (job) (node_load1) < 2", "predict_linear(node_load1[2m] offset 1m, 600) != 0",
			"(node_load1 > 3) * on (node) group_right () max by (node, pod) (" + workingSet + ")",
			workingSet + " > 9e8 and on (namespace, pod) " + cpuRate + " > 0.6",
			workingSet + " > 9e8 unless " + cpuRate + " > 0.6", cpuRate + " > 0.8 and on (pod) max by (pod) (" + workingSet + ")",
			"(" + workingSet + " > 9e8) / on (namespace) group_left () sum by (namespace) (" + workingSet + ")",
			"(max by (pod) (" + workingSet + ") > 9.5e8) * on (pod) topk(5, max by (pod) (" + cpuRate + "))",
		} {
			if checkAsEngine(t, f, e, text) {
				t.Errorf("%s: samples were pulled", text)
			}
		}
	})
}

func TestComparisonsOfStates(t *testing.T) {
	still(t, func(t *testing.T) {
		e := evaluatorOf(rolledOut(t), 0)
		for _, text := range []string{
			"kube_pod_status_phase == 1", "max by (pod, phase) (kube_pod_status_phase) > 0", "sum by (phase) (kube_pod_status_phase < bool 1)",
			"kube_pod_info < time() - 90", "predict_linear(kube_pod_info[5m], 60) > 0", "deriv(kube_pod_info[5m]) == 0",
			`(kube_pod_status_phase{phase="Running"} > 0) * on (namespace, pod) group_left (node) max by (namespace, pod, node) (kube_pod_info)`,
		} {
			checkAsEngine(t, &fakeFleet{}, e, text)
		}
	})
}

// The limit of 10 values is below the number of containers and of pods.
func TestOnlyOffendersLeaveTheNodes(t *testing.T) {
	still(t, func(t *testing.T) {
		e := evaluatorOf(newFleet(t, 3), 10)
		for text, fits := range map[string]bool{
			workingSet + " > 9.5e8":                                                        true,
			"max by (pod) (" + workingSet + ") > 9.5e8":                                    true,
			"sum by (node, pod) (" + workingSet + ") > 1.8e9":                              true,
			workingSet + " > 2e9 and " + cpuRate:                                           true,
			`topk(1, max by (node, pod) (` + workingSet + `)) > 0 and on (pod) ` + cpuRate: true,
			"sum by (pod) (" + workingSet + ") > 1.8e9":                                    false,
		} {
			if _, err := e.Instant(t.Context(), text, time.Now().Add(-30*time.Second), promql.Options{}); (err == nil) != fits {
				t.Errorf("%s: %v", text, err)
			}
		}
	})
}

// noPodSamples is a fleet that refuses to send the samples of pods and volumes.
type noPodSamples struct{ promql.Fleet }

func (f noPodSamples) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	if q.Pods {
		return nil, errors.New("the query reads the samples of pods")
	}
	return f.Fleet.Select(ctx, q)
}

func TestBuiltinAlertsReadNoSamplesOfPods(t *testing.T) {
	still(t, func(t *testing.T) {
		e := evaluatorOf(noPodSamples{rolledOut(t)}, 0)
		var queries []promql.Query
		for _, g := range rule.Builtin() {
			for _, r := range g.Rules {
				queries = append(queries, promql.Query{Text: r.Expr, Time: time.Now().Add(-2 * resolution)})
			}
		}
		began := time.Now()
		for i, result := range e.Batch(t.Context(), queries) {
			if result.Err != nil {
				t.Errorf("%s: %v", queries[i].Text, result.Err)
			}
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("a query held up the batch for %v", waited)
		}
	})
}
