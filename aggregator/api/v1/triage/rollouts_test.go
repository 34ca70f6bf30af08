package triage

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// proxied implements [Rollouts]. Only a caller whose scope has the proxy sees its regression.
type proxied struct{ scope string }

func (p *proxied) Scope(context.Context) (string, error) { return p.scope, nil }

func (*proxied) Regressions(_ context.Context, scope string, _ apiv1.ProblemRequest) ([]problems.Regression, string, error) {
	if scope != "ingress" {
		return nil, "", nil
	}
	web := state.Owner{Kind: state.KindPod, Name: "shop-0"}
	return []problems.Regression{{Namespace: "shop", Workload: web, At: 1, Verdict: "The rollout raised errors."}}, "", nil
}

func TestScopesDoNotShareRegressions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := troubled(t, 1)
		rollouts := new(proxied)
		s.Rollouts = rollouts
		for _, scope := range []string{"ingress", "", "ingress"} {
			rollouts.scope = scope
			if got := report(t.Context(), s, "shop"); strings.Contains(got, "bad_rollout") != (scope != "") {
				t.Errorf("with the scope %q: %s", scope, got)
			}
		}
	})
}
