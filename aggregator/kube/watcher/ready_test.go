package watcher_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

func TestCheckServer(t *testing.T) {
	const noResponse = 0
	for status, isDown := range map[int]bool{
		http.StatusOK: false, http.StatusUnauthorized: false, http.StatusForbidden: false, http.StatusNotFound: false, http.StatusTooManyRequests: false,
		http.StatusInternalServerError: true, http.StatusBadGateway: true, noResponse: true,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if status == noResponse {
				panic(http.ErrAbortHandler)
			}
			http.Error(w, "a text", status)
		}))
		client := kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL, Transport: server.Client().Transport})
		if err := watcher.CheckServer(t.Context(), client.CoreV1()); (err != nil) != isDown {
			t.Errorf("status %d: got %v", status, err)
		}
		server.Close()
	}
}

func TestUnreadyServerThatServesIsNotDown(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			http.Error(w, "[-]informer-sync failed", http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"kind": "NodeList", "apiVersion": "v1"}`))
	}))
	defer server.Close()
	client := kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL, Transport: server.Client().Transport})
	if err := watcher.CheckServer(t.Context(), client.CoreV1()); err != nil {
		t.Error(err)
	}
}
