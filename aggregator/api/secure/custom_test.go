package secure

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"
	external "k8s.io/metrics/pkg/apis/external_metrics"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"
)

// echo provides custom and external metrics whose names repeat the request.
type echo struct{}

func (echo) GetMetricByName(_ context.Context, name types.NamespacedName, info provider.CustomMetricInfo, series kubelabels.Selector) (*custom.MetricValue, error) {
	return &custom.MetricValue{Metric: custom.MetricIdentifier{Name: fmt.Sprint(name, info, series)}}, nil
}

func (echo) GetMetricBySelector(context.Context, string, kubelabels.Selector, provider.CustomMetricInfo, kubelabels.Selector) (*custom.MetricValueList, error) {
	return nil, apierrors.NewServiceUnavailable("the target is down")
}

func (echo) ListAllMetrics() []provider.CustomMetricInfo {
	return []provider.CustomMetricInfo{{GroupResource: schema.GroupResource{Resource: "pods"}, Metric: "queue"}}
}

func (echo) GetExternalMetric(_ context.Context, namespace string, series kubelabels.Selector, info provider.ExternalMetricInfo) (*external.ExternalMetricValueList, error) {
	if info.Metric == "down" {
		return nil, apierrors.NewServiceUnavailable("the target is down")
	}
	value := external.ExternalMetricValue{MetricName: fmt.Sprintf("%s %s %s", namespace, info.Metric, series)}
	return &external.ExternalMetricValueList{Items: []external.ExternalMetricValue{value}}, nil
}

func (echo) ListAllExternalMetrics() []provider.ExternalMetricInfo {
	return []provider.ExternalMetricInfo{{Metric: "queue"}}
}

// wantResponse returns a function that checks the status and a part of the body of a response.
func wantResponse(t *testing.T, s *served) func(user *tls.Certificate, path string, code int, part string) {
	return func(user *tls.Certificate, path string, code int, part string) {
		t.Helper()
		if got := s.request(t, http.MethodGet, path, user); got.StatusCode != code || !strings.Contains(got.body, part) {
			t.Errorf("%s: got %d %.500s, want %d with %s", path, got.StatusCode, got.body, code, part)
		}
	}
}

func TestCustomMetrics(t *testing.T) {
	const group = "/apis/custom.metrics.k8s.io"
	c := newCluster(t)
	c.grants = map[string][]string{"alice": {"queue/shop"}}
	s := newServed(t, c, nil, nil)
	s.cfg.Custom = echo{}
	s.start(t)
	defer s.stop()
	s.install(t)
	want := wantResponse(t, s)

	autoscaler := c.clients.client(t, "autoscaler")
	want(autoscaler, group+"/v1beta2/namespaces/shop/services/web/a:b?metricLabelSelector=c%3Dd", http.StatusOK, `"name":"shop/web services/a:b(namespaced) c=d"`)
	want(autoscaler, group+"/v1beta2/namespaces/bank/metrics/queue", http.StatusOK, `"name":"/bank namespaces/queue "`)
	want(autoscaler, group+"/v1beta2/namespaces/blog/pods/*/queue", http.StatusServiceUnavailable, "the target is down")
	if got := c.reviews.Load(); got != 1 {
		t.Errorf("got %d reviews, want one for all autoscalers", got)
	}

	alice := c.clients.client(t, "alice")
	want(alice, group+"/v1beta1/namespaces/shop/pods/web/queue", http.StatusOK, `"metricName":"shop/web pods/queue`)
	want(alice, group+"/v1beta1/namespaces/shop/pods/web/sales", http.StatusForbidden, "")
	want(alice, group+"/v1beta1/namespaces/bank/pods/web/queue", http.StatusForbidden, "")

	root := c.clients.client(t, "root", "system:masters")
	want(root, group+"/v1beta2/namespaces/shop/metrics/queue?fieldSelector=metadata.name%3Dbank", http.StatusBadRequest, "")
	want(root, group+"/v1beta1", http.StatusOK, `"pods/queue"`)
	want(root, group+"/v1beta2", http.StatusOK, `"pods/queue"`)
	want(root, "/openapi/v2", http.StatusOK, "PodMetrics")
	want(root, "/openapi/v3"+group+"/v1beta2", http.StatusOK, `"openapi"`)
	want(root, podsPath, http.StatusOK, "PodMetricsList")
	want(root, "/apis/external.metrics.k8s.io/v1beta1", http.StatusNotFound, "")
}

func TestExternalMetrics(t *testing.T) {
	const version = "/apis/external.metrics.k8s.io/v1beta1"
	for _, tt := range []struct {
		name         string
		custom       provider.CustomMetricsProvider
		customStatus int
	}{
		{"alone", nil, http.StatusNotFound},
		{"with custom metrics", echo{}, http.StatusOK},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t)
			c.grants = map[string][]string{"alice": {"queue/shop"}}
			s := newServed(t, c, nil, nil)
			s.cfg.Custom = tt.custom
			s.cfg.External = echo{}
			s.start(t)
			defer s.stop()
			s.install(t)
			want := wantResponse(t, s)

			autoscaler := c.clients.client(t, "autoscaler")
			want(autoscaler, version+"/namespaces/shop/a:b?labelSelector=c%3Dd", http.StatusOK, `"metricName":"shop a:b c=d"`)
			want(autoscaler, version+"/namespaces/bank/queue", http.StatusOK, `"metricName":"bank queue "`)
			want(autoscaler, version+"/namespaces/blog/down", http.StatusServiceUnavailable, "the target is down")
			if got := c.reviews.Load(); got != 1 {
				t.Errorf("got %d reviews, want one for all autoscalers", got)
			}

			alice := c.clients.client(t, "alice")
			want(alice, version+"/namespaces/shop/queue", http.StatusOK, `"kind":"ExternalMetricValueList"`)
			want(alice, version+"/namespaces/shop/sales", http.StatusForbidden, "")
			want(alice, version+"/namespaces/bank/queue", http.StatusForbidden, "")

			root := c.clients.client(t, "root", "system:masters")
			want(root, version+"/queue", http.StatusNotFound, "") // There is no request for all namespaces.
			want(root, version, http.StatusOK, `"name":"queue"`)
			want(root, "/openapi/v2", http.StatusOK, "PodMetrics")
			want(root, "/openapi/v3"+version, http.StatusOK, `"openapi"`)
			want(root, podsPath, http.StatusOK, "PodMetricsList")
			want(root, "/apis/custom.metrics.k8s.io/v1beta2", tt.customStatus, "")
		})
	}
}
