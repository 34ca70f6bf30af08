package authority

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/flowcontrol"
	registration "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// The APIServices that route an API group to a Service, one for each version.
const (
	apiServiceV1beta1 = "v1beta1.metrics.k8s.io"
	apiServiceV1      = "v1.metrics.k8s.io"

	apiServiceCustomV1beta1 = "v1beta1.custom.metrics.k8s.io"
	apiServiceCustomV1beta2 = "v1beta2.custom.metrics.k8s.io"

	apiServiceExternalV1beta1 = "v1beta1.external.metrics.k8s.io"
)

// An apiGroup is an API group that aggregators serve.
type apiGroup struct {
	name string
	// helmValue is the section of the chart's values for the group's APIServices and the rights to them.
	helmValue string
}

// grant names the permission that an aggregator needs, for error messages.
func (g apiGroup) grant() string {
	return "apiservices (apiregistration.k8s.io), as the Helm value " + g.helmValue + ".enabled does"
}

// Another controller may keep reverting our updates. They are therefore rate limited, to a
// burst of changesAtOnce and then one per changeEvery.
const (
	changesAtOnce = 10
	changeEvery   = 10 * time.Second
)

// An apiService keeps the CAs current in one APIService.
type apiService struct {
	name  string
	group apiGroup
	// optional is true if the RBAC rules of a release do not cover this name. A missing read
	// permission is then not reported as a problem.
	optional bool
	services APIServices
	ours     string // the Service, NAMESPACE/NAME
	keeper   *Keeper
	log      *slog.Logger
	watcher  *watcher.Watcher
	changes  flowcontrol.RateLimiter
	changed  chan struct{} // signals a change since the last reconcile

	mu     sync.Mutex
	object *registration.APIService // last known state; nil: absent
	listed bool                     // false until the first list
	err    error                    // of the last reconcile

	// Log state, used only by run: the Service that was logged last, and the time of the
	// last warning.
	loggedService string
	logged        time.Time
}

// run reconciles whenever the object or the CAs change, and retries periodically until the
// object is settled.
func (r *apiService) run(ctx context.Context) {
	for {
		_, published := r.keeper.Published() // before reconcile, so that no change is missed
		settled, err := r.reconcile(ctx)
		if ctx.Err() != nil {
			return
		}
		r.report(err)
		var again <-chan time.Time
		if !settled {
			again = time.After(every)
		}
		select {
		case <-ctx.Done():
			return
		case <-r.changed:
		case <-published:
		case <-again:
		}
	}
}

// reconcile updates the object's CA bundle if necessary. settled is true if there is nothing
// to do until the object or the CAs change.
func (r *apiService) reconcile(ctx context.Context) (settled bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	o := r.latest()
	want, _ := r.keeper.Published()
	if o == nil || !r.isOurs(o) || want == "" || trusts(o, want) {
		return true, nil
	}
	// Another aggregator may have published a newer CA. In that case, wait until this
	// aggregator has read it.
	c, err := r.keeper.cfg.ConfigMaps.Get(ctx, TrustConfigMap, meta.GetOptions{})
	if err != nil {
		return false, fmt.Errorf("read ConfigMap %s: %w", TrustConfigMap, withManifestHint(err))
	}
	if c.Data[bundleKey] != want {
		return false, nil
	}
	if !r.changes.TryAccept() {
		return false, fmt.Errorf("another client keeps reverting spec.caBundle or spec.insecureSkipTLSVerify of APIService %s; find it with kubectl get apiservice %s -o yaml --show-managed-fields", r.name, r.name)
	}
	o = o.DeepCopy()
	o.Spec.CABundle, o.Spec.InsecureSkipTLSVerify = []byte(want), false
	_, err = r.services.Update(ctx, o, meta.UpdateOptions{})
	switch {
	case err == nil:
		r.log.Info("the API server trusts this fleet's CA", "apiservice", r.name)
		return false, nil // until the watch shows it
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return false, nil // the watch will deliver the current state
	}
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("%w; grant this aggregator's service account update on %s", err, r.group.grant())
	}
	return false, fmt.Errorf("put the CA into APIService %s: %w", r.name, err)
}

// isOurs reports whether o points to the aggregators' Service.
func (r *apiService) isOurs(o *registration.APIService) bool { return serviceOf(o) == r.ours }

// latest returns the last known object, or nil if it is absent or unknown.
func (r *apiService) latest() *registration.APIService {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.object
}

// setObject stores the current object and wakes run.
func (r *apiService) setObject(o *registration.APIService) {
	r.mu.Lock()
	r.object, r.listed = o, true
	r.mu.Unlock()
	select {
	case r.changed <- struct{}{}:
	default: // a signal is already pending
	}
}

// serviceOf returns o's Service as NAMESPACE/NAME, or "" if the API server serves the API
// itself.
func serviceOf(o *registration.APIService) string {
	if o.Spec.Service == nil {
		return ""
	}
	return o.Spec.Service.Namespace + "/" + o.Spec.Service.Name
}

// trusts reports whether o verifies certificates against exactly this bundle.
func trusts(o *registration.APIService, bundle string) bool {
	return string(o.Spec.CABundle) == bundle && !o.Spec.InsecureSkipTLSVerify
}
