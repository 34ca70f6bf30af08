package kubectl

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/cert"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

const (
	customAPI   = "/apis/custom.metrics.k8s.io"
	externalAPI = "/apis/external.metrics.k8s.io"
	apiServices = "/apis/apiregistration.k8s.io/v1/apiservices/"
	trustPath   = "/api/v1/namespaces/rollcall/configmaps/rollcall-trust"
	podsPath    = "/api/v1/namespaces/rollcall/pods"

	// These are the requests of the controller of autoscalers, below the version of their API.
	cartRequest      = "/namespaces/shop/pods/*/http_requests?labelSelector=app%3Dcart&metricLabelSelector=handler%3Dcheckout"
	ingressRequest   = "/namespaces/shop/ingresses.networking.k8s.io/front/requests"
	namespaceRequest = "/namespaces/shop/metrics/sessions"
	queueRequest     = "/namespaces/shop/queue_length?labelSelector=queue%3Dmail"
)

// responses holds the bodies of a server, by path and query or else by path. A body that is a Status sets the status code.
type responses map[string]string

func (all responses) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	query.Del("timeout")
	body, ok := all[r.URL.Path+"?"+query.Encode()]
	if !ok {
		body, ok = all[r.URL.Path]
	}
	if !ok {
		body = statusBody(http.StatusNotFound, "not found")
	}
	w.Header().Set("Content-Type", "application/json")
	var status struct{ Code int }
	if json.Unmarshal([]byte(body), &status) == nil && status.Code != 0 {
		w.WriteHeader(status.Code)
	}
	fmt.Fprint(w, body)
}

func statusBody(code int, message string) string {
	return fmt.Sprintf(`{"kind":"Status","apiVersion":"v1","status":"Failure","code":%d,"message":%q}`, code, message)
}

// valueList returns a list of metrics. Each item is OBJECT=VALUE.
func valueList(items ...string) string {
	var encoded []string
	for _, item := range items {
		name, value, _ := strings.Cut(item, "=")
		encoded = append(encoded, fmt.Sprintf(`{"describedObject":{"name":%q},"value":%q}`, name, value))
	}
	return `{"items":[` + strings.Join(encoded, ",") + `]}`
}

func apiServiceBody(version string, priority int, namespace, name string) string {
	return fmt.Sprintf(`{"spec":{"version":%q,"versionPriority":%d,"service":{"namespace":%q,"name":%q}}}`, version, priority, namespace, name)
}

// A migration is a cluster in which an adapter is registered, and Rollcall has nearly the same values.
type migration struct {
	cluster, aggregator responses
	user                clientcmdapi.AuthInfo
	certificate         tls.Certificate // of the aggregator
}

func newMigration(t *testing.T) *migration {
	chain, key := selfSigned(t, "rollcall-metrics-api.rollcall.svc")
	certificate, err := tls.X509KeyPair(chain, key)
	if err != nil {
		t.Fatal(err)
	}
	const autoscalers = `{"items":[
		{"metadata":{"namespace":"shop","name":"cart"},"spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"cart"},"metrics":[
			{"type":"Resource","resource":{"name":"cpu"}},
			{"type":"Pods","pods":{"metric":{"name":"http_requests","selector":{"matchLabels":{"handler":"checkout"}}},"target":{"type":"AverageValue","averageValue":"50"}}},
			{"type":"Object","object":{"metric":{"name":"requests"},"target":{"type":"Value","value":"2k"},
				"describedObject":{"apiVersion":"networking.k8s.io/v1beta1","kind":"Ingress","name":"front"}}},
			{"type":"Object","object":{"metric":{"name":"sessions"},"target":{"type":"AverageValue","averageValue":"500m"},
				"describedObject":{"apiVersion":"v1","kind":"Namespace","name":"bank"}}}]}},
		{"metadata":{"namespace":"shop","name":"mail"},"spec":{"metrics":[
			{"type":"External","external":{"metric":{"name":"queue_length","selector":{"matchLabels":{"queue":"mail"}}},"target":{"type":"AverageValue","averageValue":"30"}}}]}}]}`
	group := func(name string) string {
		return fmt.Sprintf(`{"name":%q,"versions":[{"groupVersion":"%[1]s/v1","version":"v1"}]}`, name)
	}
	m := &migration{user: clientcmdapi.AuthInfo{Token: "admin"}, certificate: certificate}
	m.cluster = responses{
		"/api":                       `{"versions":[]}`,
		"/apis":                      `{"groups":[` + group("apps") + "," + group("networking.k8s.io") + `]}`,
		"/apis/apps/v1":              `{"resources":[{"name":"deployments","kind":"Deployment","namespaced":true}]}`,
		"/apis/networking.k8s.io/v1": `{"resources":[{"name":"ingresses","kind":"Ingress","namespaced":true}]}`,

		podsPath: `{"items":[{"metadata":{"name":"a","namespace":"rollcall"},"spec":{"containers":[{"ports":[{"name":"metrics-api","containerPort":10250}]}]},
			"status":{"conditions":[{"type":"Ready","status":"True"}]}}]}`,
		trustPath: fmt.Sprintf(`{"data":{"ca.crt":%q}}`, chain),

		"/apis/autoscaling/v2/horizontalpodautoscalers":                 autoscalers,
		"/apis/autoscaling/v2/namespaces/shop/horizontalpodautoscalers": autoscalers,
		"/apis/apps/v1/namespaces/shop/deployments/cart/scale":          `{"status":{"selector":"app=cart"}}`,

		apiServices + "v1beta1.custom.metrics.k8s.io":   apiServiceBody("v1beta1", 100, "monitoring", "adapter"),
		apiServices + "v1beta1.external.metrics.k8s.io": apiServiceBody("v1beta1", 100, "monitoring", "adapter"),

		customAPI + "/v1beta1" + cartRequest:      valueList("cart-0=40", "cart-1=42"),
		customAPI + "/v1beta1" + ingressRequest:   valueList("front=1k"),
		customAPI + "/v1beta1" + namespaceRequest: valueList("shop=1500m"),
		externalAPI + "/v1beta1" + queueRequest:   valueList("=60", "=30"),
	}
	m.aggregator = responses{
		customAPI:   "{}",
		externalAPI: "{}",

		customAPI + "/v1beta2" + cartRequest:      valueList("cart-0=41", "cart-1=43"),
		customAPI + "/v1beta2" + ingressRequest:   valueList("front=1100"),
		customAPI + "/v1beta2" + namespaceRequest: valueList("shop=1500m"),
		externalAPI + "/v1beta1" + queueRequest:   valueList("=90"),
	}
	return m
}

func selfSigned(t *testing.T, name string) (chain, key []byte) {
	chain, key, err := cert.GenerateSelfSignedCertKey(name, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return chain, key
}

// call starts the servers, and runs the command. The aggregator accepts the token "admin" and any client certificate.
func (m *migration) call(t *testing.T, args ...string) string {
	aggregator := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer admin" && len(r.TLS.PeerCertificates) == 0 {
			http.Error(w, "Unauthorized", http.StatusUnauthorized)
			return
		}
		m.aggregator.ServeHTTP(w, r)
	}))
	aggregator.TLS = &tls.Config{Certificates: []tls.Certificate{m.certificate}, ClientAuth: tls.RequestClientCert}
	aggregator.Config.ErrorLog = log.New(io.Discard, "", 0)
	aggregator.EnableHTTP2 = true
	aggregator.StartTLS()
	defer aggregator.Close()

	var forwarding sync.WaitGroup
	defer forwarding.Wait()
	mux := http.NewServeMux()
	mux.Handle("/", m.cluster)
	mux.Handle("POST "+podsPath+"/a/portforward", portForwarder(t, &forwarding, aggregator.Listener.Addr().String(), "10250"))
	cluster := httptest.NewTLSServer(mux)
	defer cluster.Close()

	file := filepath.Join(t.TempDir(), "config")
	err := clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"c": {Server: cluster.URL, InsecureSkipTLSVerify: true}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"u": &m.user},
		Contexts:       map[string]*clientcmdapi.Context{"c": {Cluster: "c", AuthInfo: "u"}},
		CurrentContext: "c",
	}, file)
	if err != nil {
		t.Fatal(err)
	}
	return call(t.Context(), false, append([]string{"autoscalers", "--kubeconfig", file}, args...)...)
}

func TestAutoscalersGolden(t *testing.T) {
	disagree := func(m *migration) {
		m.aggregator[customAPI+"/v1beta2"+cartRequest] = valueList("cart-0=20", "cart-1=21")
		m.aggregator[customAPI+"/v1beta2"+ingressRequest] = statusBody(http.StatusNotFound, "no series of requests has the label ingress\u009b")
		m.cluster[customAPI+"/v1beta1"+namespaceRequest] = valueList("shop=0")
		m.cluster[externalAPI+"/v1beta1"+queueRequest] = valueList()
	}
	cases := map[string]struct {
		args   string
		change func(*migration)
	}{
		"values agree":         {args: "-n shop"},
		"values agree, wide":   {args: "-A -o wide"},
		"values differ":        {"-n shop", disagree},
		"values differ, CSV":   {"-o csv", disagree},
		"values differ, YAML":  {"-o yaml", disagree},
		"with another address": {args: "--server http://aggregator.invalid"},
		"with watch":           {args: "-w"},
		"idle": {"-n shop", func(m *migration) {
			m.cluster[externalAPI+"/v1beta1"+queueRequest] = valueList("=0")
			m.aggregator[externalAPI+"/v1beta1"+queueRequest] = valueList("=0")
		}},
		"same average of other pods": {"-n shop", func(m *migration) {
			m.aggregator[customAPI+"/v1beta2"+cartRequest] = valueList("cart-0=41", "cart-2=41")
		}},
		"scale without a selector": {"-n shop", func(m *migration) {
			m.cluster["/apis/apps/v1/namespaces/shop/deployments/cart/scale"] = "{}"
		}},
		"only KEDA": {"", func(m *migration) {
			m.cluster["/apis/autoscaling/v2/horizontalpodautoscalers"] = `{"items":[{"metadata":{"ownerReferences":[{"kind":"ScaledObject","controller":true}]},
				"spec":{"metrics":[{"type":"External","external":{"metric":{"name":"s0-prometheus"}}}]}}]}`
		}},
		"Rollcall has the preferred version": {"-n shop", func(m *migration) {
			m.cluster[apiServices+"v1beta2.custom.metrics.k8s.io"] = apiServiceBody("v1beta2", 200, "rollcall", "rollcall-metrics-api")
		}},
		"no provider": {"-n shop", func(m *migration) { delete(m.cluster, apiServices+"v1beta1.external.metrics.k8s.io") }},
		"no right to APIServices": {"-n shop", func(m *migration) {
			m.cluster[apiServices+"v1beta1.external.metrics.k8s.io"] = statusBody(http.StatusForbidden, "apiservices is forbidden")
		}},
		"API is off": {"-n shop", func(m *migration) { delete(m.aggregator, externalAPI) }},
		"port is off": {"", func(m *migration) {
			m.cluster[podsPath] = strings.Replace(m.cluster[podsPath], "metrics-api", "http", 1)
		}},
		"no CA":            {"", func(m *migration) { m.cluster[trustPath] = "{}" }},
		"token of a proxy": {"-n shop", func(m *migration) { m.user.Token = "other" }},
	}
	original := newMigration(t)
	var all strings.Builder
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		c := cases[name]
		m := *original
		m.cluster = maps.Clone(m.cluster)
		m.aggregator = maps.Clone(m.aggregator)
		if c.change != nil {
			c.change(&m)
		}
		line := strings.TrimSpace("kubectl rollcall autoscalers " + c.args)
		fmt.Fprintf(&all, "# %s: %s\n%s\n", name, line, m.call(t, strings.Fields(c.args)...))
	}
	golden.Compare(t, "autoscalers.txt", all.String())
}

func TestAutoscalersWithClientCertificate(t *testing.T) {
	m := newMigration(t)
	chain, key := selfSigned(t, "admin")
	m.user = clientcmdapi.AuthInfo{ClientCertificateData: chain, ClientKeyData: key}
	if got := m.call(t); !strings.HasSuffix(got, "(0)\n") {
		t.Error(got)
	}
}

// The kubeconfig of these tests skips the verification of the API server, which must not apply to the aggregator.
func TestAutoscalersVerifyTheAggregator(t *testing.T) {
	m := newMigration(t)
	m.certificate = newMigration(t).certificate
	if got := m.call(t); !strings.Contains(got, "unknown authority") || !strings.HasSuffix(got, "(1)\n") {
		t.Error(got)
	}
}
