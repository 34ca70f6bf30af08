package alert

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/mismatch"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// An allMistaken is an evaluator that has a hint for each selector, and counts its checks.
type allMistaken struct {
	Evaluator
	checks *atomic.Int64
}

func (e allMistaken) Mismatch(_ context.Context, _ model.Matchers, namespace string, _ time.Time) (mismatch.Finding, error) {
	e.checks.Add(1)
	return mismatch.Finding{Hint: "mistaken in " + namespace}, nil
}

func TestOneNamespaceCannotUseUpTheChecksOfSelectors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var many []rule.Rule
		for i := range 2 * maxChecks {
			many = append(many, rule.Rule{Alert: fmt.Sprint("A", i), Expr: `kube_pod_info{pod="a"}`})
		}
		rules := &fixedRules{groups: []rule.Group{
			{Name: "many", Namespace: "blog", Rules: many},
			{Name: "one", Namespace: "shop", Rules: many[:1]},
		}}
		evaluator := allMistaken{constant(), new(atomic.Int64)}
		m, _ := start(t, Config{}, Env{Rules: rules, Evaluator: evaluator}, new(inbox))
		after(2)
		if got := m.Groups(nil)[1].Rules[0].Hints; !strings.Contains(got, "mistaken in shop") {
			t.Errorf("got the hints %q", got)
		}
		if got, limit := evaluator.checks.Load(), int64(3*(maxNamespaceChecks+1)); got > limit {
			t.Errorf("got %d checks in three evaluations, want at most %d", got, limit)
		}
	})
}

// An allMatching is like an allMistaken, but each step in a batch finds series.
type allMatching struct {
	allMistaken
	steps *atomic.Int64
}

func (e allMatching) Batch(ctx context.Context, queries []promql.Query) []promql.BatchResult {
	results := e.Evaluator.Batch(ctx, queries)
	for i, q := range queries {
		if q.Check != nil {
			e.steps.Add(1)
			q.Check.Finding = mismatch.Finding{Matches: true}
			results[i].Err = nil
		}
	}
	return results
}

func TestSelectorWithSeriesIsCheckedOnlyInTheBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		evaluator := allMatching{allMistaken{constant(), new(atomic.Int64)}, new(atomic.Int64)}
		rules := rulesOf(rule.Rule{Alert: "A", Expr: `kube_pod_info{namespace="a"}`})
		start(t, Config{}, Env{Rules: rules, Evaluator: evaluator}, new(inbox))
		after(10)
		if steps, checks := evaluator.steps.Load(), evaluator.checks.Load(); steps != 1 || checks != 0 {
			t.Errorf("got %d steps and %d whole checks, want only one step", steps, checks)
		}
	})
}

// A stepTimes is an evaluator that reports the time of each step of a check.
type stepTimes struct {
	Evaluator
	report func(at time.Time)
}

func (e stepTimes) Batch(ctx context.Context, queries []promql.Query) []promql.BatchResult {
	for _, q := range queries {
		if q.Check != nil {
			e.report(q.Time)
		}
	}
	return e.Evaluator.Batch(ctx, queries)
}

func TestBackfillChecksNoSelectorsInThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Int64
		evaluator := stepTimes{constant(), func(at time.Time) {
			steps.Add(1)
			if age := time.Since(at); age > testDelay+maxCheckAge {
				t.Errorf("a step lists the series of %v ago", age)
			}
		}}
		rules := rulesOf(rule.Rule{Alert: "A", Expr: `kube_pod_info{namespace="a"}`})
		start(t, Config{Backfill: []time.Time{time.Now().Add(-time.Hour), time.Now().Add(-30 * time.Minute)}}, Env{Rules: rules, Evaluator: evaluator}, new(inbox))
		after(1)
		if steps.Load() == 0 {
			t.Error("the selector was never checked")
		}
	})
}

func TestHintIsConfirmedOnlyInTheBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		evaluator := allMistaken{constant(), new(atomic.Int64)}
		start(t, Config{}, Env{Rules: rulesOf(rule.Rule{Alert: "A", Expr: `kube_pod_info{namespace="a"}`}), Evaluator: evaluator}, new(inbox))
		after(10)
		if got := evaluator.checks.Load(); got != 1 {
			t.Errorf("got %d whole checks, want 1", got)
		}
	})
}

func TestEditOfAnotherRuleKeepsTheHints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := rulesOf(rule.Rule{Alert: "A", Expr: `kube_pod_info{namespace="a"}`})
		m, _ := start(t, Config{}, Env{Rules: rules, Evaluator: allMistaken{constant(), new(atomic.Int64)}}, new(inbox))
		after(2)
		added := rule.Group{Name: "new", Namespace: "shop", Rules: []rule.Rule{{Alert: "B", Expr: "kube_pod_info"}}}
		rules.set([]rule.Group{rules.Groups()[0], added})
		for n := 3; n < 5; n++ {
			after(n)
			if got := m.Groups(nil)[0].Rules[0].Hints; !strings.Contains(got, "mistaken") {
				t.Errorf("minute %d: got the hints %q", n, got)
			}
		}
	})
}
