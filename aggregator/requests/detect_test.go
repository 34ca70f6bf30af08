package requests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

func openTelemetryHTTP() library {
	return library{"", "http_server_request_duration_seconds", 1, `http_route="/a"`, `http_response_status_code="200"`, `http_response_status_code="500"`}
}

func TestSteadyFeedTakesOneQuery(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	m.serve(ofWeb, clientGolang())
	count := func() int64 {
		m.queries.Store(0)
		m.result(hour, deployment("web"), deployment("db"))
		return m.queries.Load()
	}
	before := count()
	m.serve(`namespace="shop", pod="db-5d8f7c6b9-x7k2p"`, library{"", "http_server_requests_seconds", 1, `uri="/a"`, `status="200"`, `status="500"`})
	if after := count(); after != before+1 {
		t.Errorf("a further feed has raised the queries from %d to %d", before, after)
	}
}

func TestDeclaredProbes(t *testing.T) {
	t.Parallel()
	const ofAPI = `namespace="shop", pod="api-5d8f7c6b9-x7k2p", job="api"`
	for name, test := range map[string]struct {
		declared, label string
		perSecond       float64
		want, note      string
	}{
		"its own path":            {"/status", `path="/status"`, 0.4, "rate 0.1, errors 1,", ""},
		"without a slash":         {"/status/", `route="status"`, 0.4, "rate 0.1, errors 1,", ""},
		"only probes at /":        {"/", `path="/"`, 0.4, "rate 0.1, errors 1,", ""},
		"also clients at /":       {"/", `path="/"`, 0.9, "rate 1, errors 0.1,", "The figures include the probes of /,"},
		"mostly clients at /":     {"/", `path="/"`, 9.9, "rate 10, errors 0.01,", ""},
		"a port of that name":     {"/web", `endpoint="web"`, 0.4, "rate 0.5, errors 0.2,", ""},
		"a path that is no probe": {"/other", `path="/status"`, 0.4, "rate 0.5, errors 0.2,", ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := &memory{t: t, objects: objects{"web": {Probes: []serving.Probe{{Path: test.declared, PerSecond: 0.4}}}}}
			m.add(`http_requests_total{code="200", `+test.label+", "+ofWeb+"}", 0, hour, steady(test.perSecond))
			m.add(`http_requests_total{code="500", path="/order", `+ofWeb+"}", 0, hour, steady(0.1))
			m.add(`http_requests_total{code="200", `+test.label+", "+ofAPI+"}", 0, hour, steady(0.3))
			w := m.result(hour, deployment("web")).Workloads[0]
			list := m.result(hour, deployment("web"), deployment("api")).Workloads
			for _, got := range []string{figuresOf(w.Traffic), figuresOf(list[0].Traffic)} {
				if !strings.HasPrefix(got, test.want) {
					t.Errorf("got %q, want %q", got, test.want)
				}
			}
			if got := figuresOf(list[1].Traffic); !strings.HasPrefix(got, "rate 0.3,") {
				t.Errorf("the workload that serves that path has %q", got)
			}
			if got := m.lines(w, apiv1.ErrorsFigure, "", hour); !strings.HasSuffix(test.want, " "+got+",") {
				t.Errorf("the chart of errors has %q", got)
			}
			if got := strings.Join(w.TrafficNotes, " "); strings.Contains(got, "probes") != (test.note != "") {
				t.Errorf("the notes are %q, want %q", got, test.note)
			}
		})
	}
}

// collect adds the requests of web as a collector serves them. sender has the labels of its job.
func (m *memory) collect(collector, sender string, hasAttributes bool) {
	const attributes = `, k8s_namespace_name="shop", k8s_pod_name="web-5d8f7c6b9-x7k2p"`
	m.add(`up{job="collector", `+collector+"}", 0, hour, steady(0))
	m.add(infoMetric+"{"+collector+", "+sender+attributes+"}", 0, hour, steady(0))
	if hasAttributes {
		sender += attributes
	}
	m.serve(collector+", "+sender, openTelemetryHTTP())
}

func TestCollectorRelaysRequests(t *testing.T) {
	t.Parallel()
	for _, namespace := range []string{"shop", "ingress"} {
		for _, sender := range []string{`job="store/web"`, `job="collector", exported_job="store/web"`} {
			for _, hasAttributes := range []bool{true, false} {
				t.Run(fmt.Sprint(namespace, " ", sender, " ", hasAttributes), func(t *testing.T) {
					m := &memory{t: t}
					m.collect(fmt.Sprintf(`namespace=%q, pod="otel-5d8f7c6b9-x7k2p"`, namespace), sender, hasAttributes)
					m.collect(`namespace="tenant", pod="forger"`, sender, hasAttributes)
					m.wantUsual()
					collector := m.result(hour, deployment("otel")).Workloads[0]
					if collector.Traffic != nil {
						t.Errorf("the collector has %s", figuresOf(collector.Traffic))
					}
					if namespace == "shop" {
						m.wantNote(collector, "relay the requests of other applications")
					}
				})
			}
		}
	}
}

func TestJobOfTwoNamespacesIsNotAttributed(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	m.collect(ofIngress[:strings.LastIndex(ofIngress, ",")], `job="web"`, false)
	m.add(infoMetric+`{namespace="ingress", job="web", k8s_namespace_name="staging", k8s_pod_name="web-5d8f7c6b9-zzzzz"}`, 0, hour, steady(0))
	w := m.result(hour, deployment("web")).Workloads[0]
	if w.Traffic != nil {
		t.Errorf("got %s", figuresOf(w.Traffic))
	}
	m.wantNote(w, "resource_to_telemetry_conversion")
}

func TestHandledExceptionIsNoError(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	l := openTelemetryHTTP()
	l.passed = `http_response_status_code="404", error_type="NotFoundException"`
	l.failed = `http_response_status_code="200", error_type="IOException"`
	m.serve(ofWeb, l)
	m.wantUsual()
}

// long adds one call a second of some duration, between two times.
func (m *memory) long(histogram, labels string, from, to int64, seconds float64) {
	m.add(histogram+"_count{"+labels+"}", from, to, steady(1))
	m.add(histogram+"_sum{"+labels+"}", from, to, steady(seconds))
	for bound, perSecond := range map[string]float64{"0.2": 0, "0.4": 0, "+Inf": 1} {
		m.add(histogram+`_bucket{le="`+bound+`", `+labels+"}", from, to, steady(perSecond))
	}
}

func TestStreamsAreNoLatency(t *testing.T) {
	t.Parallel()
	for stream, l := range map[string]library{
		`grpc_method="shop.Cart/Watch", grpc_status="OK"`: {"", "grpc_server_call_duration_seconds", 1, `grpc_method="shop.Cart/Get"`, `grpc_status="OK"`, `grpc_status="INTERNAL"`},
		`uri="/socket", status="101"`:                     {"", "http_server_requests_seconds", 1, `uri="/a"`, `status="200"`, `status="500"`},
	} {
		m := &memory{t: t}
		m.serve(ofWeb, l)
		m.long(l.histogram, ofWeb+", "+stream, 0, hour, 20)
		w := m.result(hour, deployment("web")).Workloads[0]
		const want = "rate 11, errors 0.0909, mean 0.05, p95 0.3"
		if got, chart := figuresOf(w.Traffic), m.lines(w, apiv1.P95Figure, "", hour); got != want || chart != "0.3" {
			t.Errorf("with %s, got %q and the chart %q", stream, got, chart)
		}
		if strings.Contains(stream, "Watch") {
			m.wantNote(w, "Latency leaves out shop.Cart/Watch.")
		}
	}
}

func TestSlowCallsAfterRolloutAreNoStream(t *testing.T) {
	t.Parallel()
	const histogram, method = "grpc_server_call_duration_seconds", `grpc_method="shop.Cart/Get", grpc_status="OK", `
	m := &memory{t: t}
	m.long(histogram, method+`namespace="shop", pod="web-bbbbbbbb-zzzzz"`, 0, hour, 0.5)
	m.long(histogram, method+ofWeb, hour, 2*hour, 20)
	w := deployment("web")
	w.Revisions = []apiv1.Revision{
		{Name: "bbbbbbbb", First: epoch, Last: epoch + hour},
		{Name: "5d8f7c6b9", First: epoch + hour, Last: epoch + 2*hour, Current: true, Previous: "bbbbbbbb"},
	}
	if got := m.result(2*hour, w).Workloads[0]; !got.Regressed {
		t.Error(got.Verdict)
	}
}

func TestChartHasBoundWithinFirstBucket(t *testing.T) {
	t.Parallel()
	m := &memory{t: t}
	m.serve(ofWeb, clientGolang())
	m.drop(`le="0.2"`)
	w := m.result(hour, deployment("web")).Workloads[0]
	floor := w.TrafficCharts[len(w.TrafficCharts)-1].Floor
	if got := m.lines(w, apiv1.P95Figure, apiv1.ByEndpoint, hour); got != "/a=0.4" || floor != 0.4 {
		t.Errorf("got %q, and the floor %v", got, floor)
	}
}
