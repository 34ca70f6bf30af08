package alerts

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

func TestAlertsOfProblemsExist(t *testing.T) {
	// These alerts of kube-prometheus-stack are no twins.
	known := []string{"KubePodNotReady", "KubeNodeUnreachable", "NodeSystemSaturation"}
	for _, g := range slices.Concat(rule.Builtin(), rule.BuiltinOfScraping()) {
		for _, r := range g.Rules {
			known = append(known, r.Alert)
		}
	}
	for _, twin := range rule.Twins() {
		known = append(known, twin.Stack)
	}
	for _, problem := range []problems.Type{
		problems.NodeNotReady, problems.NodeMissing, problems.NodeHot, problems.CrashLoop, problems.OOMKill, problems.NearMemoryLimit,
		problems.Throttled, problems.CannotStart, problems.Pending, problems.NoReadyPod, problems.VolumeFull, problems.FailingRequests,
		problems.BadRollout, problems.AutoscalerFailing, problems.AutoscalerAtMaximum,
	} {
		alerts := problems.AlertsOf(problem)
		for _, name := range alerts {
			if !slices.Contains(known, name) {
				t.Errorf("%s lists the unknown alert %s", problem, name)
			}
			if twin := rule.StackTwinOf(name); twin != "" && !slices.Contains(alerts, twin) {
				t.Errorf("%s lists %s, but not its twin %s", problem, name, twin)
			}
		}
	}
}
