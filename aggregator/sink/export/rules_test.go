package export

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/senders"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A history is a [Fleet] that has all kinds, and begins at that Unix time.
type history int64

func (history) Unrecorded(state.Kind) error { return nil }

func (history) NodesIn(context.Context, period.Period, time.Duration) ([]string, error) {
	return []string{"node-1"}, nil
}

func (history) States(context.Context, states.Query, time.Duration, func(string, []byte) error) (coverage.Coverage, error) {
	return coverage.Coverage{}, nil
}

func (h history) KnownSince(from int64) int64 {
	if int64(h) > from {
		return int64(h)
	}
	return 0
}

// envWith returns a cluster with a retention of a day, whose history has a given age. It cannot run queries.
func envWith(age time.Duration, rules ...recording.Rule) Env {
	set := recording.NewSet(rules)
	cfg := promql.Config{
		Resolution: 15 * time.Second,
		Memory:     new(budget.Memory),
		Retention:  func() time.Duration { return 24 * time.Hour },
		Recordings: func() *recording.Set { return set },
	}
	return Env{
		Resolution: cfg.Resolution,
		Evaluator:  promql.New(cfg, nil, slog.New(slog.DiscardHandler)),
		Fleet:      history(time.Now().Add(-age).Unix()),
		Count:      func(state.Kind, string) int { return 3 },
		Senders:    senders.New(nil),
		Poll:       func(context.Context) {},
		Ready:      func() error { return nil },
	}
}

// lastMinutes returns n minutes that end now, which is a full minute when a bubble starts.
func lastMinutes(n int64) minutes {
	now := time.Now().Unix()
	return minutes{First: now - (n-1)*minute, Last: now}
}

func (p *plan) has(subject string) bool {
	return slices.ContainsFunc(p.parts, func(p part) bool {
		return slices.ContainsFunc(p.queries, func(q query) bool { return q.subject == subject })
	})
}

func TestWhichRulesAreExported(t *testing.T) {
	const builtin = "instance:node_num_cpu:sum"
	rules := []recording.Rule{
		{Name: "job:up:sum", Expr: "sum(up)"},
		{Name: "job:up:week", Expr: "avg_over_time(up[7d])"},
		{Name: "job:up:hours", Expr: "avg_over_time(up[6h])"},
		{Name: "job:up:sum", Expr: "sum(up)", Namespace: "shop"},
		{Name: "team:up:sum", Expr: "sum(up)", Namespace: "shop"},
	}
	for name, c := range map[string]struct {
		cfg     Config
		subject string
		// wantOmitted is a part of the reason, or empty if the subject is exported.
		wantOmitted string
	}{
		"a dashboard's rule by default":   {Config{}, builtin, ""},
		"a dashboard's rule with none":    {Config{Rules: noRules}, builtin, "--export-rules"},
		"the states with none":            {Config{Rules: noRules}, statesOf(state.KindPod), ""},
		"a trusted rule by default":       {Config{}, "job:up:sum", "--export-rules"},
		"a trusted rule with all":         {Config{Rules: allRules}, "job:up:sum", ""},
		"a window beyond the history":     {Config{Rules: allRules}, "job:up:hours", "still too short"},
		"a window beyond the retention":   {Config{Rules: allRules}, "job:up:week", "exceeds the retention"},
		"a team's rules by default":       {Config{Rules: allRules}, "the rules of the namespace shop", "--export-team-rules"},
		"a team's rule":                   {Config{TeamRules: true}, "team:up:sum of the namespace shop", ""},
		"a team's rule of a trusted name": {Config{TeamRules: true}, "job:up:sum of the namespace shop", "a trusted rule has the same name"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlan(&c.cfg, envWith(time.Hour, rules...), lastMinutes(1), nodeWork{})
				if want := c.wantOmitted == ""; p.has(c.subject) != want {
					t.Errorf("it is exported: %t, want %t", p.has(c.subject), want)
				}
				if why := p.omitted[c.subject]; !strings.Contains(why, c.wantOmitted) {
					t.Errorf("it is omitted because %q, want %q", why, c.wantOmitted)
				}
			})
		})
	}
}

func TestRuleIsLimitedToHistory(t *testing.T) {
	const window = 5 * time.Minute
	for name, c := range map[string]struct {
		historyAge time.Duration
		// wantMinutes is how many of the last ten minutes are evaluated.
		wantMinutes    int64
		wantIncomplete bool
	}{
		"a long history":                  {historyAge: time.Hour, wantMinutes: 10},
		"the first window just fits":      {historyAge: 14 * time.Minute, wantMinutes: 10},
		"the first window lacks a second": {historyAge: 14*time.Minute - time.Second, wantMinutes: 9, wantIncomplete: true},
		"the last window just fits":       {historyAge: window, wantMinutes: 1},
		"a new cluster":                   {historyAge: window - time.Second, wantMinutes: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := planner{env: envWith(c.historyAge), plan: plan{at: lastMinutes(10), omitted: map[string]string{}}}
				var q query
				var got int64
				if p.limitToHistory(&q, window) {
					got = (p.at.Last-max(q.since, p.at.First))/minute + 1
				}
				if got != c.wantMinutes {
					t.Errorf("%d minutes are evaluated, want %d", got, c.wantMinutes)
				}
				if p.lacksRules != c.wantIncomplete {
					t.Errorf("the export is incomplete: %t, want %t", p.lacksRules, c.wantIncomplete)
				}
			})
		})
	}
}
