package routes

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
)

// A server is an API server that can have the definition of IngressRoutes. Like a real one, it checks rights first.
type server struct{ isInstalled, isGranted atomic.Bool }

func (s *server) RoundTrip(r *http.Request) (*http.Response, error) {
	const group = "/apis/traefik.io/v1alpha1"
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	isDiscovery := strings.Count(r.URL.Path, "/") == 3
	exists := s.isInstalled.Load() && (r.URL.Path == group || r.URL.Path == group+"/ingressroutes")
	switch {
	case !isDiscovery && !s.isGranted.Load():
		w.WriteHeader(http.StatusForbidden)
	case !exists:
		w.WriteHeader(http.StatusNotFound)
	case isDiscovery:
		_, _ = w.WriteString(`{"resources": [{"name": "ingressroutes"}]}`)
	case r.URL.Query().Has("watch"):
		events, sender := io.Pipe()
		context.AfterFunc(r.Context(), func() { _ = sender.Close() })
		return &http.Response{StatusCode: http.StatusOK, Header: w.Header(), Body: events}, nil
	default:
		_, _ = w.WriteString(`{"apiVersion": "traefik.io/v1alpha1", "kind": "IngressRouteList", "metadata": {"resourceVersion": "1"}, "items": [{
			"metadata": {"namespace": "shop", "name": "new"},
			"spec": {"routes": [{"services": [{"name": "down", "port": 80}, {"name": "cart", "port": 80}]}]}}]}`)
	}
	return w.Result(), nil
}

func TestDefinitionAndRightArriveLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var api server
		var log bytes.Buffer
		client := &rest.Config{Host: "http://api.test", Transport: &api, QPS: -1}
		w := &Watches{
			Index: serving.NewIndex(nil), Custom: dynamic.NewForConfigOrDie(client), Discovery: discovery.NewDiscoveryClientForConfigOrDie(client).RESTClient(),
			Metrics: watcher.NewMetrics(prometheus.NewRegistry()), Log: slog.New(slog.NewTextHandler(&log, nil)),
		}
		loadObjects(t, w.Index, nil)
		w.Index.ReplaceRoutes(serving.Ingresses, nil)
		var running sync.WaitGroup
		running.Go(func() { w.Run(t.Context()) })
		t.Cleanup(running.Wait)

		want := func(unwatched string, owners, logLines int) {
			t.Helper()
			time.Sleep(2 * watcher.PermissionEvery)
			synctest.Wait()
			if got := w.Index.Unwatched(serving.ByTraefik); got != unwatched {
				t.Errorf("got %q, want %q", got, unwatched)
			}
			if got := w.Index.OwnersOfBackend(serving.ByTraefik, "", "shop-down-80@kubernetescrd"); len(got) != owners {
				t.Errorf("got the owners %v, want %d", got, owners)
			}
			if failing := w.Metrics.Failing(); len(failing) > 0 {
				t.Errorf("these watches count as failing: %v", failing)
			}
			if strings.Count(log.String(), "\n") != logLines {
				t.Errorf("want %d lines in the log:\n%s", logLines, &log)
			}
		}
		want("", 0, 0)
		api.isInstalled.Store(true)
		want("Rollcall may not list IngressRoutes", 0, 1)
		if got := w.Index.Unwatched(serving.ByEnvoy); got != "" {
			t.Errorf("Envoy needs no IngressRoutes, but got %q", got)
		}
		api.isGranted.Store(true)
		want("", 1, 1)
	})
}
