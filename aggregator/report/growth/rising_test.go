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
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// A slowEvaluator fails each instant query.
type slowEvaluator struct{ trend.Evaluator }

func (slowEvaluator) Instant(context.Context, string, time.Time, promql.Options) (*promql.Result, error) {
	return nil, context.DeadlineExceeded
}

func newSource(evaluator trend.Evaluator) *Source {
	return &Source{Policy: query.Policy{Anonymous: true}, Evaluator: evaluator, Search: NewLeakSearch(search.Env{Resolution: 15 * time.Second})}
}

// accept runs a round.
func (s *LeakSearch) accept(result promql.BatchResult) {
	_, accept := s.Due(time.Now())
	accept([]promql.BatchResult{result})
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
				s := newSource(slowEvaluator{})
				s.Search.accept(c.result)
				time.Sleep(c.age)
				needs := func(string) bool { return c.namespace == "" }
				_, lacks := s.Leaks(t.Context(), c.namespace, nil, needs, time.Second)
				if strings.Contains(lacks, "timed out") != c.queries || strings.Contains(lacks, "incomplete") != c.warns {
					t.Errorf("got the warning %q", lacks)
				}
				if _, accept := s.Search.Due(time.Now()); (accept != nil) != (c.age >= searchEvery) {
					t.Errorf("the next search is due: %t", accept != nil)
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
	s := newSource(evaluator)
	growing := prom.Sample{Metric: labels.FromStrings("node", "worker7", "namespace", "shop", "pod", "cart", "container", "app"), F: 1e5}
	s.Search.accept(promql.BatchResult{Result: &promql.Result{Value: prom.Vector{growing}}})
	limitOf := func(problems.Name, string) float64 { return 1e9 }
	if _, lacks := s.Leaks(t.Context(), "", limitOf, nil, time.Minute); lacks != "" || len(evaluator.queries) == 0 {
		t.Fatalf("got %d queries, and the warning %q", len(evaluator.queries), lacks)
	}
	for _, text := range evaluator.queries {
		if !strings.Contains(text, "worker7") {
			t.Errorf("%s goes to all nodes", text)
		}
	}
}

func TestLeakIsHeldUntilAWholeResultEndsIt(t *testing.T) {
	lacking := func(c coverage.Coverage) promql.BatchResult {
		return promql.BatchResult{Result: &promql.Result{Coverage: c}}
	}
	for name, tt := range map[string]struct {
		result promql.BatchResult
		isHeld bool
	}{
		"its agent is down":         {lacking(coverage.Coverage{Missing: []coverage.Missing{{Node: "a"}}}), true},
		"its kubelet is down":       {lacking(coverage.Coverage{Behind: []coverage.Missing{{Node: "a", Age: time.Hour}}}), true},
		"its kubelet has restarted": {lacking(coverage.Coverage{Gaps: []coverage.Missing{{Node: "a"}}}), true},
		"the queries fail":          {promql.BatchResult{Err: errors.New("no time")}, true},
		"another agent is down":     {lacking(coverage.Coverage{Missing: []coverage.Missing{{Node: "b"}}}), false},
		"the result is whole":       {lacking(coverage.Coverage{}), false},
	} {
		s := newSource(slowEvaluator{})
		found := leaks{}
		found.Add(container{pod: workload.PodName{Namespace: "shop", Name: "cart"}, node: "a", name: "app"}, growth.Container{Pod: "cart"})
		s.Search.hold(found, nil)
		s.Search.accept(tt.result)
		leaksFor := func(limit float64) []problems.Leak {
			all, _ := s.Leaks(t.Context(), "", func(problems.Name, string) float64 { return limit }, func(string) bool { return true }, time.Second)
			return all
		}
		if ofOthers := leaksFor(0); len(ofOthers) > 0 {
			t.Errorf("%s: a caller who may not see the pod gets %+v", name, ofOthers)
		}
		if got := leaksFor(1e9); (len(got) == 1 && got[0].Held) != tt.isHeld {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
