package alert

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

func TestWorking(t *testing.T) {
	good := rule.Rule{Alert: "Good", Expr: "kube_pod_created"}
	bad := rule.Rule{Alert: "Bad", Expr: "kube_pod_info"}
	slow := rule.Rule{Alert: "Slow", Expr: "kube_node_info"}
	group := func(rules ...rule.Rule) rule.Group { return rule.Group{Name: "g", Rules: rules} }
	evaluator := evaluatorFunc(func(q promql.Query) promql.BatchResult {
		switch {
		case q.Text == bad.Expr:
			return promql.BatchResult{Err: errors.New("no data")}
		case q.Text == slow.Expr && minuteOf(q.Time) == 5:
			time.Sleep(time.Hour)
		}
		return answer(lacking(3))
	})
	for name, c := range map[string]struct {
		groups  []rule.Group
		unready bool
		minute  int
		want    string
	}{
		"no alert fires":              {groups: []rule.Group{group(good)}, minute: 30},
		"one rule fails":              {groups: []rule.Group{group(good, bad)}, minute: 30},
		"a tenant's rules fail":       {groups: []rule.Group{group(good), {Name: "t", Namespace: "shop", Rules: []rule.Rule{bad, bad}}}, minute: 30},
		"no rule is due":              {groups: []rule.Group{{Name: "g", Interval: time.Hour, Rules: []rule.Rule{good}}}, minute: 30},
		"before the first evaluation": {groups: []rule.Group{group(good)}, want: "evaluated yet"},
		"not ready":                   {groups: []rule.Group{group(good)}, unready: true, minute: 30, want: "not ready"},
		"no rules":                    {minute: 30, want: "no rule is loaded"},
		"most rules fail":             {groups: []rule.Group{group(good, bad, bad)}, minute: 30, want: "2 of 3"},
		"an evaluation hangs":         {groups: []rule.Group{group(slow)}, minute: 8, want: "has finished"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env := Env{Rules: &fixedRules{groups: c.groups}, Evaluator: evaluator}
				if c.unready {
					env.Ready = func() error { return errDown }
				}
				time.Sleep(time.Second)
				m, _ := start(t, Config{}, env, new(inbox))
				after(c.minute)
				err := m.Working()
				if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("got %v, want %q", err, c.want)
				}
			})
		})
	}
}
