package secure

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/server"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

// seenPath tells a caller what it may see.
const seenPath = "/api/v1/seen"

// history is that of a test: a route that says what the caller may see, and a public one.
func (s *served) history() *History {
	s.metrics = prometheus.NewRegistry()
	routes, public := http.NewServeMux(), http.NewServeMux()
	routes.HandleFunc("GET "+seenPath, func(w http.ResponseWriter, r *http.Request) {
		if err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Minute)); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		text, err := seen(r.Context(), r.FormValue("namespace"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprint(w, text, r.Header["Authorization"])
	})
	public.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") })
	return NewHistory(HistoryConfig{Routes: routes, Public: public, Namespaces: func(context.Context) Namespaces { return Namespaces{Active: []string{"batch", "shop", "vault"}} }}, s.metrics)
}

// describe formats the members and the counts of a set.
func describe(n query.Namespaces) string {
	return fmt.Sprintf("{%t %v %d %d}", n.All, n.Names, n.Hidden, n.Unbound)
}

// seen is what the caller may see.
func seen(ctx context.Context, namespace string) (string, error) {
	c := query.CallerOf(ctx)
	nodes, err := c.SeesNodes(ctx)
	if err != nil {
		return "", err
	}
	pods, err := c.SeesPods(ctx, namespace)
	return fmt.Sprint(nodes, " ", describe(pods)), err
}

func TestWhoSeesWhichHistory(t *testing.T) {
	c := newCluster(t)
	c.grants = map[string][]string{"tenant": {"pods/shop"}, "operator": {"nodes/"}, "newcomer": nil}
	s := run(t, c, nil)
	defer s.stop()
	s.install(t)
	proxy := c.proxy.client(t, "front-proxy-client")
	const everything, shop, nodes, nothing = "true {true [] 0 0}[]", "false {false [shop] 2 0}[]", "true {false [] 3 0}[]", "false {false [] 3 0}[]"
	for name, q := range map[string]struct {
		cert    *tls.Certificate
		headers []string
		want    string // or the beginning of the status
	}{
		"a token of who may all":              {nil, []string{"Authorization: Bearer good"}, everything},
		"a tenant's token":                    {nil, []string{"Authorization: Bearer token-tenant"}, shop},
		"an operator's token":                 {nil, []string{"Authorization: Bearer token-operator"}, nodes},
		"a token of who may nothing":          {nil, []string{"Authorization: Bearer token-newcomer"}, nothing},
		"a client's certificate":              {c.clients.client(t, "tenant"), nil, shop},
		"the API server for a tenant":         {proxy, []string{"X-Remote-User: tenant"}, shop},
		"the API server for an administrator": {proxy, []string{"X-Remote-User: root", "X-Remote-Group: system:masters"}, everything},
		"nobody":                              {nil, nil, "401"},
		"a token that is not known":           {nil, []string{"Authorization: Bearer foreign"}, "401"},
		"a token that has expired":            {nil, []string{"Authorization: Bearer expired"}, "401"},
		"a password":                          {nil, []string{"Authorization: Basic dGVuYW50OnB3"}, "401"},
		"headers without a certificate":       {nil, []string{"X-Remote-User: tenant", "X-Remote-Group: system:masters"}, "401"},
		"headers with another name":           {c.proxy.client(t, "kubelet"), []string{"X-Remote-User: tenant"}, "401"},
		"headers with somebody's certificate": {newCA(t).client(t, "front-proxy-client"), []string{"X-Remote-User: tenant"}, "401"},
		"headers with a client's certificate": {c.clients.client(t, "newcomer"), []string{"X-Remote-User: tenant", "X-Remote-Group: system:masters"}, nothing},
		"headers with a tenant's token":       {nil, []string{"Authorization: Bearer token-tenant", "X-Remote-User: root", "X-Remote-Group: system:masters"}, shop},
		"who may not act as another":          {nil, []string{"Authorization: Bearer token-tenant", "Impersonate-User: autoscaler"}, "403"},
		"the API server as another":           {proxy, []string{"X-Remote-User: root", "X-Remote-Group: system:masters", "Impersonate-User: tenant"}, shop},
	} {
		resp := s.request(t, http.MethodGet, seenPath, q.cert, q.headers...)
		if got := fmt.Sprint(resp.StatusCode); got != q.want && (got != "200" || resp.body != q.want) {
			t.Errorf("%s: %s %s, want %s", name, got, resp.body, q.want)
		}
		if strings.Contains(resp.body, "vault") {
			t.Errorf("the response to %s reveals data: %s", name, resp.body)
		}
	}
	want := `# HELP rollcall_history_callers_total Requests for history at the authenticated port, by the result of authentication: known, refused, or unavailable if the API server does not respond.
# TYPE rollcall_history_callers_total counter
rollcall_history_callers_total{result="known"} 11
rollcall_history_callers_total{result="refused"} 7
`
	if err := testutil.GatherAndCompare(s.metrics, strings.NewReader(want)); err != nil {
		t.Error(err)
	}
	if resp := s.request(t, http.MethodGet, "/", nil); resp.StatusCode != http.StatusOK || resp.body != "hello" {
		t.Errorf("what is public: %d %s", resp.StatusCode, resp.body)
	}
	// The API server passes on what everybody may ask it.
	for asked, want := range map[string]string{
		"": "cannot get path", "?history=" + url.QueryEscape(seenPath+"?a=b"): shop, "?history=%2F": "hello", "?history=%2Fapis": "404 page", "?history=a": "invalid URI",
	} {
		if resp := s.request(t, http.MethodGet, apiv1.ThroughPath+asked, proxy, "X-Remote-User: tenant"); !strings.Contains(resp.body, want) {
			t.Errorf("what is passed on for %q: %d %s, want %s", asked, resp.StatusCode, resp.body, want)
		}
	}
	if resp := s.request(t, http.MethodGet, apiv1.ThroughPath+"?history="+seenPath, nil); resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("request without credentials: %d %s", resp.StatusCode, resp.body)
	}
	if resp := s.request(t, http.MethodHead, seenPath, nil, "Authorization: Bearer good"); resp.StatusCode != http.StatusOK {
		t.Errorf("HEAD: %d", resp.StatusCode)
	}
}

// While the API server is away, who is known goes on.
func TestHistoryWithoutTheAPIServer(t *testing.T) {
	c := newCluster(t)
	c.grants = map[string][]string{"tenant": {"pods/shop"}, "other": {"pods/shop"}}
	s := run(t, c, nil)
	defer s.stop()
	s.install(t)
	ask := func(name string) response {
		return s.request(t, http.MethodGet, seenPath, nil, "Authorization: Bearer token-"+name)
	}
	before := ask("tenant")
	c.away.Store(true)
	if got := ask("tenant"); before.StatusCode != http.StatusOK || got.StatusCode != http.StatusOK || got.body != before.body {
		t.Errorf("who is known: %d %s, then %d %s", before.StatusCode, before.body, got.StatusCode, got.body)
	}
	got := ask("other")
	var body struct {
		Error struct{ Code, Message string }
	}
	if err := json.Unmarshal([]byte(got.body), &body); err != nil || got.StatusCode != http.StatusServiceUnavailable ||
		body.Error.Code != "unavailable" || !strings.Contains(body.Error.Message, "the API server cannot review") {
		t.Errorf("who is not known: %d %s", got.StatusCode, got.body)
	}
	// By a certificate it is known who asks, and not what he may.
	if got := s.request(t, http.MethodGet, seenPath, c.clients.client(t, "other")); got.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("who is known by a certificate: %d %s", got.StatusCode, got.body)
	}
}

// A query that runs into its timeout still has a response to write.
func TestWriteDeadlineOutlastsLongQueries(t *testing.T) {
	var cfg server.Config
	cfg.Authentication.Authenticator = authenticator.RequestFunc(func(*http.Request) (*authenticator.Response, bool, error) {
		return &authenticator.Response{User: &user.DefaultInfo{Name: "tenant"}}, true, nil
	})
	for name, tt := range map[string]struct {
		timeout, delay time.Duration
		cut            bool
	}{
		"after the long timeout": {0, query.LongTimeout + time.Second, false},
		"after a raised timeout": {10 * time.Minute, 10*time.Minute + time.Second, false},
		"after the deadline":     {0, historyWrite + time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				routes := http.NewServeMux()
				routes.HandleFunc("GET /slow", func(w http.ResponseWriter, _ *http.Request) {
					time.Sleep(tt.delay)
					w.WriteHeader(http.StatusNoContent)
					w.(http.Flusher).Flush() // A buffered response would be sent after the deadline is cleared.
				})
				h := NewHistory(HistoryConfig{Routes: routes, Timeout: tt.timeout}, prometheus.NewRegistry())
				listener := memnet.Listen(netip.MustParseAddrPort("127.0.0.1:8443"))
				srv := &http.Server{Handler: h.chain(&cfg, nil)}
				go func() { _ = srv.Serve(listener) }()
				defer srv.Close()

				req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://aggregator/slow", nil)
				if err != nil {
					t.Fatal(err)
				}
				resp, err := (&http.Transport{DialContext: listener.Dial}).RoundTrip(req)
				if cut := err != nil; cut != tt.cut {
					t.Fatalf("got error %v, want an error: %t", err, tt.cut)
				}
				if tt.cut {
					return
				}
				defer resp.Body.Close()
				if resp.StatusCode != http.StatusNoContent {
					t.Errorf("got status %d, want %d", resp.StatusCode, http.StatusNoContent)
				}
			})
		})
	}
}

// Questions for history are logged as those for metrics.k8s.io.
func TestAuditOfHistory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "policy.yaml")
	if err := os.WriteFile(file, []byte("apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	var events strings.Builder
	audit, err := LoadAudit(file, &events)
	if err != nil {
		t.Fatal(err)
	}
	s := run(t, newCluster(t), audit)
	s.install(t)
	s.request(t, http.MethodGet, seenPath, nil, "Authorization: Bearer good")
	s.stop()
	if got := events.String(); !strings.Contains(got, `"requestURI":"`+seenPath) || !strings.Contains(got, `"username":"autoscaler"`) {
		t.Errorf("events %s", got)
	}
}

// A sender has no token of the cluster, and must still learn that a token would not help.
func TestPushIsRefusedBeforeAuthentication(t *testing.T) {
	const page = "docs/opentelemetry.md"
	s := run(t, newCluster(t), nil)
	defer s.stop()
	s.install(t)
	for _, path := range []string{"/v1/metrics", "/api/v1/write"} {
		resp := s.request(t, http.MethodPost, path, nil)
		if resp.StatusCode != http.StatusBadRequest || !strings.Contains(resp.body, page) {
			t.Errorf("%s: %s %s", path, resp.Status, resp.body)
		}
	}
	resp := s.request(t, http.MethodPost, "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", nil)
	if got := resp.Header.Get("Grpc-Message"); !strings.Contains(got, page) {
		t.Errorf("gRPC: %s %q", resp.Status, got)
	}
}
