package kubectl

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// kubeconfig writes one for an API server, and returns its name.
func kubeconfig(t *testing.T, server string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "config")
	text := fmt.Sprintf("clusters: [{name: c, cluster: {server: %q}}]\ncontexts: [{name: c, context: {cluster: c, namespace: shop}}]\ncurrent-context: c\n", server)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Without an aggregator that is ready, the error says what to do.
func TestNoAggregator(t *testing.T) {
	answer := `{"kind":"PodList","apiVersion":"v1","items":[]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/selfsubjectaccessreviews") {
			http.NotFound(w, r) // then it tries
			return
		}
		if got, want := r.URL.Path, "/api/v1/namespaces/observing/pods"; got != want {
			t.Errorf("asked for %s, want %s", got, want)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, answer)
	}))
	defer server.Close()
	file := kubeconfig(t, server.URL)
	ask := func(want string, args ...string) {
		t.Helper()
		if got := call(t.Context(), false, append([]string{"top", "nodes", "--rollcall-namespace", "observing"}, args...)...); !strings.Contains(got, want) || !strings.HasSuffix(got, "(1)\n") {
			t.Errorf("%s, want %s", got, want)
		}
	}
	ask("there is no aggregator in the namespace observing: install Rollcall, or set --rollcall-namespace", "--kubeconfig", file)
	answer = `{"kind":"PodList","apiVersion":"v1","items":[{"metadata":{"name":"a"}}]}`
	ask("none of the 1 aggregators in the namespace observing is ready: see kubectl -n observing describe pods", "--kubeconfig", file)
	ask("set --kubeconfig and --context as for kubectl, or --server", "--kubeconfig", file+".gone")
	ask(`context "other" does not exist`, "--kubeconfig", file, "--context", "other")
}

// Through an API server that forwards ports as older ones do, by SPDY alone.
func TestForward(t *testing.T) {
	target := strings.TrimPrefix(aggregator(t), "http://")
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/namespaces/rollcall/pods", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind":"PodList","apiVersion":"v1","items":[
			{"metadata":{"name":"old","namespace":"rollcall"},"status":{"conditions":[{"type":"Ready","status":"False"}]}},
			{"metadata":{"name":"a","namespace":"rollcall"},"status":{"conditions":[{"type":"Ready","status":"True"}]}}]}`)
	})
	var forwarding sync.WaitGroup
	defer forwarding.Wait()
	mux.Handle("POST /api/v1/namespaces/rollcall/pods/a/portforward", portForwarder(t, &forwarding, target, "8000", "9811"))
	server := httptest.NewServer(mux)
	defer server.Close()
	file := kubeconfig(t, server.URL)
	for line, want := range map[string]string{
		"top pods":   cart, // of the context's namespace
		"why node-1": "The agent of node-1 is healthy. For the node itself, see: kubectl rollcall problems\n(0)",
		"why node-3": "Its agent cannot be queried for details.",
	} {
		if got := call(t.Context(), false, append(strings.Fields(line), "--kubeconfig", file)...); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

// Who may not forward ports goes through the API server, also with the page.
func TestThroughTheAPIServer(t *testing.T) {
	target := aggregator(t)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /cluster/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", func(w http.ResponseWriter, r *http.Request) {
		asked, err := io.ReadAll(r.Body)
		if err != nil || !strings.Contains(string(asked), "portforward") {
			t.Errorf("asked for %s, %v", asked, err)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind":"SelfSubjectAccessReview","apiVersion":"authorization.k8s.io/v1","status":{"allowed":false}}`)
	})
	client := &http.Client{Timeout: time.Minute}
	defer client.CloseIdleConnections()
	passOn := true
	mux.HandleFunc("GET /cluster"+apiv1.ThroughPath, func(w http.ResponseWriter, r *http.Request) {
		if !passOn {
			fmt.Fprint(w, `{"kind":"APIResourceList","resources":[]}`)
			return
		}
		resp, err := client.Get(target + r.FormValue(apiv1.ThroughParameter))
		if err != nil {
			t.Error(err)
			return
		}
		defer resp.Body.Close()
		w.WriteHeader(resp.StatusCode)
		_, _ = io.Copy(w, resp.Body)
	})
	mux.HandleFunc("GET /cluster/api/v1/nodes", func(w http.ResponseWriter, r *http.Request) {
		if got := r.FormValue("labelSelector"); got != "pool=batch" {
			t.Errorf("the selector is %q", got)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind":"PartialObjectMetadataList","apiVersion":"meta.k8s.io/v1","items":[{"metadata":{"name":"node-2"}}]}`)
	})
	// A released aggregator ignores the parameter at a list.
	var listed atomic.Bool
	mux.HandleFunc("GET /cluster"+apiv1.ThroughPath+"/", func(w http.ResponseWriter, r *http.Request) {
		listed.Store(r.URL.Query().Has(apiv1.ThroughParameter))
		fmt.Fprint(w, `{"kind":"PodMetricsList","items":[]}`)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	file := kubeconfig(t, server.URL+"/cluster")
	try := func(line, want string) {
		t.Helper()
		if got := call(t.Context(), false, append(strings.Fields(line), "--kubeconfig", file)...); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
	try("top pods", cart)
	if !listed.Load() {
		t.Error("the query was not sent as a list first")
	}
	try("pod till", "that name is not known")
	try("top nodes -l pool=batch --no-headers", "node-2  3800m  95%  3000Mi  19%\n(0)")
	try("why node-1", "that requires the permission to forward ports")

	ctx, end := context.WithCancel(t.Context())
	defer end()
	said, out := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		o := &options{out: out, err: out, now: time.Now}
		ended <- run(ctx, o, "v1.2.3", []string{"page", "--port=0", "--kubeconfig", file})
	}()
	var address string
	if _, err := fmt.Fscanf(said, "Open %s in a browser.\n", &address); err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]string{"": `"name":"` + cart, "localhost:8000": `"name":"` + cart, "example.com": "open " + address, "localhost.example.com": "open " + address} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address+"api/v1/pod/shop?latest=true", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		resp, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("the page at %q is answered %s, %v, want %s", host, got, err, want)
		}
		_ = resp.Body.Close()
	}
	end()
	if code := <-ended; code != 0 {
		t.Errorf("ended with %d", code)
	}

	passOn = false
	try("top pods", "this response is not from Rollcall")
}

// portForwarder forwards some ports of a pod to one address, by SPDY.
func portForwarder(t *testing.T, forwarding *sync.WaitGroup, target string, ports ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := httpstream.Handshake(r, w, []string{"portforward.k8s.io"}); err != nil {
			t.Error(err)
			return
		}
		connection := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(s httpstream.Stream, accepted <-chan struct{}) error {
			if port := s.Headers().Get(corev1.PortHeader); !slices.Contains(ports, port) {
				t.Errorf("port %s", port)
			}
			forwarding.Go(func() {
				<-accepted
				if s.Headers().Get(corev1.StreamType) == corev1.StreamTypeError {
					_ = s.Close() // there is none
					return
				}
				relay(t, s, target)
			})
			return nil
		})
		if connection != nil {
			<-connection.CloseChan()
		}
	}
}

// relay connects a stream with an address until one side is closed.
func relay(t *testing.T, s httpstream.Stream, address string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Error(err)
		return
	}
	defer func() { _ = s.Reset() }()
	defer conn.Close()
	var back sync.WaitGroup
	defer back.Wait()
	back.Go(func() {
		_, _ = io.Copy(s, conn) // ends with the connection
		_ = s.Close()
	})
	_, _ = io.Copy(conn, s)
	_ = conn.(*net.TCPConn).CloseWrite()
}

func TestOIDCKubeconfig(t *testing.T) {
	// The token expires in 2100.
	token := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"exp":4102444800}`)) + ".x"
	var sent atomic.Bool
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent.Store(r.Header.Get("Authorization") == "Bearer "+token)
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusForbidden)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "config")
	text := fmt.Sprintf(`clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}]
users: [{name: u, user: {auth-provider: {name: oidc, config: {idp-issuer-url: %[1]q, client-id: kubernetes, id-token: %q}}}}]
contexts: [{name: c, context: {cluster: c, user: u}}]
current-context: c
`, server.URL, token)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := call(t.Context(), false, "alerts", "--kubeconfig", file); !sent.Load() {
		t.Errorf("the token was not sent: %s", got)
	}
}
