package alert

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

func TestAnalysisTakesNamespacesInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a analysis
		for _, step := range []struct{ name, trusted, first, want string }{
			{"at the start", "1", "1", "[a b]"},
			{"after the first has changed", "1", "2", "[c d]"},
			{"after it has changed again", "1", "3", "[a]"},
			{"without a change", "1", "3", "[]"},
			{"after a trusted rule has changed", "2", "3", "[a b]"},
		} {
			group := func(namespace, expr string) rule.Group {
				return rule.Group{Namespace: namespace, Rules: []rule.Rule{{Record: "x", Expr: expr}}}
			}
			a.update(new(Config), []rule.Group{group("", step.trusted), group("a", step.first), group("b", "1"), group("c", "1"), group("d", "1")})
			var analyzed []string
			a.proceed(func(namespace string) {
				time.Sleep(analysisTime / 2)
				analyzed = append(analyzed, namespace)
			})
			if fmt.Sprint(analyzed) != step.want {
				t.Errorf("%s: analyzed %v, want %s", step.name, analyzed, step.want)
			}
		}
	})
}
