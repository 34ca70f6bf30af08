package app_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestForeignHost(t *testing.T) {
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig, []byte(nobody), 0o600); err != nil {
		t.Fatal(err)
	}
	const loopback, pod = "127.0.0.1:40000", "192.0.2.9:40000"
	for name, test := range map[string]struct {
		flags, server, path, client, host string
		refusal                           string // a part of the response, or "" if the request is served
	}{
		"debug port, a website":     {"", "debug", "/debug/config", loopback, "other.example", "use localhost"},
		"debug port, localhost":     {"", "debug", "/debug/config", loopback, "localhost:9811", ""},
		"by default, a sidecar":     {"", "api", "/healthz", loopback, "rollcall-aggregator.rollcall:8000", ""},
		"checked, a website":        {"--check-host", "api", "/api/v1/node", loopback, "other.example", "--check-host=false"},
		"checked, a forwarded port": {"--check-host", "api", "/healthz", loopback, "127.0.0.1:8000", ""},
		"checked, a pod":            {"--check-host", "api", "/healthz", pod, "rollcall-aggregator.rollcall:8000", ""},
	} {
		t.Run(name, func(t *testing.T) {
			a := withFlags(t, append(strings.Fields(test.flags), "--name=aggregator-1", "--own-namespace=rollcall", "--kubeconfig="+kubeconfig, "--authority", "--expected-nodes=kubernetes",
				"--gossip-bind=127.98.2.2", "--gossip-advertise=127.98.2.2", "--listen=127.98.2.2:8000", "--debug-listen=127.98.2.2:9811",
				"--metrics-listen=127.98.2.2:9812", "--enrol-listen=127.98.2.2:9810", "--prometheus-compat-listen=")...)
			r := httptest.NewRequest(http.MethodGet, test.path, nil)
			r.RemoteAddr = test.client
			r.Host = test.host
			w := httptest.NewRecorder()
			a.Handlers()[test.server].ServeHTTP(w, r)
			want := http.StatusOK
			if test.refusal != "" {
				want = http.StatusForbidden
			}
			if w.Code != want || !strings.Contains(w.Body.String(), test.refusal) {
				t.Errorf("got %d %.200s, want %d with %q", w.Code, w.Body, want, test.refusal)
			}
		})
	}
}
