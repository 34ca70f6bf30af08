package authority

import (
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
)

func TestObjectsAreReadAfterChangesOrWithoutAWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const secrets = "/api/v1/secrets"
		named := func(name string) meta.ObjectMeta { return meta.ObjectMeta{Namespace: "rollcall", Name: name} }
		objects := []watchertest.Object{
			&core.Secret{ObjectMeta: named(AuthoritySecret)}, &core.Secret{ObjectMeta: named(GossipSecret)}, &core.ConfigMap{ObjectMeta: named(TrustConfigMap)},
		}
		api := watchertest.New(t)
		api.Set(objects...)
		api.Intercept(secrets, watchertest.Status(apierrors.NewForbidden(core.Resource("secrets"), "", nil)))
		client := kubernetes.NewForConfigOrDie(api.Config()).CoreV1()
		k, _ := keeper(newStore(), "aggregator-1")
		k.report(nil)
		k.cfg.Watch = &Watch{
			Secrets: client.Secrets(""), ConfigMaps: client.ConfigMaps(""),
			Metrics: watcher.NewMetrics(prometheus.NewRegistry()), Log: slog.New(slog.DiscardHandler),
		}
		var running sync.WaitGroup
		running.Go(func() { k.cfg.Watch.Run(t.Context()) })
		t.Cleanup(running.Wait)
		wantWait := func(when string, want time.Duration) {
			t.Helper()
			began := time.Now()
			k.awaitRead(t.Context())
			if got := time.Since(began); got != want {
				t.Errorf("%s, the next read follows after %v, want %v", when, got, want)
			}
		}

		wantWait("at first", every)
		wantWait("without the permission", every)
		api.Intercept(secrets, nil)
		time.Sleep(watcher.PermissionEvery)
		wantWait("after the lists", every)
		wantWait("without a change", time.Minute)
		for _, o := range objects {
			api.Set(o)
			wantWait("after a change of "+o.GetName(), every)
		}
		api.SetDown(true)
		wantWait("during an outage", every)
	})
}
