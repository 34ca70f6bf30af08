package watcher

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// PermissionEvery is how often the permission for an optional [Source] is checked while it
// is missing, or while the API server does not serve the resource.
const PermissionEvery = 30 * time.Second

// retryEvery is the interval between permission checks that fail for another reason.
const retryEvery = 5 * time.Second

// Forbidden reports whether the source is optional and the permission to list it is missing.
func (w *Watcher) Forbidden() bool { return w.forbidden.Load() }

// awaitPermission returns once list succeeds, or ctx ends. It neither counts nor logs
// an outage, because the watchers of required sources already do.
func (w *Watcher) awaitPermission(ctx context.Context, isOftenAbsent bool, list func(context.Context) error) {
	absenceLevel := slog.LevelInfo
	if isOftenAbsent {
		absenceLevel = slog.LevelDebug
	}
	since, absent := time.Now(), false
	for {
		limited, cancel := context.WithTimeout(ctx, listTimeout*time.Second)
		err := list(limited)
		cancel()
		wait := retryEvery
		wasUnchecked := w.unchecked.Swap(nil)
		switch {
		case err == nil:
			w.forbidden.Store(false)
			return
		case apierrors.IsForbidden(err):
			wait = PermissionEvery
			if !w.forbidden.Swap(true) {
				w.log.Info("no permission for an optional resource, which the current manifests grant", "resource", w.resource, "meanwhile", w.impact())
			}
		case apierrors.IsNotFound(err):
			wait = PermissionEvery
			if !absent {
				w.log.Log(ctx, absenceLevel, "the API server does not serve an optional resource", "resource", w.resource, "meanwhile", w.impact())
			}
			absent = true
		default:
			w.unchecked.Store(cmp.Or(wasUnchecked, &Failure{Verb: verbList, Since: time.Now(), Err: err}))
		}
		if ctx.Err() == nil {
			w.notify(&Failure{Verb: verbList, Since: since, Err: err})
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}
