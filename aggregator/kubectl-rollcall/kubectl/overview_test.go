package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// healthServer has the health of three workloads, of which the first is the only one with a history.
func healthServer(t *testing.T) string {
	const whole = `"coverage":{"expected":2,"answered":2,"complete":true}`
	checkout := fmt.Sprintf(`{"namespace":"shop","kind":"Deployment","name":"checkout","readiness":{"ready":2,"desired":3},"restarts":4,"lastRestart":%d,
		"problems":[{"type":"bad_rollout","severity":"warning","detail":"The rollout raised errors."},{"type":"oom_kill","severity":"warning","detail":"It was killed."}],
		"images":["example.com/checkout:v2"],"lastRollout":%d,"undo":"kubectl -n shop rollout undo deployment/checkout --to-revision=7",
		"autoscalers":[{"name":"checkout","minReplicas":2,"maxReplicas":9,"desiredReplicas":3,"explanation":"It is scaling from 2 to 3 pods."}],
		"traffic":{"perSecond":75,"errorRatio":0.04,"p95":2.5,"p95Bound":">"}}`, now.Unix()-60, now.Unix()-3600)
	const others = `{"namespace":"shop","kind":"Rollout","name":"unknown","trafficUnread":true,"autoscalers":[{"name":"a","trouble":"cannot scale"}]},
		{"namespace":"data","kind":"Job","name":"=import","restarts":0}`
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/health", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"health":[%s,%s],"total":5,"warning":1,"unchecked":[{"types":["throttled"],"why":"its source is off"}],%s}`, checkout, others, whole)
	})
	mux.HandleFunc("GET /api/v1/health/{namespace}", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("workload") == "Deployment/checkout" {
			fmt.Fprintf(w, `{"health":[%s],"total":1,%s}`, checkout, whole)
		} else {
			fmt.Fprintf(w, `{"health":[],%s}`, whole)
		}
	})
	mux.HandleFunc("GET /api/v1/workload/shop/Deployment/checkout", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"workloads":[{"namespace":"shop","kind":"Deployment","name":"checkout","readiness":{"ready":2,"desired":3}}],%s}`, whole)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func TestVerdictAppearsOnce(t *testing.T) {
	const usage = "Compared with the previous revision, a pod uses more CPU."
	const verdict = "The rollout raised errors. The error ratio went from 0.20 % to 4.0 %. " + usage
	for detail, want := range map[string]string{
		"The rollout raised errors. The error ratio went from 0.21 % to 3.9 %.":                                      usage,
		"The rollout raised errors. The error ratio went from 0.20 % to 4.0 %. Most of the new errors are at /cart.": usage,
		"The rollout raised latency. The error ratio went from 0.20 % to 4.0 %.":                                     verdict,
	} {
		current := &apiv1.WorkloadHealth{Problems: []problems.Problem{{Type: problems.BadRollout, Detail: detail}}}
		if got := unlistedVerdict(verdict, current); got != want {
			t.Errorf("beside %q: got %q, want %q", detail, got, want)
		}
	}
}

func TestHealth(t *testing.T) {
	var all strings.Builder
	server := healthServer(t)
	for _, line := range []string{
		"health", "health -o wide", "health -o csv", "health --no-headers", "health -o name", "health -n nope", "health -n shop --search X", "health --limit 0",
		"workload deploy/checkout -n shop --since 1h", "workload deploy/checkout -n shop --since 1h --at 03:12",
	} {
		fmt.Fprintln(&all, "\n# kubectl rollcall", line)
		all.WriteString(call(t.Context(), false, append(strings.Fields(line), "--server", server)...))
	}
	golden.Compare(t, "health.txt", all.String())
}
