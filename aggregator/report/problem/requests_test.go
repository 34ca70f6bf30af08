package problem

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// checked implements [Requests].
type checked problems.RequestFindings

func (c checked) Findings(context.Context) problems.RequestFindings {
	return problems.RequestFindings(c)
}

func TestNamespaceHasOnlyItsFindings(t *testing.T) {
	for name, test := range map[string]struct {
		found checked
		want  bool
	}{
		"its failure":       {checked{Failures: []problems.Failure{{Namespace: "shop", Workload: state.Owner{Kind: state.KindDeployment, Name: "web"}}}}, true},
		"another's failure": {checked{Failures: []problems.Failure{{Namespace: "bank", Workload: state.Owner{Kind: state.KindDeployment, Name: "web"}}}}, false},
		"its lack":          {checked{Lacks: []problems.RequestLack{{Type: problems.FailingRequests, Namespace: "shop", Why: "late"}}}, true},
		"a general lack":    {checked{Lacks: []problems.RequestLack{{Type: problems.FailingRequests, Why: "late"}}}, true},
		"another's lack":    {checked{Lacks: []problems.RequestLack{{Type: problems.FailingRequests, Namespace: "bank", Why: "late"}}}, false},
		"another's node":    {checked{MissingNodes: map[string]bool{"elsewhere": true}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, s := troubled(t, 1)
				s.Requests = test.found
				if got := report(t.Context(), s, "shop"); strings.Contains(got, string(problems.FailingRequests)) != test.want {
					t.Errorf("got %s", got)
				}
			})
		})
	}
}
