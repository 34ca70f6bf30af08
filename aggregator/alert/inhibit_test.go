package alert

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestOutageInhibitsItsOwnTargets(t *testing.T) {
	for name, tt := range map[string]struct {
		group                rule.Group
		downAtFirst, downNow bool
		want                 []string
	}{
		"no outage":         {builtinGroup("ScrapeTargetDown"), false, false, []string{"apiserver", "web"}},
		"an outage":         {builtinGroup("ScrapeTargetDown"), true, true, []string{"web"}},
		"an earlier alert":  {builtinGroup("ScrapeTargetDown"), false, true, []string{"apiserver", "web"}},
		"after the outage":  {builtinGroup("ScrapeTargetDown"), true, false, []string{"apiserver", "web"}},
		"an alert of users": {stackGroup("ScrapeTargetDown"), true, true, []string{"apiserver", "web"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var down atomic.Bool
				down.Store(tt.downAtFirst)
				bothDown := func(promql.Query) promql.BatchResult { return answer(coverage.Coverage{}, "job=apiserver", "job=web") }
				env := Env{Rules: &fixedRules{groups: []rule.Group{tt.group}}, Evaluator: evaluatorFunc(bothDown), APIServerDown: down.Load}
				m, _ := start(t, Config{}, env, &inbox{})
				after(2)
				down.Store(tt.downNow)
				after(4)
				var jobs []string
				for _, a := range m.Alerts(nil) {
					if a.State == Firing {
						jobs = append(jobs, a.Labels.Get("job"))
					}
				}
				slices.Sort(jobs)
				if !slices.Equal(jobs, tt.want) {
					t.Errorf("got alerts for %q, want %q", jobs, tt.want)
				}
			})
		})
	}
}
