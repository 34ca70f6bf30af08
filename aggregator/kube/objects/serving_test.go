package objects

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestServing(t *testing.T) {
	index := serving.NewIndex(nil)
	index.ReplaceServices(nil)
	inCluster(t, Config{Serving: index, Namespaces: []string{"shop"}}, func(f *fixture) {
		deployment := func(threshold string) *appsv1.Deployment {
			d := &appsv1.Deployment{ObjectMeta: meta("web", "")}
			d.Annotations = map[string]string{serving.ThresholdAnnotation: threshold}
			return d
		}
		want := func(kind state.Kind, threshold float64) {
			t.Helper()
			f.wait(2 * correctEvery)
			owner, _ := index.OwnerOfPod("shop", "web-1")
			if got := index.Workload("shop", owner).ErrorThreshold; owner.Kind != kind || got != threshold {
				t.Errorf("got %v with %v, want a %q with %v", owner, got, kind, threshold)
			}
		}
		unserved := pod("web-1", "")
		unserved.Namespace = "bank"
		web := pod("web-1", "ReplicaSet/web-5d8f", "pod-template-hash", "5d8f")
		web.Annotations = map[string]string{serving.ThresholdAnnotation: "50%"}
		f.api.Set(unserved, web, deployment("25%"))
		f.start()
		want(state.KindDeployment, 0.25)
		if _, ok := index.OwnerOfPod("bank", "web-1"); ok || index.Unknown() != "" {
			t.Errorf("the index has an unserved pod, or %q", index.Unknown())
		}

		f.api.Set(deployment("off"))
		want(state.KindDeployment, 1)
		f.api.Remove(deployment("off"))
		want(state.KindDeployment, 0.5)
		f.api.Set(&appsv1.ReplicaSet{ObjectMeta: meta("web-5d8f", "Rollout/web")})
		want("Rollout", 0.5)
		f.api.Remove(web)
		want("", 0)

		f.api.SetDown(true)
		f.wait(time.Minute)
		if got := index.Unknown(); got != "Rollcall cannot watch Pods" {
			t.Errorf("without the API server: got %q", got)
		}
		f.api.SetDown(false)
		f.wait(time.Minute)
		if got := index.Unknown(); got != "" {
			t.Errorf("after the outage: got %q", got)
		}
	})
}
