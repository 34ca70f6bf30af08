package kubectl

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
)

func TestErrorNamesTheServerThatFails(t *testing.T) {
	serve := func(handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.URL
	}
	// client-go would retry a closed connection for 10 s, but does not retry a response that is not HTTP.
	down := serve(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = conn.Write([]byte("down\r\n\r\n"))
	})
	downHost := strings.TrimPrefix(down, "http://")
	loadBalancer := serve(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	forbidding := serve(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })

	for name, c := range map[string]struct {
		apiServer, line, want string
		hasGuide              bool
	}{
		"API server is down":      {down, "problems", "no response from the API server at " + downHost, true},
		"its load balancer fails": {loadBalancer, "problems", "the API server returned status 503", true},
		"API server refuses":      {forbidding, "problems", "error: look for aggregators", false},
		"aggregator is down":      {forbidding, "problems --server " + down, "no response from the aggregator at " + downHost, false},
		"--server needs no other": {down, "problems --server " + aggregator(t), "(0)\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			got := call(t.Context(), false, append(strings.Fields(c.line), "--kubeconfig", kubeconfig(t, c.apiServer))...)
			if !strings.Contains(got, c.want) || strings.Contains(got, outageGuide) != c.hasGuide {
				t.Errorf("got %s, want %q, with the guide: %t", got, c.want, c.hasGuide)
			}
		})
	}
}

func TestFailuresOfAnOpenConnection(t *testing.T) {
	const apiServer = "https://api.example:6443"
	for name, c := range map[string]struct{ server, failed, want string }{
		"forwarded port":        {"", "http://127.0.0.1:40000", "no response through the port forwarding of the API server"},
		"silence with --server": {"http://127.0.0.1:8000", apiServer, "needs the API server even with --server"},
	} {
		t.Run(name, func(t *testing.T) {
			conn := connection{server: c.server, kubeconfig: clientcmd.ClientConfigLoadingRules{ExplicitPath: kubeconfig(t, apiServer)}}
			got := conn.explain(&url.Error{Op: "Get", URL: c.failed + "/api/v1", Err: errors.New("connection refused")})
			if !strings.Contains(got.Error(), c.want) {
				t.Errorf("got %v, want %q", got, c.want)
			}
		})
	}
}
