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
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"
)

// echo provides custom metrics whose names repeat the request.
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

func TestCustomMetrics(t *testing.T) {
	const group = "/apis/custom.metrics.k8s.io"
	c := newCluster(t)
	c.grants = map[string][]string{"alice": {"queue/shop"}}
	s := newServed(t, c, nil, nil)
	s.cfg.Custom = echo{}
	s.start(t)
	defer s.stop()
	s.install(t)
	want := func(user *tls.Certificate, path string, code int, part string) {
		t.Helper()
		if got := s.request(t, http.MethodGet, path, user); got.StatusCode != code || !strings.Contains(got.body, part) {
			t.Errorf("%s: got %d %.500s, want %d with %s", path, got.StatusCode, got.body, code, part)
		}
	}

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
}
