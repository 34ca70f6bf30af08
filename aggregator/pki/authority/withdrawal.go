package authority

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Kubernetes waits 5 s before it deletes the contents of a terminating namespace, including
// the aggregators' permissions. withdraw first waits for withdrawAfter, so that a client
// that deletes the APIService itself, as kubectl delete -k does, still finds it.
const (
	withdrawAfter = 3 * time.Second
	withdrawEvery = time.Second
)

// withdraw deletes the APIService once the aggregators' namespace is being deleted, unless
// it points to another Service. It would outlive the aggregators, and an unavailable API
// blocks the deletion of namespaces, including this one. An aggregator's shutdown does not
// trigger this, because that happens in every update.
func (r *apiService) withdraw(ctx context.Context, deleting <-chan struct{}) {
	select {
	case <-ctx.Done():
		return
	case <-deleting:
	}
	// Continue until ctx ends, because the APIService may be applied again too early.
	for wait := withdrawAfter; ; wait = withdrawEvery {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		o := r.latest()
		if o == nil || !r.isOurs(o) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, readTimeout)
		err := r.services.Delete(limited, o.Name, meta.DeleteOptions{
			Preconditions: &meta.Preconditions{UID: &o.UID, ResourceVersion: &o.ResourceVersion}, // it may point to another Service by now
		})
		cancel()
		switch {
		case err == nil:
			r.log.Info("APIService deleted, as the namespace is being deleted", "apiservice", r.name)
		case !apierrors.IsConflict(err) && !apierrors.IsNotFound(err): // the watch will deliver the current state
			r.log.Warn("APIService not deleted, which keeps the namespace from being deleted; trying again", "apiservice", r.name, "err", err)
		}
	}
}
