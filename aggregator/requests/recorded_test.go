package requests

import (
	"math"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// replay adds an hour of a pod of the Deployment web. In each interval, its series rise by their values in one scrape.
func (m *memory) replay(scrape string) {
	m.t.Helper()
	for line := range strings.Lines(scrape) {
		line = strings.TrimSpace(line)
		end := strings.LastIndex(line, "} ")
		if end < 0 || strings.HasPrefix(line, "#") {
			continue
		}
		value, err := strconv.ParseFloat(line[end+2:], 64)
		if err != nil {
			m.t.Fatal(err)
		}
		m.add(line[:end]+", "+ofWeb+"}", 0, hour, func(int64) float64 { return value })
	}
}

// Each recording follows 30 requests to /orders that took 0.11 s, of which 3 failed and 3 got status 404, and 10 to /healthz.
func TestRecordedLibraries(t *testing.T) {
	t.Parallel()
	for name, endpoint := range map[string]string{"django": "orders", "echo": "/orders", "express": "/orders", "flask": "/orders", "gin": "/orders"} {
		t.Run(name, func(t *testing.T) {
			scrape, err := os.ReadFile("testdata/" + name + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			m := &memory{t: t}
			m.replay(string(scrape))
			w := m.result(hour, deployment("web")).Workloads[0]
			if got := figuresOf(w.Traffic); !strings.HasPrefix(got, "rate 1, errors 0.1, mean 0.1") || w.Traffic.P95 == nil {
				t.Fatalf("got %s", got)
			}
			if p95 := *w.Traffic.P95; math.Abs(p95-0.2) > 0.1 {
				t.Errorf("p95 is %v, which is not in the bucket of 0.11", p95)
			}
			if got := m.lines(w, apiv1.ErrorsFigure, apiv1.ByEndpoint, hour); got != endpoint+"=0.1" {
				t.Errorf("the errors by endpoint are %q", got)
			}
			if len(w.TrafficNotes) > 0 {
				t.Errorf("needless notes: %q", w.TrafficNotes)
			}
		})
	}
}

// These series follow the sources of their libraries, and are not recorded.
func TestFrameworks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		library
		probe string
	}{
		"Rails":   {library{"rails_requests_total", "rails_request_duration_seconds", 1, `controller="orders"`, `status="404"`, `status="500"`}, `controller="rails/health"`},
		"Ktor":    {library{"", "ktor_http_server_requests_seconds", 1, `route="/orders"`, `status="n/a"`, `status="500"`}, `route="/healthz"`},
		"axum":    {library{"axum_http_requests_total", "axum_http_requests_duration_seconds", 1, `endpoint="/orders"`, `status="200"`, `status="500"`}, `endpoint="/metrics"`},
		"Quarkus": {library{"", "http_server_requests_seconds", 1, `uri="/orders"`, `status="RESET"`, `status="500"`}, `uri="/q/health/ready"`},
	} {
		t.Run(name, func(t *testing.T) {
			m := &memory{t: t}
			m.serve(ofWeb, c.library)
			probes := c.library
			probes.common = c.probe
			m.serve(ofWeb, probes)
			m.wantUsual()
		})
	}
}
