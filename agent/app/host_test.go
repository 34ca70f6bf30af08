package app

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestLocalPortRefusesForeignHost(t *testing.T) {
	a := newAgent(t, "--node-name=node-1", "--kubelet-address=127.98.1.4", "--gossip-bind=127.98.1.4", "--gossip-advertise=127.98.1.4", "--data-dir="+t.TempDir(),
		"--peer-listen=127.98.1.4:9810", "--local-listen=127.98.1.4:9811", "--metrics-listen=127.98.1.4:9812",
		"--enrol=127.98.1.2:9810", "--tls-ca-file=none", "--gossip-key-file=none")
	local := a.servers()[1].Handler
	for url, want := range map[string]int{
		"http://localhost:9811/debug/config":     http.StatusOK,
		"http://127.0.0.1:9811/debug/config":     http.StatusOK,
		"http://other.example:9811/debug/config": http.StatusForbidden,
		"http://other.example:9811/api/v1/node":  http.StatusForbidden,
	} {
		r := httptest.NewRequest(http.MethodGet, url, nil)
		r.RemoteAddr = "127.0.0.1:40000"
		w := httptest.NewRecorder()
		local.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: status %d, want %d", url, w.Code, want)
		}
	}
}
