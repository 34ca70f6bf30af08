package objects

import (
	"net/http"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func (f *fixture) wantOwners(pod, want string) {
	f.Helper()
	got := "no pod"
	if _, o, ok := f.recorder.Current(state.KindPod, "shop", pod); ok {
		got = ""
		for _, owner := range o.Owners {
			got += "/" + string(owner.Kind) + "/" + owner.Name
		}
	}
	if got != want {
		f.Errorf("%s has the owners %q, want %q", pod, got, want)
	}
}

func TestOwners(t *testing.T) {
	inCluster(t, Config{}, func(f *fixture) {
		rollout := &appsv1.ReplicaSet{ObjectMeta: meta("web-5d8f", "Rollout/web")}
		f.api.Set(
			rollout, pod("rollout", "ReplicaSet/web-5d8f", "pod-template-hash", "5d8f"),
			&appsv1.ReplicaSet{ObjectMeta: meta("bare-5d8f", "")}, pod("bare", "ReplicaSet/bare-5d8f", "pod-template-hash", "5d8f"),
			&batchv1.Job{ObjectMeta: meta("by-hand", "CronJob/report")}, pod("cron", "Job/by-hand"),
			&batchv1.Job{ObjectMeta: meta("backup-20260101", "")}, pod("job", "Job/backup-20260101"),
			pod("unknown-set", "ReplicaSet/api-77c4", "pod-template-hash", "77c4"), pod("other-hash", "ReplicaSet/api-77c4"),
			pod("unknown-job", "Job/report-29000000"), pod("stateful", "StatefulSet/db"), pod("alone", ""),
		)
		f.start()
		for pod, want := range map[string]string{
			"rollout": "/ReplicaSet/web-5d8f/Rollout/web", "bare": "/ReplicaSet/bare-5d8f",
			"cron": "/Job/by-hand/CronJob/report", "job": "/Job/backup-20260101",
			"unknown-set": "/ReplicaSet/api-77c4/Deployment/api", "other-hash": "/ReplicaSet/api-77c4",
			"unknown-job": "/Job/report-29000000/CronJob/report", "stateful": "/StatefulSet/db", "alone": "",
		} {
			f.wantOwners(pod, want)
		}

		// A pod outlives its controller.
		f.api.Remove(rollout)
		f.wait(time.Second)
		f.api.Set(pod("rollout", "ReplicaSet/web-5d8f", "pod-template-hash", "5d8f", "changed", "yes"))
		// One controller arrives after its pods, and another is adopted.
		f.api.Set(&appsv1.ReplicaSet{ObjectMeta: meta("api-77c4", "Rollout/api")}, &appsv1.ReplicaSet{ObjectMeta: meta("bare-5d8f", "Deployment/new")})
		f.wait(2 * correctEvery)
		f.wantOwners("rollout", "/ReplicaSet/web-5d8f/Rollout/web")
		f.wantOwners("unknown-set", "/ReplicaSet/api-77c4/Rollout/api")
		f.wantOwners("other-hash", "/ReplicaSet/api-77c4/Rollout/api")
		f.wantOwners("bare", "/ReplicaSet/bare-5d8f/Deployment/new")
	})
}

func TestPodsDoNotWaitForOwners(t *testing.T) {
	for name, c := range map[string]struct {
		respond watchertest.Interceptor
		wait    time.Duration
	}{
		"forbidden": {forbidden(), 0},
		"absent":    {func(w http.ResponseWriter, r *http.Request) bool { http.NotFound(w, r); return true }, 0},
		"slow":      {func(_ http.ResponseWriter, r *http.Request) bool { <-r.Context().Done(); return true }, ownersWait},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, Config{}, func(f *fixture) {
				f.api.Set(&appsv1.ReplicaSet{ObjectMeta: meta("web-5d8f", "Rollout/web")}, pod("web", "ReplicaSet/web-5d8f"))
				f.api.Intercept(watchertest.ReplicaSetsPath, c.respond)
				f.start()
				f.wait(c.wait)
				f.wantOwners("web", "/ReplicaSet/web-5d8f")
				f.api.Intercept(watchertest.ReplicaSetsPath, nil)
				f.wait(time.Minute)
				f.wantOwners("web", "/ReplicaSet/web-5d8f/Rollout/web")
			})
		})
	}
}
