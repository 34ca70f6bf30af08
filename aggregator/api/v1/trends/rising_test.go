package trends

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A slowEvaluator fails each instant query.
type slowEvaluator struct{ Evaluator }

func (slowEvaluator) Instant(context.Context, string, time.Time, promql.Options) (*promql.Result, error) {
	return nil, context.DeadlineExceeded
}

func TestLeaksUseTheSearchOfTheRules(t *testing.T) {
	complete := promql.BatchResult{Result: &promql.Result{Value: prom.Vector{}}}
	partial := promql.BatchResult{Result: &promql.Result{Value: prom.Vector{}, Coverage: coverage.Coverage{Expected: 2, Answered: 1}}}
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
		"one namespace": {result: partial, namespace: "shop", queries: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := Source{Policy: query.Policy{Anonymous: true}, Evaluator: slowEvaluator{}, Search: new(LeakSearch)}
				s.Search.Accept(time.Now(), c.result)
				time.Sleep(c.age)
				if _, due := s.Search.Due(time.Now()); due != (c.age >= searchEvery) {
					t.Errorf("the next search is due: %t", due)
				}
				_, lacks, err := s.Leaks(t.Context(), c.namespace, nil, time.Second)
				if (err != nil) != c.queries || (lacks != "") != c.warns {
					t.Errorf("got the warning %q and the error %v", lacks, err)
				}
			})
		})
	}
}
