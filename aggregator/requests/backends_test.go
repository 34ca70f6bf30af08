package requests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
)

func nginx() library {
	return library{"nginx_ingress_controller_requests", "nginx_ingress_controller_request_duration_seconds", 1, `exported_namespace="shop", exported_service="web"`, `status="200"`, `status="504"`}
}

func (m *memory) wantNote(w apiv1.Workload, part string) {
	m.t.Helper()
	if got := strings.Join(w.TrafficNotes, " "); !strings.Contains(got, part) {
		m.t.Errorf("the notes are %q, want %q", got, part)
	}
}

func TestProxyReportsOnBackend(t *testing.T) {
	t.Parallel()
	ofCallers := istio()
	ofCallers.common = `reporter="source", response_code="200", destination_workload="unknown", destination_service_namespace="shop", destination_service_name="web"`
	for name, test := range map[string]struct {
		library
		objects objects
	}{
		"ingress-nginx": {nginx(), behind(serving.ByService, "web")},
		"Istio":         {ofCallers, behind(serving.ByService, "web")},
		"Traefik": {
			library{"traefik_service_requests_total", "traefik_service_request_duration_seconds", 1, `protocol="http", service="shop-site-3f1c@kubernetescrd"`, `code="200"`, `code="500"`},
			behind(serving.ByTraefik, "shop-site-3f1c@kubernetescrd"),
		},
		"Kong": {
			library{"kong_http_requests_total", "kong_request_latency_ms", 1000, `exported_service="shop.web.80"`, `code="200"`, `code="500"`},
			behind(serving.ByKong, "shop[.]web[.]80"),
		},
		"Contour": {
			library{"envoy_cluster_upstream_rq_xx", "envoy_cluster_upstream_rq_time", 1000, `envoy_cluster_name="shop_web_80"`, `envoy_response_code_class="2"`, `envoy_response_code_class="5"`},
			behind(serving.ByEnvoy, "shop_web_80"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := &memory{t: t, objects: test.objects}
			m.serve(ofIngress, test.library)
			m.serve(`namespace="tenant", pod="forger"`, test.library)
			w := m.wantUsual()
			if !strings.Contains(w.Traffic.Source, name) && name != "Contour" {
				t.Errorf("the source is %q", w.Traffic.Source)
			}
			m.wantNote(w, "Requests are measured at")

			m.objects = nil // Its name is no evidence.
			if got := m.result(hour, deployment("web")).Workloads[0].Traffic; got != nil {
				t.Errorf("without a Service, got %s", figuresOf(got))
			}
		})
	}
}

func TestUnattributedRequestsAreExplained(t *testing.T) {
	t.Parallel()
	const why = "Service web also selects the pods of Deployment canary"
	m := &memory{t: t, objects: objects{"web": {Backends: []serving.Backend{{Naming: serving.ByService, Pattern: "web", Unattributed: why}}}}}
	m.serve(ofIngress, nginx())
	w := m.result(hour, deployment("web")).Workloads[0]
	if w.Traffic != nil {
		t.Errorf("got %s", figuresOf(w.Traffic))
	}
	m.wantNote(w, "Some requests at ingress-nginx are left out, because "+why+".")
}

func TestProxyMustBeTrustedOrShared(t *testing.T) {
	t.Parallel()
	m := &memory{t: t, objects: behind(serving.ByService, "web")}
	m.serve(`namespace="edge", pod="proxy-0"`, nginx())
	m.wantNote(m.result(hour, deployment("web")).Workloads[0], "neither trusted nor shared")
	shared := model.Matchers{model.Matching(model.NameLabel, "nginx_.+"), model.Equal(model.NamespaceLabel, "edge")}
	m.shares = query.Shares{{Namespace: "edge", Matchers: shared, ReaderLabel: "exported_namespace"}}
	m.wantUsual()
}

// Without honorLabels, the labels namespace and service name the controller itself.
func TestProxyIsNotItsOwnBackend(t *testing.T) {
	t.Parallel()
	m := &memory{t: t, objects: behind(serving.ByService, "web")}
	l := nginx()
	l.common = `exported_namespace="blog", exported_service="blog"`
	m.serve(`namespace="shop", service="web", pod="proxy-0"`, l)
	if got := m.result(hour, deployment("web")).Workloads[0].Traffic; got != nil {
		t.Errorf("got %s", figuresOf(got))
	}
}

// atNginx adds a counter of the requests to web with some status, between two times.
func (m *memory) atNginx(status int, from, to int64, perSecond float64) {
	name := fmt.Sprintf(`nginx_ingress_controller_requests{%s, %s, status="%d"}`, ofIngress, nginx().common, status)
	m.add(name, 0, 2*hour, during(from, to, perSecond))
}

// during is like [steady], between two times.
func during(from, to int64, perSecond float64) func(int64) float64 {
	return func(at int64) float64 { return perSecond * float64(max(0, min(at, to)-max(at-interval, from))) }
}

func TestEachFigureHasOneSource(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change           func(*memory)
		figures, sources string
		// errors is the value of the chart after half an hour.
		errors string
	}{
		"the same errors": {func(m *memory) { m.serve(ofIngress, nginx()) }, usual, "application application application", "0.1"},
		"dropped connections": {func(m *memory) {
			m.serve(ofIngress, nginx())
			m.atNginx(502, 0, hour, 10)
		}, "rate 20, errors 0.55, mean 0.05, p95 0.3", "ingress-nginx ingress-nginx application", "0.55"},
		"dropped earlier": {func(m *memory) {
			m.serve(ofIngress, nginx())
			m.atNginx(502, 0, hour-600, 10)
		}, usual, "application application application", "0.55"},
		"mostly internal requests": {func(m *memory) { m.atNginx(200, 0, hour, 1) }, usual, "application application application", "0.1"},
		"a stray error at a quiet proxy": {func(m *memory) {
			m.drop(`code="500"`)
			m.add(`http_requests_total{code="200", `+ofWeb+"}", 0, hour, steady(991))
			m.atNginx(502, hour-60, hour, 0.1)
		}, "rate 1e+03, errors 0, mean 0.05, p95 0.3", "application application application", "0"},
		"no durations in the pods": {func(m *memory) {
			m.drop("duration")
			m.serve(ofIngress, nginx())
		}, usual, "application application ingress-nginx", "0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			m := &memory{t: t, objects: behind(serving.ByService, "web")}
			m.serve(ofWeb, clientGolang())
			test.change(m)
			w := m.result(hour, deployment("web")).Workloads[0]
			listed := m.result(hour, deployment("web"), deployment("db")).Workloads[0]
			for _, got := range []*apiv1.Traffic{w.Traffic, listed.Traffic} {
				if sources := strings.Join([]string{got.Source, got.ErrorsSource, got.LatencySource}, " "); figuresOf(got) != test.figures || sources != test.sources {
					t.Errorf("got %q from %q, want %q from %q", figuresOf(got), sources, test.figures, test.sources)
				}
			}
			if got := m.lines(w, apiv1.ErrorsFigure, "", hour/2); got != test.errors {
				t.Errorf("the chart of errors has %q, want %q", got, test.errors)
			}
		})
	}
}

func TestRequestsThatReachNoPod(t *testing.T) {
	t.Parallel()
	const backend = `{protocol="http", service="shop-web-80@kubernetes", ` + ofIngress
	m := &memory{t: t, objects: behind(serving.ByTraefik, "shop-web-80@kubernetes")}
	m.add(traefikServices+backend+`, code="200"}`, 0, hour, during(0, hour/2, 10))
	down := deployment("web")
	down.Readiness = &health.Readiness{Desired: 2}
	m.wantNote(m.result(hour, down).Workloads[0], "addRoutersLabels")

	m.add(traefikRouters+backend+`, code="200"}`, 0, hour, during(0, hour/2, 10))
	m.wantNote(m.result(hour, down).Workloads[0], "allowEmptyServices")

	m.add(traefikRouters+backend+`, code="503"}`, 0, hour, during(hour/2, hour, 10))
	w := m.result(hour, down).Workloads[0]
	if got := figuresOf(w.Traffic); !strings.HasPrefix(got, "rate 10, errors 1,") || strings.Contains(fmt.Sprint(w.TrafficNotes), "No pod") {
		t.Errorf("got %s, and the notes %q", got, w.TrafficNotes)
	}
}

func TestErrorsAtProxyCountInVerdict(t *testing.T) {
	t.Parallel()
	m := &memory{t: t, objects: behind(serving.ByService, "web")}
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-bbbbbbbb-zzzzz"}`, 0, hour, steady(10))
	m.add(`http_requests_total{code="200", `+ofWeb+`}`, hour, 2*hour, steady(6))
	m.atNginx(200, 0, hour, 10)
	m.atNginx(201, hour, 2*hour, 6)
	m.atNginx(502, hour, 2*hour, 4)
	w := deployment("web")
	w.Revisions = []apiv1.Revision{
		{Name: "bbbbbbbb", First: epoch, Last: epoch + hour},
		{Name: "5d8f7c6b9", First: epoch + hour, Last: epoch + 2*hour, Current: true, Previous: "bbbbbbbb"},
	}
	const want = "The rollout raised errors. The error ratio went from 0 % to 40.0 %. That was measured at ingress-nginx."
	if got := m.result(2*hour, w).Workloads[0]; got.Verdict != want || !got.Regressed {
		t.Errorf("got %q, want %q", got.Verdict, want)
	}
}
