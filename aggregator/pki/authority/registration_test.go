package authority

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	registration "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// allVersions passes each request to the APIService that it names. The APIServices of custom and
// external metrics are nil if they must not be requested.
type allVersions struct{ v1beta1, v1, customV1beta1, customV1beta2, external *apiServices }

// newBothVersions returns the versions of metrics.k8s.io.
func newBothVersions(t *testing.T) allVersions {
	return allVersions{v1beta1: &apiServices{t: t, name: apiServiceV1beta1}, v1: &apiServices{t: t, name: apiServiceV1}}
}

// newBothGroups returns the versions of metrics.k8s.io and custom.metrics.k8s.io.
func newBothGroups(t *testing.T) allVersions {
	s := newBothVersions(t)
	s.customV1beta1 = &apiServices{t: t, name: apiServiceCustomV1beta1}
	s.customV1beta2 = &apiServices{t: t, name: apiServiceCustomV1beta2}
	return s
}

// newWithExternal returns the versions of metrics.k8s.io and external.metrics.k8s.io.
func newWithExternal(t *testing.T) allVersions {
	s := newBothVersions(t)
	s.external = &apiServices{t: t, name: apiServiceExternalV1beta1}
	return s
}

func (b allVersions) of(nameOrSelector string) *apiServices {
	switch strings.TrimPrefix(nameOrSelector, "metadata.name=") {
	case apiServiceV1:
		return b.v1
	case apiServiceCustomV1beta1:
		return b.customV1beta1
	case apiServiceCustomV1beta2:
		return b.customV1beta2
	case apiServiceExternalV1beta1:
		return b.external
	}
	return b.v1beta1
}

func (b allVersions) List(ctx context.Context, opts meta.ListOptions) (*registration.APIServiceList, error) {
	return b.of(opts.FieldSelector).List(ctx, opts)
}

func (b allVersions) Watch(ctx context.Context, opts meta.ListOptions) (watch.Interface, error) {
	return b.of(opts.FieldSelector).Watch(ctx, opts)
}

func (b allVersions) Update(ctx context.Context, o *registration.APIService, opts meta.UpdateOptions) (*registration.APIService, error) {
	return b.of(o.Name).Update(ctx, o, opts)
}

func (b allVersions) Delete(ctx context.Context, name string, opts meta.DeleteOptions) error {
	return b.of(name).Delete(ctx, name, opts)
}

// Each version gets the CAs while it names our Service, whatever the other one names.
func TestRegistrationOfBothVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects, s := newStore(), newBothVersions(t)
		k := looked(t, objects, "aggregator-1")
		r := registeredIn(t, newNamespaces(t), s, k, slog.New(slog.DiscardHandler))
		s.v1.change(metricsServer)
		s.v1beta1.change(rollcall)
		checkTrusted(t, s.v1beta1, objects.bundle())
		if got := r.Status(); s.v1.count() != 0 || !strings.Contains(strings.Join(got.Problems, ""), "v1.metrics.k8s.io names kube-system/metrics-server") {
			t.Errorf("%d updates of metrics-server's v1, status %+v", s.v1.count(), got)
		}

		s.v1.change(rollcall)
		checkTrusted(t, s.v1, objects.bundle())
		if err := k.reconcile(t.Context(), time.Now().Add(lifetime-announce+time.Hour)); err != nil {
			t.Fatal(err)
		}
		checkTrusted(t, s.v1, objects.bundle())
		checkTrusted(t, s.v1beta1, objects.bundle())
		if got := r.Status(); s.v1.count() != 2 || !got.Trusted || !got.V1.Trusted {
			t.Errorf("%d updates of v1, status %+v, of v1 %+v", s.v1.count(), got, got.V1)
		}
	})
}

// The released ClusterRole names only v1beta1. That is no problem, and a later grant is
// noticed without a restart.
func TestRegistrationWithReleasedRBAC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects, s := newStore(), newBothVersions(t)
		s.v1.denied = true
		var logged bytes.Buffer
		r := registeredIn(t, newNamespaces(t), s, looked(t, objects, "aggregator-1"), slog.New(slog.NewTextHandler(&logged, nil)))
		s.v1beta1.change(func(o *registration.APIService) {
			rollcall(o)
			o.Status.Conditions = []registration.APIServiceCondition{{Type: registration.Available, Status: registration.ConditionTrue}}
		})
		checkTrusted(t, s.v1beta1, objects.bundle())
		time.Sleep(time.Hour - time.Second)
		synctest.Wait()
		if got := r.Status(); len(got.Problems) > 0 || !strings.Contains(got.V1.Summary, "may not read") || s.v1.lists != 120 {
			t.Errorf("%d lists of v1 in an hour, status %+v, of v1 %+v", s.v1.lists, got, got.V1)
		}
		if text := logged.String(); strings.Contains(text, "WARN") || strings.Count(text, "no permission") != 1 {
			t.Errorf("logged:\n%s", text)
		}

		s.v1.set(func() { s.v1.denied = false })
		s.v1.change(rollcall)
		time.Sleep(watcher.PermissionEvery)
		checkTrusted(t, s.v1, objects.bundle())
	})
}

func prometheusAdapter(o *registration.APIService) {
	o.Spec.Service = &registration.ServiceReference{Namespace: "monitoring", Name: "prometheus-adapter"}
	o.Spec.InsecureSkipTLSVerify = true
}

func availableRollcall(o *registration.APIService) {
	rollcall(o)
	o.Status.Conditions = []registration.APIServiceCondition{{Type: registration.Available, Status: registration.ConditionTrue}}
}

// The two groups may name different Services, but the versions of one group should not.
func TestRegistrationOfCustomMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects := newStore()
		s := newBothGroups(t)
		r := registeredIn(t, newNamespaces(t), s, looked(t, objects, "aggregator-1"), slog.New(slog.DiscardHandler))
		check := func(got, want string) {
			t.Helper()
			if !strings.Contains(got, want) {
				t.Errorf("got %q, want %q in it", got, want)
			}
		}
		check(r.Status().CustomV1beta2.Summary, "of custom.metrics.k8s.io: there is no APIService v1beta2.custom.metrics.k8s.io. The Helm value customMetrics.apiService.create")

		s.v1beta1.change(metricsServer)
		s.customV1beta1.change(prometheusAdapter)
		s.customV1beta2.change(availableRollcall)
		checkTrusted(t, s.customV1beta2, objects.bundle())
		got := r.Status()
		check(got.Summary, "routes metrics.k8s.io to kube-system/metrics-server")
		check(got.CustomV1beta1.Summary, "routes custom.metrics.k8s.io to monitoring/prometheus-adapter")
		check(got.CustomV1beta2.Summary, "routes custom.metrics.k8s.io to this fleet, and trusts")
		check(strings.Join(got.Problems, ""), "v1beta1.custom.metrics.k8s.io names monitoring/prometheus-adapter, but v1beta2")
		if s.v1beta1.count()+s.customV1beta1.count() != 0 {
			t.Error("another provider's APIService was updated")
		}

		s.customV1beta1.change(availableRollcall)
		checkTrusted(t, s.customV1beta1, objects.bundle())
		if problems := r.Status().Problems; len(problems) > 0 {
			t.Errorf("problems beside metrics-server: %q", problems)
		}
	})
}

func TestRegistrationOfCustomMetricsWithoutRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBothGroups(t)
		s.customV1beta2.denied = true
		r := registeredIn(t, newNamespaces(t), s, looked(t, newStore(), "aggregator-1"), slog.New(slog.DiscardHandler))
		problems := r.Status().Problems
		if len(problems) != 1 || !strings.Contains(problems[0], "the Helm value customMetrics.enabled") {
			t.Errorf("problems %q, want one that names the Helm value", problems)
		}
	})
}

func keda(o *registration.APIService) {
	o.Spec.Service = &registration.ServiceReference{Namespace: "keda", Name: "keda-metrics-apiserver"}
	o.Spec.CABundle = []byte("KEDA's CA")
}

func TestRegistrationOfExternalMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects := newStore()
		s := newWithExternal(t)
		r := registeredIn(t, newNamespaces(t), s, looked(t, objects, "aggregator-1"), slog.New(slog.DiscardHandler))
		check := func(want string) {
			t.Helper()
			synctest.Wait()
			got := r.Status()
			if !strings.Contains(got.ExternalV1beta1.Summary, want) || len(got.Problems) > 0 {
				t.Errorf("got %q with the problems %q, want %q in it", got.ExternalV1beta1.Summary, got.Problems, want)
			}
		}
		check("there is no APIService v1beta1.external.metrics.k8s.io. The Helm value externalMetrics.apiService.create")
		if got := r.Status().CustomV1beta1; got != nil {
			t.Errorf("custom metrics have the status %+v", got)
		}

		s.external.change(keda)
		check("routes external.metrics.k8s.io to keda/keda-metrics-apiserver")
		if s.external.count() != 0 {
			t.Error("KEDA's APIService was updated")
		}

		s.external.change(availableRollcall)
		checkTrusted(t, s.external, objects.bundle())
		check("routes external.metrics.k8s.io to this fleet, and trusts")
	})
}

func TestRegistrationOfExternalMetricsWithoutRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newWithExternal(t)
		s.external.denied = true
		r := registeredIn(t, newNamespaces(t), s, looked(t, newStore(), "aggregator-1"), slog.New(slog.DiscardHandler))
		problems := r.Status().Problems
		if len(problems) != 1 || !strings.Contains(problems[0], "the Helm value externalMetrics.enabled") {
			t.Errorf("problems %q, want one that names the Helm value", problems)
		}
	})
}
