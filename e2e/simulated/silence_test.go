package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
)

// untrusted is what an agent says of a kubelet that has signed its own certificate,
// kubeadm's default: what is wrong, and what to do.
const untrusted = "kubelet unreachable: TLS handshake: x509: certificate signed by unknown authority; " +
	"kubelets sign their own certificates unless serverTLSBootstrap is on: turn it on, or give the agent --kubelet-certificate-authority or --kubelet-insecure-tls (Helm value kubelet.insecureTLS)"

// covered is the coverage of an answer of /api/v1: the share that answered, and
// "node outcome age: error" of the others and of those that are behind.
func (a *aggregator) covered(path string) string {
	a.fleet.t.Helper()
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(a.fleet.t.Context(), http.MethodGet, path, nil))
	type node struct {
		Node, Outcome, Error string
		AgeSeconds           int
	}
	var got struct {
		Coverage struct {
			Expected, Answered int
			Missing, Behind    []node
		}
	}
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil {
		a.fleet.t.Fatalf("%s: %d %s: %v", path, w.Code, w.Body, err)
	}
	c := got.Coverage
	says := fmt.Sprintf("%d: %d of %d", w.Code, c.Answered, c.Expected)
	for _, n := range c.Missing {
		says += fmt.Sprintf("; %s %s %d: %s", n.Node, n.Outcome, n.AgeSeconds, n.Error)
	}
	for _, n := range c.Behind {
		says += fmt.Sprintf("; behind: %s %s %d: %s", n.Node, n.Outcome, n.AgeSeconds, n.Error)
	}
	return says
}

// warnings are those that come with a list.
type warnings []string

// AddWarning implements [warning.Recorder].
func (w *warnings) AddWarning(_, text string) { *w = append(*w, text) }

// warned is what kubectl prints above a list of nodes or pods.
func (a *aggregator) warned(kind string) string {
	a.fleet.t.Helper()
	var w warnings
	ctx := warning.WithWarningRecorder(request.WithNamespace(a.fleet.t.Context(), ""), &w)
	if _, err := a.storage[kind].(rest.Lister).List(ctx, &internalversion.ListOptions{}); err != nil {
		a.fleet.t.Errorf("list of %s: %v", kind, err)
	}
	return strings.Join(w, "\n")
}

// saying compares what all aggregators say.
func (f *fleet) saying(what string, ask func(*aggregator) string, want string) {
	f.t.Helper()
	for i, a := range f.all {
		if got := ask(a); !like(got, want) {
			f.t.Errorf("%s, by aggregator %d:\n\t%s\nwant\n\t%s", what, i, got, want)
		}
	}
}

// A newcomer whose kubelets nobody trusts is told what to do, wherever he looks first.
func TestUntrustedKubelets(t *testing.T) {
	t.Parallel()
	others, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	kubelets := map[string]*overHTTP{}
	for _, name := range []string{"node-1", "node-2"} {
		kubelets[name] = serve(t)
		kubelets[name].trust(t, others.CA())
	}
	inFleet(t, []string{"node-1", "node-2", "node-3"}, func(f *fleet) {
		for name, k := range kubelets {
			k.standIn = f.nodes[name].standIn
			f.nodes[name].asks = k
		}
		f.run(f.node(), "shop/cart/1", "app")
		f.run(f.nodes["node-2"], "shop/till/1", "app")
		f.begin()
		f.until(92)
		for _, path := range []string{"/api/v1/node", "/api/v1/node?latest=true", "/api/v1/pod", "/api/v1/pod/shop"} {
			of := "3"
			if path == "/api/v1/pod/shop" { // node-3 has said that it has none
				of = "2"
			}
			f.saying(path, func(a *aggregator) string { return a.covered(path) },
				"200: … of "+of+"; node-1 no_samples 0: "+untrusted+"; node-2 no_samples 0: "+untrusted)
		}
		f.saying("all or nothing", func(a *aggregator) string { return a.covered("/api/v1/node?partial=deny") }, "503: 1 of 3; node-1 …"+untrusted+"…")
		f.saying("kubectl top nodes", func(a *aggregator) string { return a.warned("nodes") }, "2 nodes left out: nodes node-1, node-2: no_samples ("+untrusted+")")
		f.saying("kubectl top pods", func(a *aggregator) string { return a.warned("pods") }, "2 pods left out: nodes node-1, node-2: no_samples ("+untrusted+")")
		f.expect("node-1", "none: node node-1: no_samples ("+untrusted+")")
		f.expect("shop/cart", "none: node node-1: no_samples ("+untrusted+")")
	})
}

// TestSilentKubelet is a kubelet that answers no more: its node has answered with what
// there is, until that is nothing.
func TestSilentKubelet(t *testing.T) {
	t.Parallel()
	inFleet(t, []string{"node-1", "node-2"}, running(func(f *fleet) {
		f.node().failing(errDown) // from slot 90 on
		covers := func(query, want string) {
			f.t.Helper()
			f.saying(query, func(a *aggregator) string { return a.covered("/api/v1/node?" + query) }, want)
		}
		const down = "kubelet unreachable: connection refused"
		f.until(107)
		covers("latest=true", "200: 1 of 2; node-1 stale 15: "+down)
		covers("window=1m", "200: 2 of 2")
		f.until(400)
		covers("latest=true", "200: 1 of 2; node-1 stale 315: "+down)
		covers("window=10m", "200: 2 of 2; behind: node-1 stale 325: "+down)
		covers("window=10m&partial=deny", "200: 2 of 2; behind: node-1 stale 325: "+down)
		covers("window=5m", "200: 1 of 2; node-1 no_samples 325: "+down)
		covers("window=5m&partial=deny", "503: 1 of 2; node-1 no_samples 325: "+down)
		covers(fmt.Sprint("window=1m&end=", f.epoch+80), "200: 2 of 2")
		f.node().failing(nil)
		f.until(437)
		covers("latest=true", "200: 2 of 2")
		covers("window=5m", "200: 2 of 2")
	}))
}

// An agent that has just started says so, and not for long.
func TestFirstSample(t *testing.T) {
	t.Parallel()
	inFleet(t, []string{"node-1"}, func(f *fleet) {
		f.node().takes = 5e9
		f.begin()
		f.until(1)
		f.saying("history", func(a *aggregator) string { return a.covered("/api/v1/node") },
			"200: 0 of 1; node-1 no_samples 0: the agent has just started, and has no sample yet")
		f.until(32)
		f.saying("history", func(a *aggregator) string { return a.covered("/api/v1/node") }, "200: 1 of 1")
	})
}
