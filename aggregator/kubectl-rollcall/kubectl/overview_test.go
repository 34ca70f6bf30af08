package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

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
	const noPods = `{"namespace":"shop","kind":"Deployment","name":"nopods","readiness":{"ready":0,"desired":3},
		"problems":[{"type":"no_ready_pod","severity":"critical","detail":"No pod is ready."}]}`
	const down = `{"kind":"Deployment","name":"half","readiness":{"ready":2,"desired":10},"traffic":{"perSecond":5},"trafficUnread":true,"trafficOutage":"one is down"},
		{"kind":"Deployment","name":"mute","trafficUnread":true,"trafficOutage":"all are down"}`
	running := fmt.Sprintf(`{"kind":"Deployment","name":"api","readiness":{"ready":3,"desired":3},"images":["api:v2"],
		"version":{"image":"api:v1","update":{"image":"api:v2","updated":0,"pods":3}}},
		{"kind":"Deployment","name":"idle","readiness":{"ready":0,"desired":0},"pods":0,"images":["idle:v1"]},
		{"kind":"Cluster","name":"db","readiness":{"ready":2,"desired":3,"desiredUnknown":true},"version":{"image":"db:16"}},
		{"kind":"Cluster","name":"new","readiness":{"ready":0,"desired":1,"desiredUnknown":true},"impending":true},
		{"kind":"Kafka","name":"queue","readiness":{"ready":2,"desired":2,"desiredUnknown":true}},
		{"kind":"CronJob","name":"backup","schedule":{"lastSuccess":%d,"nextRun":%d}},
		{"kind":"CronJob","name":"late","schedule":{"nextRun":%[1]d}},
		{"kind":"CronJob","name":"paused","schedule":{"suspended":true}}`, now.Unix()-600, now.Unix()+600)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/health/running", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"health":[%s],"total":8,"unready":2,"impending":1,%s}`, running, whole)
	})
	mux.HandleFunc("GET /api/v1/problem/running", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"problems":[],"noPods":true,%s}`, whole)
	})
	mux.HandleFunc("GET /api/v1/health", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"health":[%s,%s],"total":5,"warning":1,"unchecked":[{"types":["throttled"],"why":"its source is off"}],%s}`, checkout, others, whole)
	})
	mux.HandleFunc("GET /api/v1/health/{namespace}", func(w http.ResponseWriter, r *http.Request) {
		selector := r.FormValue("workload") + r.FormValue("q")
		isOfShop := r.PathValue("namespace") == "shop"
		switch {
		case isOfShop && slices.Contains([]string{"Deployment/checkout", "checkout", ""}, selector):
			fmt.Fprintf(w, `{"health":[%s],"total":1,%s}`, checkout, whole)
		case selector == "Deployment/nopods", selector == "shop/nopods":
			fmt.Fprintf(w, `{"health":[%s],"total":1,%s}`, noPods, whole)
		case r.PathValue("namespace") == "stalled":
			const stalled = `{"type":"controllers_stalled","severity":"critical","detail":"The controllers are not acting."}`
			fmt.Fprintf(w, `{"health":[%s],"total":1,"controlPlane":[%s],%s}`, noPods, stalled, whole)
		case r.PathValue("namespace") == "down":
			fmt.Fprintf(w, `{"health":[%s],"total":2,"unready":1,"trafficWarnings":["the targets are down"],%s}`, down, whole)
		default:
			fmt.Fprintf(w, `{"health":[],%s}`, whole)
		}
	})
	mux.HandleFunc("GET /api/v1/problem/down", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"problems":[],"unchecked":[{"types":["throttled"],"why":"its source is off","off":true}],%s}`, whole)
	})
	mux.HandleFunc("GET /api/v1/top/workloads", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"items":[],%s}`, whole) })
	mux.HandleFunc("GET /api/v1/workload/shop/Deployment/nopods", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"error":{"code":"not_found","message":"it had no pod"}}`)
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
		"workload nopods -n shop", "workload deploy/nopods -n shop", "workload deploy/nopods -n shop -o patch",
		"workload hpa/checkout -n shop --since 1h", "workload hpa/none -n shop", "health -n shop --search deploy/checkout", "health -n shop --search sts/checkout",
		"health -n down", "problems -n down", "health -n stalled",
		"health -n running", "health -n running -o wide", "health -n running -o csv", "health -n running --no-headers", "problems -n running",
	} {
		fmt.Fprintln(&all, "\n# kubectl rollcall", line)
		all.WriteString(call(t.Context(), false, append(strings.Fields(line), "--server", server)...))
	}
	golden.Compare(t, "health.txt", all.String())
}

func TestHealthTimeout(t *testing.T) {
	for flag, want := range map[time.Duration]time.Duration{0: 5 * time.Second, time.Minute: 54 * time.Second, time.Hour: 2 * time.Minute} {
		if got := (&connection{requestTimeout: flag}).healthTimeout(); got != want {
			t.Errorf("with --request-timeout %v, got %v, want %v", flag, got, want)
		}
	}
}
