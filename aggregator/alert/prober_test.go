package alert

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A fixedResult is an evaluator that has one result for all queries.
type fixedResult struct {
	Evaluator
	result promql.Result
}

func (fixedResult) Retention() time.Duration { return 24 * time.Hour }

func (f fixedResult) Batch(_ context.Context, queries []promql.Query) (all []promql.BatchResult) {
	for range queries {
		all = append(all, promql.BatchResult{Result: &f.result})
	}
	return all
}

// A rule is refused as being about another namespace only if the history shows that its own never had the series.
func TestSearchOfTheHistoryNeedsAWholeResult(t *testing.T) {
	absence := []coverage.Absence{{Node: "a", From: 1, To: 2}}
	own := prom.Vector{{Metric: labels.FromStrings(namespaceLabel, "shop")}}
	for name, tt := range map[string]struct {
		found    prom.Vector
		coverage coverage.Coverage
		isHidden bool
	}{
		"no series":                       {isHidden: true},
		"series of the namespace":         {found: own},
		"a missing node":                  {coverage: coverage.Coverage{Expected: 1, Missing: []coverage.Missing{{Node: "a"}}}},
		"missed scrapes":                  {coverage: coverage.Coverage{Uncollected: absence}},
		"lost history":                    {coverage: coverage.Coverage{Lost: absence}},
		"a slight absence":                {coverage: coverage.Coverage{Uncollected: []coverage.Absence{{Slight: true}}}, isHidden: true},
		"a node with a shorter retention": {coverage: coverage.Coverage{Lost: []coverage.Absence{{Why: coverage.Expired}}}, isHidden: true},
		"a down node without targets":     {coverage: coverage.Coverage{Provisional: true}, isHidden: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProber(fixedResult{result: promql.Result{Value: tt.found, Coverage: tt.coverage}}, nil)
			probes := []probe{{namespace: "shop", matchers: `__name__="queue"`}}
			p.findings[probes[0]] = &finding{foreign: true}
			p.searchHistory(t.Context(), probes, time.Now())
			if got := len(p.hidden(probes)) > 0; got != tt.isHidden {
				t.Errorf("hidden is %t, want %t", got, tt.isHidden)
			}
		})
	}
}
