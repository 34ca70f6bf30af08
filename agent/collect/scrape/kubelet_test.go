package scrape

import "testing"

func TestKubeletRecorded(t *testing.T) {
	got := mustRead(t, NewKubelet(recorded(t, "metrics"), testNode, slot), recordedAt)
	for series, want := range map[string]float64{
		`go_goroutines{}`: 236,
		`kubelet_running_containers{container_state="created"}`:                                            1,
		`kubelet_runtime_operations_duration_seconds_bucket{le="+Inf", operation_type="container_status"}`: 97,
		`kubelet_cgroup_manager_duration_seconds_bucket{le="10.0", operation_type="create"}`:               13,
		`rest_client_requests_total{code="200", host="10.99.0.1:6443", method="DELETE"}`:                   3,
	} {
		if s := got[series]; s.V != want || s.T != recordedAt.UnixMilli() || s.Labels.Get("metrics_path") != "/metrics" {
			t.Errorf("%s is %v, want %v", series, s, want)
		}
	}
	if _, ok := got[`process_open_fds{}`]; ok {
		t.Error("a metric outside the catalogue is kept")
	}
}
