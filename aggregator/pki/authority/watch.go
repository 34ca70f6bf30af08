package authority

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// A Watch detects changes of the three objects of a [Keeper]. It is safe for concurrent use.
type Watch struct {
	Secrets    watcher.Client[*core.SecretList]
	ConfigMaps watcher.Client[*core.ConfigMapList]
	Metrics    *watcher.Metrics
	Log        *slog.Logger

	// These are set while the watch of an object works.
	authority, gossip, trust atomic.Bool
	changed                  atomic.Bool
}

// Run watches until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { watchObject[core.Secret](ctx, w, w.Secrets, "secrets", AuthoritySecret, &w.authority) })
	running.Go(func() { watchObject[core.Secret](ctx, w, w.Secrets, "secrets", GossipSecret, &w.gossip) })
	running.Go(func() { watchObject[core.ConfigMap](ctx, w, w.ConfigMaps, "configmaps", TrustConfigMap, &w.trust) })
	running.Wait()
}

func watchObject[O any, L runtime.Object](ctx context.Context, w *Watch, client watcher.Client[L], resource, name string, works *atomic.Bool) {
	one := watcher.New(resource, func() string { return name + " is polled" }, w.Log, w.Metrics)
	one.Notify(func(f *watcher.Failure) { works.Store(f == nil) })
	// The manifests of ddd9cfb grant only get and update.
	from := watcher.Source[L]{Client: client, Optional: true}
	watcher.RunOne(ctx, one, from, name, func(*O) { w.changed.Store(true) })
}

// needsRead reports whether an object may have changed since the last call. w may be nil.
func (w *Watch) needsRead() bool {
	if w == nil {
		return true
	}
	works := w.authority.Load() && w.gossip.Load() && w.trust.Load()
	return w.changed.Swap(false) || !works
}
