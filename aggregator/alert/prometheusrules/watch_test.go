package prometheusrules_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/prometheusrules"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
)

func TestMain(m *testing.M) {
	utilruntime.ErrorHandlers = utilruntime.ErrorHandlers[:1] // The second one sleeps for hours in a bubble.
	goleak.VerifyTestMain(m)
}

// A server is an API server in memory.
type server struct {
	mu       sync.Mutex
	status   int
	items    []string
	events   *io.PipeWriter // of the open watch
	requests int
}

const labelSelector = "ruler!=thanos"

func (s *server) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	respond := func(status int, contentType string, body io.Reader) (*http.Response, error) {
		return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(body)}, nil
	}
	switch {
	case r.URL.Path != "/apis/monitoring.coreos.com/v1/prometheusrules":
		return nil, fmt.Errorf("unexpected path %s", r.URL.Path)
	case r.URL.Query().Get("labelSelector") != labelSelector:
		return nil, fmt.Errorf("unexpected query %s", r.URL.RawQuery)
	case s.status != http.StatusOK:
		return respond(s.status, "text/plain", strings.NewReader(http.StatusText(s.status)))
	case r.URL.Query().Has("watch"):
		body, events := io.Pipe()
		s.events = events
		context.AfterFunc(r.Context(), func() { events.Close() })
		return respond(http.StatusOK, "application/json", body)
	}
	return respond(http.StatusOK, "application/json", strings.NewReader(
		`{"apiVersion": "monitoring.coreos.com/v1", "kind": "PrometheusRuleList", "metadata": {"resourceVersion": "1"}, "items": [`+strings.Join(s.items, ",")+`]}`))
}

// serve ends the open watch, and changes the responses. It returns the number of requests in the next ten minutes.
func (s *server) serve(status int, items ...string) int {
	s.mu.Lock()
	s.status, s.items, s.requests = status, items, 0
	if s.events != nil {
		s.events.Close()
	}
	s.mu.Unlock()
	time.Sleep(10 * time.Minute)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

func (s *server) send(event, item string) {
	s.mu.Lock()
	fmt.Fprintf(s.events, `{"type": %q, "object": %s}`+"\n", event, item)
	s.mu.Unlock()
	synctest.Wait()
}

func item(namespace, name string) string {
	return fmt.Sprintf(`{"apiVersion": "monitoring.coreos.com/v1", "kind": "PrometheusRule", "metadata": {"namespace": %q, "name": %q, "resourceVersion": "2",
		"labels": {"chart": "kube-prometheus-stack-88.5.3"}, "annotations": {"silence.rollcall/a": "{\"until\": \"never\", \"reason\": \"known\"}"}},
		"spec": {"groups": [{"name": "g", "partial_response_strategy": "abort", "rules": [{"alert": "A", "expr": 1}, {"alert": "B", "expr": "up < 1"}]}]}}`, namespace, name)
}

func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{status: http.StatusForbidden}
		client, err := dynamic.NewForConfigAndClient(&rest.Config{Host: "http://api.invalid", QPS: -1}, &http.Client{Transport: s})
		if err != nil {
			t.Fatal(err)
		}
		var logged bytes.Buffer
		log := slog.New(slog.NewTextHandler(&logged, nil))
		loader := rule.NewLoader(rule.Config{Objects: true, TrustedNamespaces: []string{"ops"}}, log)
		index := silence.NewIndex(nil)
		selection := prometheusrules.Selection{Namespaces: []string{"shop"}, Labels: labelSelector}
		go prometheusrules.Watch(t.Context(), client, selection, loader, index, watcher.NewMetrics(prometheus.NewRegistry()), log)
		expect := func(when, origins, failure string, complete bool) {
			t.Helper()
			var got []string
			for _, g := range loader.Groups() {
				got = append(got, strings.TrimPrefix(g.Origin, "PrometheusRule/"))
				if !g.OfStack {
					t.Errorf("%s: %s is not recognized as the stack's", when, g.Origin)
				}
			}
			var silenced []string
			for _, one := range index.List() {
				silenced = append(silenced, one.Object.Namespace+"/"+one.Object.Name)
			}
			if strings.Join(silenced, " ") != origins {
				t.Errorf("%s: got silences on %v, want %q", when, silenced, origins)
			}
			if got := loader.HasCurrentObjects(); got != (failure == "") {
				t.Errorf("%s: the objects are current: %t", when, got)
			}
			errs := loader.Errors()
			if strings.Join(got, " ") != origins || (len(errs) == 0) != (failure == "") || !strings.Contains(fmt.Sprint(errs), failure) || loader.Complete() != complete {
				t.Errorf("%s: got %v, the errors %v, complete %t; want %q, %q, %t", when, got, errs, loader.Complete(), origins, failure, complete)
			}
		}
		refuse := func(status int) {
			t.Helper()
			if n := s.serve(status); n > 50 {
				t.Errorf("status %d caused %d requests in ten minutes", status, n)
			}
		}

		synctest.Wait()
		if err := loader.Ready(); err != nil {
			t.Errorf("without the right, readiness waits: %v", err)
		}
		refuse(http.StatusForbidden)
		expect("without the right", "", "Grant this aggregator", false)
		refuse(http.StatusNotFound)
		expect("without the definition", "", "", true)
		s.serve(http.StatusOK, item("shop", "a"), item("ops", "b"), item("hidden", "c"))
		expect("with the definition", "ops/b shop/a", "", true)
		s.send("ADDED", item("shop", "d"))
		s.send("ADDED", item("hidden", "e"))
		s.send("DELETED", item("ops", "b"))
		expect("after events", "shop/a shop/d", "", true)
		refuse(http.StatusServiceUnavailable)
		expect("during an outage", "shop/a shop/d", "unable to handle", true)
		refuse(http.StatusNotFound)
		expect("after the definition is removed", "", "", true)
		s.serve(http.StatusOK, item("shop", "f"))
		expect("after it is added again", "shop/f", "", true)
		if n := strings.Count(logged.String(), "\n"); n > 8 {
			t.Errorf("got %d log lines, want at most one for each change and verb:\n%s", n, &logged)
		}
	})
}
