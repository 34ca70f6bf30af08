package problem

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestTeamSeesTheControlPlaneWithoutItsEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := troubled(t, 1)
		found := &problems.RunningFindings{Problems: []problems.Problem{
			{Type: problems.ControllersStalled, Severity: problems.Critical, Message: "bank/secret"},
			{Type: problems.NodeFlapping, Severity: problems.Warning, Kind: state.KindNode, Name: "node-0"},
			{Type: problems.PodsRefused, Severity: problems.Warning, Kind: state.KindDeployment, Namespace: "shop", Name: "web"},
			{Type: problems.PodsRefused, Severity: problems.Warning, Kind: state.KindDeployment, Namespace: "bank", Name: "secret"},
		}}
		s.Running = func() *problems.RunningFindings { return found }
		team := query.WithCaller(t.Context(), query.NewCaller(rights{pods: []string{"shop"}}))
		list, _, err := s.Select(team, apiv1.ProblemRequest{Limit: 100, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range list.Problems {
			if slices.ContainsFunc(found.Problems, func(own problems.Problem) bool { return own.Type == p.Type }) {
				got = append(got, string(p.Type)+" "+p.Name+p.Message)
			}
		}
		if want := []string{"controllers_stalled ", "pods_refused web"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
