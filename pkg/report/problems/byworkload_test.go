package problems

import (
	"fmt"
	"maps"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestByWorkload(t *testing.T) {
	f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Nodes: map[string]*state.Object{}}
	backOff := status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 4, Last: ended("Error", 1, 30, 20)}
	f.pod("cart-0", backOff)
	f.pod("cart-1", backOff)
	for _, name := range []string{"db", "web", "fine"} {
		f.pod(name + "-0").Owners = []state.Owner{{Kind: state.KindStatefulSet, Name: name}}
	}
	f.Pods[Name{"shop", "db-0"}].Pod.Spec.Claims = []state.Claim{{Name: "data"}}
	report := f.pod("report-1-x")
	report.Owners = []state.Owner{{Kind: state.KindJob, Name: "report-1"}, {Kind: state.KindCronJob, Name: "report"}}
	report.Pod.Phase = "Failed"
	f.node("n2", "False", 900)
	fire := func(name string, kind state.Kind, object string) {
		f.Alerts = append(f.Alerts, Firing{Name: name, Object: state.Ref{Kind: kind, Namespace: "shop", Name: object}})
	}
	fire("ContainerCrashLooping", state.KindPod, "cart-0")
	fire("SlowDisk", state.KindClaim, "data")
	fire("HighLag", state.KindPod, "db-0") // The list of problems has one entry for both.
	fire("HighLag", state.KindPod, "web-0")
	fire("JobFailed", state.KindJob, "report-1")
	fire("JobFailed", state.KindJob, "without-pods")
	fire("QuotaAlmostUsed", state.KindQuota, "fine")
	fire("ScrapeTargetDown", "", "")

	got := map[string]string{}
	for w, all := range ByWorkload(f) {
		for _, p := range all {
			got[string(w.Kind)+"/"+w.Name] += fmt.Sprint(p.Type, " ", p.Count, p.Alerts)
		}
	}
	want := map[string]string{
		"StatefulSet/cart": "crash_loop 2 [ContainerCrashLooping]",
		"StatefulSet/db":   "alert 1 [SlowDisk]alert 1 [HighLag]",
		"StatefulSet/web":  "alert 1 [HighLag]",
		"CronJob/report":   "alert 1 [JobFailed]",
		"Job/without-pods": "alert 1 [JobFailed]",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
