package growth

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// A slowEvaluator fails each instant query.
type slowEvaluator struct{ trend.Evaluator }

func (slowEvaluator) Instant(context.Context, string, time.Time, promql.Options) (*promql.Result, error) {
	return nil, context.DeadlineExceeded
}

func TestLeaksUseTheSearchOfTheRules(t *testing.T) {
	complete := promql.BatchResult{Result: &promql.Result{Value: prom.Vector{}}}
	lacking := coverage.Coverage{Expected: 2, Answered: 1, Missing: []coverage.Missing{{Node: "down"}}}
	partial := promql.BatchResult{Result: &promql.Result{Value: prom.Vector{}, Coverage: lacking}}
	for name, c := range map[string]struct {
		result    promql.BatchResult
		age       time.Duration
		namespace string
		// queries is set if the request must search for itself.
		queries, warns bool
	}{
		"recent":        {result: complete, age: time.Minute},
		"due":           {result: complete, age: searchEvery},
		"incomplete":    {result: partial, warns: true},
		"outdated":      {result: complete, age: time.Hour, queries: true},
		"failed":        {result: promql.BatchResult{Err: errors.New("no time")}, queries: true},
		"one namespace": {result: partial, namespace: "shop"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := Source{Policy: query.Policy{Anonymous: true}, Evaluator: slowEvaluator{}, Search: new(LeakSearch)}
				s.Search.accept(time.Now(), c.result)
				time.Sleep(c.age)
				if _, accept := s.Search.Due(time.Now()); (accept != nil) != (c.age >= searchEvery) {
					t.Errorf("the next search is due: %t", accept != nil)
				}
				needs := func(string) bool { return c.namespace == "" }
				_, lacks, err := s.Leaks(t.Context(), c.namespace, nil, needs, time.Second)
				if (err != nil) != c.queries || (lacks != "") != c.warns {
					t.Errorf("got the warning %q and the error %v", lacks, err)
				}
			})
		})
	}
}

// An emptyEvaluator records its queries, and returns no series.
type emptyEvaluator struct{ queries []string }

func (e *emptyEvaluator) Instant(_ context.Context, text string, _ time.Time, _ promql.Options) (*promql.Result, error) {
	e.queries = append(e.queries, text)
	return &promql.Result{Value: prom.Vector{}}, nil
}

func (e *emptyEvaluator) Range(_ context.Context, text string, _, _ time.Time, _ time.Duration, _ promql.Options) (*promql.Result, error) {
	e.queries = append(e.queries, text)
	return &promql.Result{Value: prom.Matrix{}}, nil
}

func TestLeaksAreCheckedOnlyOnTheirNodes(t *testing.T) {
	evaluator := new(emptyEvaluator)
	s := Source{Policy: query.Policy{Anonymous: true}, Evaluator: evaluator, Search: new(LeakSearch)}
	growing := prom.Sample{Metric: labels.FromStrings("node", "worker7", "namespace", "shop", "pod", "cart", "container", "app"), F: 1e5}
	s.Search.accept(time.Now(), promql.BatchResult{Result: &promql.Result{Value: prom.Vector{growing}}})
	limitOf := func(problems.Name, string) float64 { return 1e9 }
	if _, _, err := s.Leaks(t.Context(), "", limitOf, nil, time.Minute); err != nil || len(evaluator.queries) == 0 {
		t.Fatalf("%d queries, error %v", len(evaluator.queries), err)
	}
	for _, text := range evaluator.queries {
		if !strings.Contains(text, "worker7") {
			t.Errorf("%s goes to all nodes", text)
		}
	}
}
