package watcher

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// PermissionEvery is how often the permission for an optional [Source] is checked while it
// is missing.
const PermissionEvery = 30 * time.Second

// retryEvery is the interval between permission checks that fail for another reason.
const retryEvery = 5 * time.Second

// Forbidden reports whether the source is optional and the permission to list it is missing.
func (w *Watcher) Forbidden() bool { return w.forbidden.Load() }

// awaitPermission returns once list succeeds, or ctx ends. It reports no
// failures, because the watchers of required sources already report an outage.
func (w *Watcher) awaitPermission(ctx context.Context, list func(context.Context) error) {
	for {
		limited, cancel := context.WithTimeout(ctx, listTimeout*time.Second)
		err := list(limited)
		cancel()
		wait := retryEvery
		switch {
		case err == nil:
			w.forbidden.Store(false)
			return
		case apierrors.IsForbidden(err):
			wait = PermissionEvery
			if !w.forbidden.Swap(true) {
				w.log.Info("no permission for an optional resource, which the current manifests grant", "resource", w.resource, "meanwhile", w.impact())
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}
