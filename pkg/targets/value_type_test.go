package targets

import "testing"

func TestValueType(t *testing.T) {
	for _, tt := range []struct {
		metric Metric
		want   ValueType
	}{
		{Metric{Name: "requests", Type: "counter"}, Counter},
		{Metric{Name: "requests_total", Family: "requests", Type: "counter"}, Counter},
		{Metric{Name: "requests_created", Family: "requests", Type: "counter"}, Untyped},
		{Metric{Name: "latency_count", Family: "latency", Type: "summary"}, Counter},
		{Metric{Name: "latency", Type: "summary"}, Gauge},
		{Metric{Name: "jobs_total", Type: "gauge"}, Gauge},
		{Metric{Name: "jobs_total", Family: "jobs", Type: "gauge"}, Untyped},
		{Metric{Name: "jobs", Type: "unknown"}, Untyped},
	} {
		if got := tt.metric.ValueType(); got != tt.want {
			t.Errorf("%+v has the type %d, want %d", tt.metric, got, tt.want)
		}
	}
}
