package requests

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

const (
	hour = 3600
	// ofWeb has the labels of a pod of the Deployment web, and ofIngress those of a trusted proxy.
	ofWeb     = `namespace="shop", pod="web-5d8f7c6b9-x7k2p", job="web"`
	ofIngress = `namespace="ingress", pod="proxy-0", job="proxy"`
	// usual has the figures of [memory.serve].
	usual = "rate 10, errors 0.1, mean 0.05, p95 0.3"
)

// A library describes series as their makers document them. counter may be empty. second is one in the unit of the histogram.
type library struct {
	counter, histogram string
	second             float64
	// The labels of all requests, and the further ones of those without and with a fault of the server.
	common, passed, failed string
}

func clientGolang() library {
	return library{"http_requests_total", "http_request_duration_seconds", 1, `handler="/a"`, `code="404"`, `code="500"`}
}

func istio() library {
	return library{
		"istio_requests_total", "istio_request_duration_milliseconds", 1000, `reporter="destination", response_code="200"`,
		`grpc_response_status="5"`, `grpc_response_status="14"`,
	}
}

// serve adds an hour of a target's requests.
func (m *memory) serve(target string, l library) {
	for status, rate := range map[string]float64{l.passed: 9, l.failed: 1} {
		add := func(metric, more string, rate float64) {
			m.add(fmt.Sprintf(`{__name__=%q, %s, %s, %s%s}`, metric, target, l.common, status, more), 0, hour, steady(rate))
		}
		if l.counter != "" {
			add(l.counter, "", rate)
		}
		add(l.histogram+"_count", "", rate)
		add(l.histogram+"_sum", "", rate*0.05*l.second)
		for bound, share := range map[float64]float64{0.2: 0.9, 0.4: 1, math.Inf(1): 1} {
			add(l.histogram+"_bucket", fmt.Sprintf(`, le="%v"`, bound*l.second), share*rate)
		}
	}
}

func (m *memory) drop(pattern string) {
	m.series = slices.DeleteFunc(m.series, func(s engine.Series) bool { return regexp.MustCompile(pattern).MatchString(s.Metric.String()) })
}

// wantUsual checks the figures of web in its view, in its charts and in a list.
func (m *memory) wantUsual() apiv1.Workload {
	m.t.Helper()
	w := m.result(hour, deployment("web")).Workloads[0]
	list := m.result(hour, deployment("web"), deployment("we")).Workloads
	got := []string{figuresOf(w.Traffic), figuresOf(list[0].Traffic), figuresOf(list[1].Traffic)}
	for _, figure := range []string{apiv1.RateFigure, apiv1.ErrorsFigure, apiv1.P95Figure} {
		got = append(got, m.lines(w, figure, "", hour))
	}
	if want := []string{usual, usual, "none", "10", "0.1", "0.3"}; !slices.Equal(got, want) {
		m.t.Errorf("got %q, want %q", got, want)
	}
	return w
}

func TestLibraries(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]library{
		"client_golang":     clientGolang(),
		"with a prefix":     {"web_http_requests_total", "web_http_request_duration_seconds", 1, `path="/a"`, `status="4xx"`, `status="5xx"`},
		"Flask":             {"flask_http_request_total", "flask_http_request_duration_seconds", 1, `path="/a"`, `status="200"`, `status="500"`},
		"prometheus-net":    {"", "http_request_duration_seconds", 1, `endpoint="http", exported_endpoint="/a"`, `code="200"`, `code="503"`},
		"Rack":              {"http_server_requests_total", "http_server_request_duration_seconds", 1, `path="/a"`, `code="200"`, `code="500"`},
		"OpenTelemetry":     {"", "http_server_request_duration_seconds", 1, `http_route="/a"`, `http_response_status_code="200"`, `http_response_status_code="500", error_type="500"`},
		"with dots":         {"", "http.server.request.duration", 1, `"http.route"="/a"`, `"http.response.status_code"="200"`, `"error.type"="timeout"`},
		"old OpenTelemetry": {"", "http_server_duration", 1000, `http_route="/a"`, `http_status_code="200"`, `http_status_code="502"`},
		"RPC":               {"", "rpc_server_duration_milliseconds", 1000, `rpc_method="/a"`, `rpc_grpc_status_code="5"`, `rpc_grpc_status_code="13"`},
		"Micrometer":        {"", "http_server_requests_seconds", 1, `uri="/a"`, `status="200"`, `status="500"`},
		"gRPC":              {"grpc_server_handled_total", "grpc_server_handling_seconds", 1, `grpc_method="/a", grpc_type="unary"`, `grpc_code="NotFound"`, `grpc_code="DeadlineExceeded"`},
		"Linkerd":           {"response_total", "response_latency_ms", 1000, `route_name="/a", direction="inbound"`, `classification="success"`, `classification="failure"`},
	} {
		t.Run(name, func(t *testing.T) {
			m := &memory{t: t}
			m.serve(ofWeb, l)
			w := m.wantUsual()
			for by, want := range map[string]string{apiv1.ByEndpoint: "/a=0.1", apiv1.ByPod: "web-5d8f7c6b9-x7k2p=0.1", apiv1.ByRevision: "5d8f7c6b9=0.1", apiv1.ByStatus: "=0.1"} {
				if got := m.lines(w, apiv1.ErrorsFigure, by, hour); !strings.HasSuffix(got, want) || strings.Contains(got, " ") {
					t.Errorf("the errors by %s are %q, want %q", by, got, want)
				}
			}
			if got := w.TrafficCharts[len(w.TrafficCharts)-1].Ceiling; got != 0.4 {
				t.Errorf("the ceiling of p95 is %v", got)
			}
			if len(w.TrafficNotes) > 0 {
				t.Errorf("needless notes: %q", w.TrafficNotes)
			}
		})
	}
}

func TestEachRequestCountsOnce(t *testing.T) {
	t.Parallel()
	probes := clientGolang()
	probes.common = `handler="/healthz"`
	outbound := istio()
	outbound.common = `reporter="source"`
	for name, more := range map[string]func(*memory){
		"a sidecar": func(m *memory) { m.serve(ofWeb, istio()) },
		"a second job": func(m *memory) {
			m.serve(strings.Replace(ofWeb, `job="web"`, `job="kubernetes-pods"`, 1), clientGolang())
		},
		"probes":        func(m *memory) { m.serve(ofWeb, probes) },
		"a longer name": func(m *memory) { m.serve(strings.Replace(ofWeb, "web-", "web-api-", 1), clientGolang()) },
		"a DaemonSet":   func(m *memory) { m.serve(`namespace="shop", pod="web-agent-x7k2p"`, clientGolang()) },
		"a client":      func(m *memory) { m.add(`db_client_http_requests_total{code="200", `+ofWeb+`}`, 0, hour, steady(99)) },
		"two Services": func(m *memory) {
			m.series = nil
			for _, service := range []string{`, service="web"`, `, service="web-headless"`} {
				m.serve(ofWeb+service, clientGolang())
				m.add("up{"+ofWeb+service+"}", 0, hour, steady(0))
			}
		},
		"only a sidecar": func(m *memory) {
			m.series = nil
			m.serve(ofWeb, istio())
			m.serve(ofWeb, outbound)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := &memory{t: t}
			m.serve(ofWeb, clientGolang())
			more(m)
			m.wantUsual()
		})
	}
}

func TestUnknownFiguresAreExplained(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change        func(*memory)
		figures, text string
	}{
		"no metrics": {func(m *memory) { m.drop(".") }, "none", metricsHint},
		"a target that is down": {func(m *memory) {
			m.drop(".")
			m.add("up{"+ofWeb+"}", 0, hour, steady(0))
		}, "none", "Requests, errors and latency are unknown, because"},
		"only probes": {func(m *memory) {
			m.drop(".")
			m.add(`http_requests_total{path="/healthz", `+ofWeb+"}", 0, hour, steady(1))
		}, "none", "The pods have reported no requests"},
		"paths with IDs": {func(m *memory) {
			for born := int64(hour - 600); born <= hour; born += interval {
				name := fmt.Sprintf(`http_requests_total{handler="/item/%d", code="500", %s}`, born, ofWeb)
				m.add(name, born, hour, func(at int64) float64 { return map[int64]float64{born: 60}[at] })
			}
		}, "rate 12, errors 0.25, mean 0.05, p95 0.3", "The charts and the latency lack 17 %"},
		"wide buckets": {func(m *memory) {
			m.drop(`le="0.4"`)
			m.add(`http_request_duration_seconds_bucket{le="1", `+ofWeb+"}", 0, hour, steady(10))
		}, "rate 10, errors 0.1, mean 0.05, p95 0.6", "The p95 is a rough estimate, because http_request_duration_seconds has no bucket between 200 ms and 1.00 s."},
		"no buckets":     {func(m *memory) { m.drop(`le="0`) }, "rate 10, errors 0.1, mean 0.05, p95 ?", "Latency is a mean"},
		"no duration":    {func(m *memory) { m.drop("duration") }, "rate 10, errors 0.1, mean ?, p95 ?", "Latency is unknown"},
		"no failure":     {func(m *memory) { m.drop(`code="500"`) }, "rate 9, errors 0, mean 0.05, p95 0.3", ""},
		"low buckets":    {func(m *memory) { m.drop(`le="0.4"`) }, "rate 10, errors 0.1, mean 0.05, p95 >0.2", ""},
		"high buckets":   {func(m *memory) { m.drop(`le="0.2"`) }, "rate 10, errors 0.1, mean 0.05, p95 <0.4", ""},
		"not a number":   {func(m *memory) { m.add(`http_requests_total{`+ofWeb+`}`, 0, hour, steady(math.Inf(1))) }, usual, ""},
		"a failed query": {func(m *memory) { m.err = errors.New("timeout") }, "none", "the metrics of requests could not be read: timeout"},
		"a missing node": {func(m *memory) {
			m.drop(".")
			m.lacks = []string{"node-1 is missing"}
		}, "none", "node-1 is missing"},
		"other statuses": {func(m *memory) {
			m.drop(".")
			m.serve(ofWeb, library{"", "http_request_duration_seconds", 1, `path="/"`, `status="good"`, `status="bad"`})
		}, "rate 10, errors ?, mean 0.05, p95 0.3", "Errors are unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			m := &memory{t: t}
			m.serve(ofWeb, clientGolang())
			test.change(m)
			result := m.result(hour, deployment("web"))
			if result.TrafficFailed != (m.err != nil) {
				t.Errorf("TrafficFailed is %v", result.TrafficFailed)
			}
			w := result.Workloads[0]
			text := strings.Join(slices.Concat(w.TrafficNotes, result.TrafficWarnings), " ")
			if got := figuresOf(w.Traffic); got != test.figures || !strings.HasPrefix(text, test.text) || (text == "") != (test.text == "") {
				t.Errorf("got %q and %q, want %q and %q", got, text, test.figures, test.text)
			}
		})
	}
}

func TestRateOfNewWorkload(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	m.add(`http_requests_total{code="200", `+ofWeb+`}`, hour-170, hour, steady(1))
	if early := m.result(hour-100, deployment("web")).Workloads[0]; early.Traffic != nil || len(early.TrafficNotes) != 1 {
		t.Errorf("after 70 s, got %s and %q, want only a note", figuresOf(early.Traffic), early.TrafficNotes)
	}
	if got := figuresOf(m.result(hour, deployment("web"), deployment("db")).Workloads[0].Traffic); !strings.HasPrefix(got, "rate 1,") {
		t.Errorf("got %s", got)
	}
}

// After 55 s, only one of the revision's pods has two scrapes, so its rate would be half the true one.
func TestRateOfYoungRevision(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	m.serve(ofWeb, clientGolang())
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-cccccccc-x7k2p"}`, hour+20, 2*hour, steady(1))
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-cccccccc-q9z4m"}`, hour+45, 2*hour, steady(1))
	for age, want := range map[int64]string{55: "none", 110: "none", 600: "rate 2,"} {
		w := deployment("web")
		w.Revisions = []apiv1.Revision{{Name: "cccccccc", First: epoch + hour, Last: epoch + hour + age, Current: true}}
		revision := m.result(hour+age, w).Workloads[0].Revisions[0]
		if got := figuresOf(revision.Traffic); !strings.HasPrefix(got, want) {
			t.Errorf("after %d s, got %q, want %q", age, got, want)
		}
	}
}

func TestBriefRevisionIsNoBaseline(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-bbbbbbbb-x7k2p"}`, 60, 150, steady(10))
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-cccccccc-x7k2p"}`, 150, hour, steady(10))
	w := deployment("web")
	w.Revisions = []apiv1.Revision{
		{Name: "bbbbbbbb", First: epoch, Last: epoch + 150},
		{Name: "cccccccc", First: epoch + 150, Last: epoch + hour, Current: true, Previous: "bbbbbbbb"},
	}
	if got := m.result(hour, w).Workloads[0].Verdict; !strings.Contains(got, "cover too little") {
		t.Errorf("the verdict is %q", got)
	}
}

func TestSlowScrapes(t *testing.T) {
	t.Parallel()
	for _, seconds := range []int64{120, 180, 300} {
		t.Run(fmt.Sprint(seconds), func(t *testing.T) { testScrapesEvery(t, seconds) })
	}
}

func testScrapesEvery(t *testing.T, seconds int64) {
	const end = 2 * hour
	m := &memory{t: t}
	m.serve(ofWeb, clientGolang())
	m.add(`http_requests_total{code="500", namespace="shop", pod="web-bbbbbbbb-zzzzz"}`, hour+interval, end, steady(10))
	m.add("up{"+ofWeb+"}", 0, hour, steady(0))
	m.add(`up{namespace="shop", pod="web-bbbbbbbb-zzzzz"}`, hour+interval, end, steady(0))
	for i := range m.series {
		m.series[i].Floats = slices.DeleteFunc(m.series[i].Floats, func(p engine.FPoint) bool { return (p.T/1000-epoch)%seconds != 0 })
	}
	w := m.wantUsual()
	if got := w.TrafficCharts[0].Window; got != slowWindow {
		t.Errorf("the window of the charts is %d s", got)
	}
	w.Revisions = []apiv1.Revision{
		{Name: "5d8f7c6b9", First: epoch, Last: epoch + hour},
		{Name: "bbbbbbbb", First: epoch + hour, Last: epoch + end, Current: true, Previous: "5d8f7c6b9"},
	}
	if got := m.result(end, w).Workloads[0]; !got.Regressed {
		t.Error(got.Verdict)
	}
}

func TestFirstFailuresCount(t *testing.T) {
	t.Parallel()
	const burstAt = hour - 120
	m := &memory{t: t}
	m.add(`http_requests_total{code="200", `+ofWeb+`}`, 0, hour, steady(9))
	m.add(`http_requests_total{code="500", `+ofWeb+`}`, burstAt, hour, func(at int64) float64 { return map[int64]float64{burstAt: 300}[at] })
	// These are older than their first scrape.
	m.add(`http_requests_total{code="500", namespace="shop", pod="web-5d8f7c6b9-zzzzz"}`, burstAt, burstAt, steady(1000))
	if got := figuresOf(m.result(hour, deployment("web")).Workloads[0].Traffic); !strings.HasPrefix(got, "rate 10, errors 0.1,") {
		t.Errorf("got %s", got)
	}
}

func TestOldPodsDoNotHideRegression(t *testing.T) {
	t.Parallel()
	const end = 4 * hour
	m := &memory{t: t}
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-bbbbbbbb-zzzzz"}`, 0, end, steady(9))
	m.add(`http_requests_total{code="500", `+ofWeb+`}`, hour, end, steady(1))
	for name, old := range map[string]apiv1.Revision{
		"beside a canary":      {Last: epoch + end, WorkloadPods: apiv1.WorkloadPods{Pods: 9}},
		"with the newest pod":  {Last: epoch + end, WorkloadPods: apiv1.WorkloadPods{Pods: 9}, Current: true, Previous: "5d8f7c6b9"},
		"stuck until just now": {Last: epoch + end - 200},
	} {
		old.Name = "bbbbbbbb"
		old.First = epoch
		bad := apiv1.Revision{Name: "5d8f7c6b9", First: epoch + hour, Last: epoch + end, WorkloadPods: apiv1.WorkloadPods{Pods: 1}}
		if !old.Current {
			bad.Current = true
			bad.Previous = old.Name
		}
		w := deployment("web")
		w.Revisions = []apiv1.Revision{old, bad}
		if got := m.result(end, w).Workloads[0]; !got.Regressed {
			t.Errorf("%s: %s", name, got.Verdict)
		}
	}
}

func TestRollbackHasOnlyItsOwnRequests(t *testing.T) {
	t.Parallel()
	const end = 2*hour + 180
	m := &memory{t: t}
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-bbbbbbbb-xxxxx"}`, 0, hour, steady(9))
	m.add(`http_requests_total{code="500", `+ofWeb+`}`, hour, 2*hour, steady(9))
	m.add(`http_requests_total{code="200", namespace="shop", pod="web-bbbbbbbb-zzzzz"}`, 2*hour, end, steady(9))
	for stuck, last := range map[int]int64{0: end - 90, 1: end} {
		w := deployment("web")
		w.Revisions = []apiv1.Revision{
			{Name: "bbbbbbbb", First: epoch, Last: epoch + end, Current: true, Previous: "5d8f7c6b9"},
			{Name: "5d8f7c6b9", First: epoch + hour, Last: epoch + last, WorkloadPods: apiv1.WorkloadPods{Pods: stuck, Ended: 1}},
		}
		w = m.result(end, w).Workloads[0]
		if got := figuresOf(w.Revisions[0].Traffic); !strings.HasPrefix(got, "rate 9,") || !strings.Contains(w.Verdict, "from 100.0 % to 0 %") {
			t.Errorf("with %d stuck pods: %s; %s", stuck, got, w.Verdict)
		}
	}
}

func TestNameOfOwnerStaysText(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	m.serve(ofWeb, clientGolang())
	for _, name := range []string{".*", `web"} or {a="`, "(", "x" + strings.Repeat("é", 500)} {
		if got := m.result(hour, deployment(name)).Workloads[0].Traffic; got != nil {
			t.Errorf("%q has %s", name, figuresOf(got))
		}
	}
}

// The pod keeps its name, and scraping begins long after it has started.
func TestRevisionsOfStatefulSet(t *testing.T) {
	t.Parallel()
	const pod = `namespace="shop", pod="db-0"`
	m := &memory{t: t}
	m.add(`container_cpu_usage_seconds_total{container="db", `+pod+`}`, 0, 2*hour, steady(0.4))
	m.add(`http_requests_total{code="200", `+pod+`}`, hour/2, 2*hour, steady(8))
	m.add(`http_requests_total{code="500", `+pod+`}`, hour+interval, 2*hour, steady(2))
	m.add(`kube_pod_labels{label_controller_revision_hash="new", `+pod+`}`, 2*hour, 2*hour, func(int64) float64 { return 1 })
	w := m.result(2*hour, apiv1.Workload{Namespace: "shop", Kind: "StatefulSet", Name: "db", Revisions: []apiv1.Revision{
		{Name: "old", First: epoch, Last: epoch + hour},
		{Name: "new", First: epoch + hour, Last: epoch + 2*hour, Current: true, Previous: "old"},
	}}).Workloads[0]
	const want = "The rollout raised errors. The error ratio went from 0 % to 20.0 %, and CPU per request from 50 ms to 40 ms."
	if w.Verdict != want || !w.Regressed {
		t.Errorf("got %q, want %q", w.Verdict, want)
	}
	if got := m.lines(w, apiv1.RateFigure, apiv1.ByRevision, 2*hour); got != "new=10" {
		t.Errorf("the rate by revision is %q", got)
	}
}
