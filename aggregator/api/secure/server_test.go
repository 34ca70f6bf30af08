package secure

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	authentication "k8s.io/api/authentication/v1"
	authorization "k8s.io/api/authorization/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	registry "k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/aggregator/api/metricsapi"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const serviceName = "rollcall-metrics-api.rollcall.svc"

// A ca signs certificates of a test.
type ca struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newCA(t testing.TB) ca {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), NotBefore: time.Now().Add(-time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return ca{cert, key}
}

func (c ca) pem() string { return string(identity.EncodeCertificate(c.cert)) }

// client is the certificate of a client.
func (c ca) client(t *testing.T, name string, groups ...string) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: big.NewInt(2), NotAfter: time.Now().Add(time.Hour), NotBefore: time.Now().Add(-time.Hour),
		Subject: pkix.Name{CommonName: name, Organization: groups}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, c.cert, key.Public(), c.key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// A cluster stands in for the API server: autoscaler may list everything, others what
// grants say. Of tokens it knows autoscaler's, which is good, and token-NAME of those with
// grants.
type cluster struct {
	proxy, clients ca
	client         kubernetes.Interface
	changes        chan *core.ConfigMap // for the watch
	away           atomic.Bool
	grants         map[string][]string // "nodes/", "pods/NAMESPACE" or "METRIC/NAMESPACE", by user
	reviews        atomic.Int32        // of what somebody may do
}

func newCluster(t testing.TB) *cluster {
	c := &cluster{proxy: newCA(t), clients: newCA(t), changes: make(chan *core.ConfigMap, 1)}
	srv := httptest.NewServer(c)
	t.Cleanup(srv.Close)
	var err error
	if c.client, err = kubernetes.NewForConfig(&rest.Config{Host: srv.URL, QPS: -1}); err != nil {
		t.Fatal(err)
	}
	return c
}

var status = metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}

func (c *cluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	switch path := r.URL.Path; {
	case c.away.Load():
		answer(w, http.StatusServiceUnavailable, &metav1.Status{TypeMeta: status, Status: metav1.StatusFailure, Message: "the API server is away", Reason: metav1.StatusReasonServiceUnavailable})
	case path == "/api/v1/namespaces/kube-system/configmaps" && q.Get("sendInitialEvents") != "":
		answer(w, http.StatusUnprocessableEntity, &metav1.Status{TypeMeta: status, Status: metav1.StatusFailure, Reason: metav1.StatusReasonInvalid})
	case path == "/api/v1/namespaces/kube-system/configmaps" && q.Get("watch") != "":
		c.watchTrust(w, r)
	case path == "/api/v1/namespaces/kube-system/configmaps":
		answer(w, http.StatusOK, &core.ConfigMapList{ListMeta: metav1.ListMeta{ResourceVersion: "1"}, Items: []core.ConfigMap{*c.trust()}})
	case path == "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication":
		answer(w, http.StatusOK, c.trust())
	case strings.HasSuffix(path, "/tokenreviews"):
		var review authentication.TokenReview
		_ = json.NewDecoder(r.Body).Decode(&review)
		name, _ := strings.CutPrefix(review.Spec.Token, "token-")
		if review.Spec.Token == "good" {
			name = "autoscaler"
		}
		_, granted := c.grants[name]
		if review.Status.Authenticated = granted || name == "autoscaler"; review.Status.Authenticated {
			review.Status.User.Username = name
		} else if review.Spec.Token == "expired" {
			review.Status.Error = "[invalid bearer token, service account token has expired]"
		}
		answer(w, http.StatusCreated, &review)
	case strings.HasSuffix(path, "/subjectaccessreviews"):
		var review authorization.SubjectAccessReview
		_ = json.NewDecoder(r.Body).Decode(&review)
		of := review.Spec.ResourceAttributes
		c.reviews.Add(1)
		review.Status.Allowed = of != nil && of.Group == "metrics.k8s.io" && of.Verb == "list" &&
			(review.Spec.User == "autoscaler" || slices.Contains(c.grants[review.Spec.User], of.Resource+"/"+of.Namespace))
		if of != nil && of.Group == "custom.metrics.k8s.io" {
			review.Status.Allowed = review.Spec.User == "autoscaler" || slices.Contains(c.grants[review.Spec.User], of.Subresource+"/"+of.Namespace)
		}
		if of != nil && of.Group == "external.metrics.k8s.io" && of.Verb == "list" {
			review.Status.Allowed = review.Spec.User == "autoscaler" || slices.Contains(c.grants[review.Spec.User], of.Resource+"/"+of.Namespace)
		}
		answer(w, http.StatusCreated, &review)
	default:
		http.NotFound(w, r)
	}
}

func (c *cluster) watchTrust(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	for {
		w.(http.Flusher).Flush()
		select {
		case changed := <-c.changes:
			changed.TypeMeta = metav1.TypeMeta{Kind: "ConfigMap", APIVersion: "v1"}
			_ = json.NewEncoder(w).Encode(metav1.WatchEvent{Type: "MODIFIED", Object: runtime.RawExtension{Object: changed}})
		case <-r.Context().Done():
			return
		}
	}
}

func (c *cluster) trust() *core.ConfigMap {
	return &core.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: trustNamespace, Name: trustConfigMap, ResourceVersion: "1"},
		Data: map[string]string{
			"client-ca-file": c.clients.pem(), "requestheader-client-ca-file": c.proxy.pem(),
			"requestheader-username-headers": `["X-Remote-User"]`, "requestheader-group-headers": `["X-Remote-Group"]`,
			"requestheader-extra-headers-prefix": `["X-Remote-Extra-"]`, "requestheader-allowed-names": `["front-proxy-client"]`,
		},
	}
}

func answer(w http.ResponseWriter, code int, object any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(object)
}

// noPods is the resource pods of metrics.k8s.io in an empty cluster.
type noPods struct{ registry.TableConvertor }

func (noPods) New() runtime.Object     { return &v1beta1.PodMetrics{} }
func (noPods) NewList() runtime.Object { return &v1beta1.PodMetricsList{} }
func (noPods) Destroy()                {}
func (noPods) Kind() string            { return "PodMetrics" }
func (noPods) GetSingularName() string { return "" }
func (noPods) NamespaceScoped() bool   { return true }

func (p noPods) List(context.Context, *internalversion.ListOptions) (runtime.Object, error) {
	return p.NewList(), nil
}

// A served is a server that runs.
type served struct {
	*Server
	address   string
	authority *identity.Authority
	identity  *identity.Source
	metrics   *prometheus.Registry // of the history
	stop      func()
}

// newServed makes a server that does not run yet. Without a history it has that of a test.
func newServed(t testing.TB, c *cluster, audit *Audit, h *History) *served {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	s := &served{address: listener.Addr().String()}
	if s.authority, err = identity.NewAuthority("test", time.Now().Add(-time.Hour), time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	s.identity = identity.New(identity.Peer{Role: identity.Aggregator, Name: "a"}, log, prometheus.NewRegistry())
	if h == nil {
		h = s.history()
	}
	api := metricsapi.API{Storage: map[string]registry.Storage{"pods": noPods{}}, Version: "dev"}
	watches := watcher.NewMetrics(prometheus.NewRegistry())
	certificate := func(serverName string) (tls.Certificate, error) {
		if serverName != serviceName {
			return tls.Certificate{}, fmt.Errorf("no certificate for %q", serverName)
		}
		return s.identity.Certificate()
	}
	s.Server = New(Config{
		Listener: listener, Ready: s.identity.Ready(), Certificate: certificate, Client: c.client, Watches: watches, Audit: audit, History: h, API: api,
	}, log)
	return s
}

func run(t *testing.T, c *cluster, audit *Audit) *served {
	t.Helper()
	s := newServed(t, c, audit, nil)
	s.start(t)
	return s
}

// start runs the server until s.stop is called.
func (s *served) start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	s.stop = func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// install gives the server another certificate.
func (s *served) install(t testing.TB) *x509.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := s.authority.Issue(s.identity.Self(), key.Public(), time.Now().Add(-time.Hour), time.Now().Add(time.Hour), func(c *x509.Certificate) {
		c.DNSNames = []string{serviceName}
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.identity.Install(tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key, Leaf: cert}, x509.NewCertPool()); err != nil {
		t.Fatal(err)
	}
	return cert
}

// ask asks as the API server does, with a certificate or nil, and headers.
func (s *served) ask(t *testing.T, path string, cert *tls.Certificate, headers ...string) (int, *x509.Certificate) {
	t.Helper()
	resp := s.request(t, http.MethodGet, path, cert, headers...)
	return resp.StatusCode, resp.TLS.PeerCertificates[0]
}

// answered is a response that has been read.
type response struct {
	*http.Response
	body string
}

func (s *served) request(t *testing.T, method, path string, cert *tls.Certificate, headers ...string) response {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(s.authority.Cert)
	cfg := &tls.Config{RootCAs: roots, ServerName: serviceName}
	if cert != nil {
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil }
	}
	transport := &http.Transport{TLSClientConfig: cfg, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(t.Context(), method, "https://"+s.address+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		req.Header.Add(name, value)
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response{resp, string(body)}
}

const podsPath = "/apis/metrics.k8s.io/v1beta1/namespaces/shop/pods"

func TestWhoMayAsk(t *testing.T) {
	c := newCluster(t)
	s := run(t, c, nil)
	defer s.stop()
	s.install(t)
	proxy := c.proxy.client(t, "front-proxy-client")
	// At once: the first one is nobody's before his time.
	if code, _ := s.ask(t, podsPath, proxy, "X-Remote-User: autoscaler"); code != http.StatusOK {
		t.Errorf("the first request: %d", code)
	}
	for name, q := range map[string]struct {
		cert    *tls.Certificate
		headers []string
		want    int
	}{
		"the API server for one who may":         {proxy, []string{"X-Remote-User: autoscaler"}, http.StatusOK},
		"the API server for one who may not":     {proxy, []string{"X-Remote-User: somebody"}, http.StatusForbidden},
		"the API server for an administrator":    {proxy, []string{"X-Remote-User: root", "X-Remote-Group: system:masters"}, http.StatusOK},
		"headers without a certificate":          {nil, []string{"X-Remote-User: autoscaler", "X-Remote-Group: system:masters"}, http.StatusForbidden},
		"headers with another name":              {c.proxy.client(t, "kubelet"), []string{"X-Remote-User: autoscaler"}, http.StatusUnauthorized},
		"headers with a client's certificate":    {c.clients.client(t, "front-proxy-client"), []string{"X-Remote-User: autoscaler"}, http.StatusForbidden},
		"headers with a certificate of somebody": {newCA(t).client(t, "front-proxy-client"), []string{"X-Remote-User: autoscaler"}, http.StatusUnauthorized},
		"nobody":                                 {nil, nil, http.StatusForbidden},
		"a client's certificate":                 {c.clients.client(t, "autoscaler"), nil, http.StatusOK},
		"a token":                                {nil, []string{"Authorization: Bearer good"}, http.StatusOK},
		"a token that is not good":               {nil, []string{"Authorization: Bearer bad"}, http.StatusUnauthorized},
	} {
		if code, _ := s.ask(t, podsPath, q.cert, q.headers...); code != q.want {
			t.Errorf("%s: %d, want %d", name, code, q.want)
		}
	}
	for path, want := range map[string]int{"/readyz": http.StatusOK, "/livez": http.StatusOK, "/metrics": http.StatusForbidden, "/debug/pprof/": http.StatusForbidden} {
		if code, _ := s.ask(t, path, nil); code != want {
			t.Errorf("%s: %d, want %d", path, code, want)
		}
	}
}

// Without an API group, the port still authenticates callers and serves their history.
func TestWithoutAnAPI(t *testing.T) {
	c := newCluster(t)
	c.grants = map[string][]string{"tenant": {"pods/shop"}}
	s := newServed(t, c, nil, nil)
	s.cfg.API = nil
	s.start(t)
	defer s.stop()
	s.install(t)
	for _, tt := range []struct {
		path, token string
		status      int
		body        string
	}{
		{seenPath, "token-tenant", http.StatusOK, "[shop]"},
		{seenPath, "bad", http.StatusUnauthorized, ""},
		{podsPath, "good", http.StatusNotFound, ""},
		{"/metrics", "good", http.StatusForbidden, `"kind":"Status"`},
		{"/readyz", "good", http.StatusOK, ""},
	} {
		if resp := s.request(t, http.MethodGet, tt.path, nil, "Authorization: Bearer "+tt.token); resp.StatusCode != tt.status || !strings.Contains(resp.body, tt.body) {
			t.Errorf("%s with %s: %d %s, want %d %s", tt.path, tt.token, resp.StatusCode, resp.body, tt.status, tt.body)
		}
	}
}

// This port answers as the others do: HEAD as GET, and errors that no cache stores.
func TestHead(t *testing.T) {
	c := newCluster(t)
	s := run(t, c, nil)
	defer s.stop()
	s.install(t)
	for _, q := range []struct {
		user   string
		status int
		cache  string
	}{{"autoscaler", http.StatusOK, "no-cache, private"}, {"somebody", http.StatusForbidden, "no-store"}} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			resp := s.request(t, method, podsPath, c.proxy.client(t, "front-proxy-client"), "X-Remote-User: "+q.user)
			if resp.StatusCode != q.status || resp.Header.Get("Cache-Control") != q.cache || resp.Header.Get("Content-Type") != "application/json" {
				t.Errorf("%s by %s: %s, %v", method, q.user, resp.Status, resp.Header)
			}
		}
	}
}

// Another certificate is used from the next connection on.
func TestCertificateChanges(t *testing.T) {
	s := run(t, newCluster(t), nil)
	defer s.stop()
	for range 3 {
		want := s.install(t)
		for began := time.Now(); ; {
			if _, got := s.ask(t, "/livez", nil); got.Equal(want) {
				break
			}
			if time.Since(began) > time.Minute {
				t.Fatal("the old certificate is still in use")
			}
		}
	}
}

// The server begins when the API server has said whom to believe, not before.
func TestStartsWithoutTheAPIServer(t *testing.T) {
	c := newCluster(t)
	c.away.Store(true)
	s := run(t, c, nil)
	defer s.stop()
	s.install(t)
	for !strings.Contains(s.Err().Error(), "the API server is away") {
		<-time.After(time.Millisecond)
	}
	c.away.Store(false)
	if code, _ := s.ask(t, podsPath, c.proxy.client(t, "front-proxy-client"), "X-Remote-User: autoscaler"); code != http.StatusOK {
		t.Errorf("%d", code)
	}
	if err := s.Err(); err != nil {
		t.Error(err)
	}
}

// What is logged of requests is what the policy says: who, and not what was said.
func TestAudit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "policy.yaml")
	write := func(policy string) {
		if err := os.WriteFile(file, []byte(policy), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, wrong := range []string{"", "kind: Policy", "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Loud}]"} {
		write(wrong)
		if _, err := LoadAudit(file, nil); err == nil || !strings.Contains(err.Error(), file) {
			t.Errorf("policy %q: %v", wrong, err)
		}
	}
	write("apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None, nonResourceURLs: [/livez]}, {level: Metadata}]")
	var events strings.Builder
	audit, err := LoadAudit(file, &events)
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	s := run(t, c, audit)
	s.install(t)
	s.ask(t, "/livez", nil)
	s.ask(t, podsPath, c.proxy.client(t, "front-proxy-client"), "X-Remote-User: somebody")
	s.stop()
	if got := strings.Split(strings.TrimSpace(events.String()), "\n"); len(got) != 1 || !strings.Contains(got[0], `"username":"somebody"`) || !strings.Contains(got[0], `"code":403`) {
		t.Errorf("events %q", got)
	}
	if err := s.Err(); err == nil {
		t.Error("a server that has stopped says that it serves")
	}
}
