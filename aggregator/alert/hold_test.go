package alert

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestHolding(t *testing.T) {
	const plain, absence = "kube_pod_created", "kube_pod_created unless kube_pod_deletion_timestamp"
	always := func(c coverage.Coverage) func(int) coverage.Coverage { return func(int) coverage.Coverage { return c } }
	dead := always(lacking(10, "a"))
	unwatched := func(u coverage.Absence, to int) func(int) coverage.Coverage {
		return func(n int) coverage.Coverage {
			u.To = minute(min(n, to)).Unix()
			return coverage.Coverage{Expected: 10, Answered: 10, Unwatched: []coverage.Absence{u}}
		}
	}
	gapUntil := func(end time.Time) func(int) coverage.Coverage {
		return always(coverage.Coverage{Expected: 10, Answered: 10, Gaps: []coverage.Missing{{Node: "a", GapEnd: end.Unix()}}})
	}
	uncollected := func(nodes int) func(int) coverage.Coverage {
		return func(n int) coverage.Coverage {
			return coverage.Coverage{Expected: nodes, Answered: nodes, Uncollected: []coverage.Absence{{Source: "host", Node: "a", To: minute(n).Unix()}}}
		}
	}
	// The coverage applies from minute 5 to minute 29. The series is returned before that, or only then if during is set.
	for name, c := range map[string]struct {
		expr, series string
		coverage     func(minute int) coverage.Coverage
		during, fail bool
		unlocated    bool
		wait         time.Duration
		want         []string
		note         string
	}{
		"its node is missing":        {series: "node=a", coverage: dead, want: []string{"A 0-", "A 0-30"}},
		"its instance is missing":    {series: "instance=a", coverage: dead, want: []string{"A 0-", "A 0-30"}},
		"another node is missing":    {series: "node=b", coverage: dead, want: []string{"A 0-", "A 0-5"}},
		"its pod's node is missing":  {series: "namespace=n,pod=on-a", coverage: dead, want: []string{"A 0-", "A 0-30"}},
		"its pod cannot be located":  {series: "namespace=n,pod=on-a", coverage: always(lacking(100, "a")), unlocated: true, want: []string{"A 0-", "A 0-30"}},
		"its pod is elsewhere":       {series: "namespace=n,pod=on-b", coverage: dead, want: []string{"A 0-", "A 0-5"}},
		"its pod is deleted":         {series: "namespace=n,pod=gone", coverage: dead, want: []string{"A 0-", "A 0-5"}},
		"pending does not advance":   {series: "node=a", coverage: dead, wait: 10 * time.Minute},
		"no subject, 10 % missing":   {series: "x=y", coverage: dead, want: []string{"A 0-", "A 0-20"}, note: "1 of 10 nodes"},
		"no subject, 1 % missing":    {series: "x=y", coverage: always(lacking(100, "a")), want: []string{"A 0-", "A 0-5"}},
		"its node lacks a source":    {series: "node=a", coverage: uncollected(10), want: []string{"A 0-", "A 0-30"}},
		"all nodes lack a source":    {series: "node=a", coverage: uncollected(1), want: []string{"A 0-", "A 0-30"}},
		"its node is unwatched":      {series: "node=a", coverage: unwatched(coverage.Absence{Node: "a"}, 99), want: []string{"A 0-", "A 0-30"}},
		"a kind is unwatched":        {series: "node=b", coverage: unwatched(coverage.Absence{Kind: "Pod"}, 99), want: []string{"A 0-", "A 0-30"}},
		"an old hole does not count": {series: "node=b", coverage: unwatched(coverage.Absence{Kind: "Pod"}, 7), want: []string{"A 0-", "A 0-12"}},
		"the rule fails":             {series: "node=b", coverage: dead, fail: true, want: []string{"A 0-", "A 0-30"}},
		"a gap has just ended":       {series: "namespace=n,pod=on-a", coverage: gapUntil(minute(4).Add(time.Second)), want: []string{"A 0-", "A 0-6"}},
		"a gap has ended earlier":    {series: "namespace=n,pod=on-a", coverage: gapUntil(minute(4)), want: []string{"A 0-", "A 0-5"}},
		"the node is back with a gap": {series: "node=a", want: []string{"A 0-", "A 0-14"}, coverage: func(n int) coverage.Coverage {
			if n < 10 {
				return lacking(10, "a")
			}
			return coverage.Coverage{Expected: 10, Answered: 10, Gaps: []coverage.Missing{{Node: "a"}}}
		}},
		"starts despite missing nodes":      {series: "x=y", during: true, coverage: dead, want: []string{"A 5-", "A 5-30"}},
		"absence on a missing node":         {expr: absence, series: "namespace=n,pod=on-a", during: true, coverage: dead},
		"absence on another node":           {expr: absence, series: "namespace=n,pod=on-b", during: true, coverage: dead, want: []string{"A 5-", "A 5-30"}},
		"absence without a subject":         {expr: "absent(kube_pod_created)", series: "x=y", during: true, coverage: dead, want: []string{"A 20-", "A 20-30"}},
		"absence while a kind is unwatched": {expr: absence, series: "x=y", during: true, coverage: unwatched(coverage.Absence{Kind: "Pod"}, 99)},
		"a low count":                       {expr: "count(kube_pod_created) < 3", series: "x=y", during: true, coverage: dead, want: []string{"A 20-", "A 20-30"}},
		"a low sum on the right":            {expr: "3 > sum(kube_pod_created)", series: "x=y", during: true, coverage: dead, want: []string{"A 20-", "A 20-30"}},
		"a high count":                      {expr: "count(kube_pod_created < 1) > 3", series: "x=y", during: true, coverage: dead, want: []string{"A 5-", "A 5-30"}},
		"a count of up that is unknown":     {expr: "count(up == 1) < 10", series: "x=y", during: true, coverage: dead, want: []string{"A 20-", "A 20-30"}},
		"absence of up":                     {expr: "kube_node_info unless on (node) up == 1", series: "node=a", during: true, coverage: dead, want: []string{"A 5-", "A 5-30"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				evaluator := evaluatorFunc(func(q promql.Query) promql.BatchResult {
					n, covered := minuteOf(q.Time), lacking(10)
					during := n >= 5 && n < 30
					if during {
						covered = c.coverage(n)
					}
					switch {
					case strings.HasPrefix(q.Text, "kube_pod_info") && c.unlocated:
						return promql.BatchResult{Err: errors.New("timeout")}
					case strings.HasPrefix(q.Text, "kube_pod_info"):
						return answer(lacking(10), "namespace=n,pod=on-a,node=a", "namespace=n,pod=on-b,node=b")
					case during && c.fail:
						return promql.BatchResult{Err: errors.New("timeout")}
					case c.during && during, !c.during && n < 5:
						return answer(covered, c.series)
					}
					return answer(covered)
				})
				if c.expr == "" {
					c.expr = plain
				}
				var in inbox
				start(t, Config{}, Env{Rules: rulesOf(rule.Rule{Alert: "A", Expr: c.expr, For: c.wait}), Evaluator: evaluator}, &in)
				after(31)
				in.expect(t, c.want...)
				for _, a := range in.latest() {
					if note := a.Annotations.Get(NoteAnnotation); c.note != "" && !strings.Contains(note, c.note) {
						t.Errorf("note = %q, want %q", note, c.note)
					}
				}
			})
		})
	}
}

func TestShortfallOfRecordedTotal(t *testing.T) {
	records := recording.NewSet([]recording.Rule{{Name: "pods:count", Expr: "count(kube_pod_created)"}})
	for expr, want := range map[string]bool{"pods:count < 3": true, "pods:count > 3": false, "kube_pod_created < 3": false} {
		if n := needsOf(rule.Rule{Alert: "A", Expr: expr}, new(rule.Group), records); n.err != nil || n.shortfall != want {
			t.Errorf("%s: shortfall = %v, %v; want %v", expr, n.shortfall, n.err, want)
		}
	}
}

func TestSubjectOfARuleThatMayReadScrapedSeries(t *testing.T) {
	h := holdPolicy{scraped: true}
	for job, want := range map[string]string{"kubelet": "node-2", "rabbitmq": ""} {
		if got, _ := h.subjectOf(labels.FromStrings("job", job, "node", "node-2")); got != want {
			t.Errorf("job %s: got the node %q, want %q", job, got, want)
		}
	}
}
