package promql_test

import (
	"fmt"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
)

func TestUnavailable(t *testing.T) {
	e := newEvaluator(budget.NewMemory(64<<20, 64<<20))
	for text, want := range map[string]string{
		`up{job="kubelet"} + node_load1{job="node-exporter",node="x"} + unknown`: `[]`,
		`kube_pod_info`: `[]`, // inferred from samples
		`absent(up{job="kube-scheduler",node="x"})`:   `[{up{job="kube-scheduler"} Rollcall does not collect this job false false}]`,
		`kube_job_failed + kube_job_failed offset 1m`: `[{kube_job_failed there is no API server true false}]`,
	} {
		if got := fmt.Sprint(e.Unavailable(t.Context(), text)); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
