package comparison

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
)

const (
	customGroup   = "custom.metrics.k8s.io"
	externalGroup = "external.metrics.k8s.io"
)

// An api holds the two providers of an API group.
type api struct{ registered, rollcall provider }

// A provider serves one version of an API group.
type provider struct {
	name    string
	client  rest.Interface
	version string
	// err is set if the provider cannot take part in a comparison. It names the remedy.
	err error
	// isRollcall is set for a registered provider that is Rollcall itself.
	isRollcall bool
}

// An apiService is the spec of an APIService.
type apiService struct {
	Service         types.NamespacedName
	Version         string
	VersionPriority int
}

// api returns the providers of a group. It checks them on the first call.
func (c *comparer) api(ctx context.Context, group string) api {
	if known, ok := c.apis[group]; ok {
		return known
	}
	versions := []string{"v1beta2", "v1beta1"}
	chartSection := "customMetrics"
	if group == externalGroup {
		versions = []string{"v1beta1"}
		chartSection = "externalMetrics"
	}
	c.apis[group] = api{
		registered: c.registeredProvider(ctx, group, versions, chartSection),
		rollcall:   c.rollcallProvider(ctx, group, versions[0], chartSection),
	}
	return c.apis[group]
}

// registeredProvider returns the provider to which the API server sends the controller's requests.
func (c *comparer) registeredProvider(ctx context.Context, group string, versions []string, chartSection string) provider {
	preferred, err := c.preferredService(ctx, group, versions)
	switch {
	case err != nil:
		return provider{err: fmt.Errorf("cannot find the provider of %s: %w", group, err)}
	case preferred == nil:
		return provider{err: fmt.Errorf("no provider of %s is registered, so its autoscalers have no values; to register Rollcall, set the chart's values %[2]s.enabled=true,%[2]s.apiService.create=true", group, chartSection)}
	case preferred.Service == c.cfg.Service:
		return provider{isRollcall: true, err: fmt.Errorf("the registered provider of %s is Rollcall itself, so there is nothing to compare it with; check the autoscalers with kubectl get hpa -A", group)}
	}
	return provider{name: preferred.Service.String(), client: c.cfg.Cluster.CoreV1().RESTClient(), version: preferred.Version}
}

// preferredService returns the APIService of the group's preferred version, or nil if the group has none.
// The versions must be sorted with the newest first.
func (c *comparer) preferredService(ctx context.Context, group string, versions []string) (*apiService, error) {
	var preferred *apiService
	for _, version := range versions {
		var object struct{ Spec apiService }
		get := c.cfg.Cluster.CoreV1().RESTClient().Get().AbsPath("/apis/apiregistration.k8s.io/v1/apiservices", version+"."+group)
		err := getJSON(ctx, get, &object)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if preferred == nil || object.Spec.VersionPriority > preferred.VersionPriority {
			preferred = &object.Spec
		}
	}
	return preferred, nil
}

// rollcallProvider returns the aggregator as a provider.
func (c *comparer) rollcallProvider(ctx context.Context, group, version, chartSection string) provider {
	err := getJSON(ctx, c.cfg.Rollcall.Get().AbsPath("/apis", group), new(metav1.APIGroup))
	switch {
	case apierrors.IsNotFound(err):
		return provider{err: fmt.Errorf("the aggregator does not serve %s; to serve it beside another provider, set the chart's values %[2]s.enabled=true,%[2]s.apiService.create=false", group, chartSection)}
	case apierrors.IsUnauthorized(err), apierrors.IsForbidden(err):
		return provider{err: fmt.Errorf("the aggregator does not accept your credentials: %w; use a token or a client certificate of the cluster itself, not of a proxy in front of it", err)}
	case err != nil:
		return provider{err: fmt.Errorf("cannot read %s from the aggregator: %w", group, err)}
	}
	return provider{name: "Rollcall", client: c.cfg.Rollcall, version: version}
}
