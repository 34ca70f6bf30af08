package manifests

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// The keys of objects.
const (
	customGuard   = "ValidatingAdmissionPolicy /rollcall-custom-metrics-guard"
	customV1beta1 = "APIService /v1beta1.custom.metrics.k8s.io"
	customV1beta2 = "APIService /v1beta2.custom.metrics.k8s.io"
)

// The chart takes autoscalers from another provider only with takeOver, whichever versions that
// provider has registered. It leaves metrics.k8s.io alone.
func TestCustomMetricsTakeOver_Slow(t *testing.T) {
	t.Parallel()
	const ours, theirs = "rollcall/rollcall-metrics-api", "monitoring/prometheus-adapter"
	type apis = map[string]string
	both := []string{customV1beta1, customV1beta2}
	for _, tt := range []struct {
		name       string
		registered apis // nil: no cluster
		values     string
		want       []string
		refused    bool
	}{
		{name: "none is there", registered: apis{}, want: both},
		{name: "beside metrics-server", registered: apis{"v1beta1": "kube-system/metrics-server"}, want: both},
		{name: "the adapter has v1beta1", registered: apis{"v1beta1.custom": theirs}, refused: true},
		{name: "the adapter has v1beta2", registered: apis{"v1beta2.custom": theirs}, refused: true},
		{name: "half switched", registered: apis{"v1beta1.custom": ours, "v1beta2.custom": theirs}, refused: true},
		{name: "switched", registered: apis{"v1beta1.custom": ours}, want: both},
		{name: "left alone", registered: apis{"v1beta1.custom": theirs}, values: "create: false"},
		{name: "taken", registered: apis{"v1beta1.custom": theirs}, values: "takeOver: true", want: both},
		{name: "no cluster", want: []string{customV1beta1, customGuard}},
		{name: "no cluster, left alone", values: "create: false"},
		{name: "no cluster, taken", values: "takeOver: true", want: both},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var args []string
			if tt.registered != nil {
				args = connected(t, tt.registered)
			}
			out, err := helm(t, "customMetrics: {enabled: true, apiService: {"+tt.values+"}}", args...)
			if tt.refused {
				for _, want := range []string{theirs, "customMetrics.apiService.create=false", "docs/autoscaling.md"} {
					if err == nil || !strings.Contains(err.Error(), want) {
						t.Errorf("%v, want an error with %q", err, want)
					}
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			all := parse(t, out)
			for _, key := range []string{customV1beta1, customV1beta2, customGuard, apiService, guard} {
				if has := all[key] != nil; has != slices.Contains(tt.want, key) {
					t.Errorf("%s is rendered: %t", key, has)
				}
			}
		})
	}
}

// takeOver of one group does not remove the guard of the other.
func TestCustomMetricsGuard_Slow(t *testing.T) {
	t.Parallel()
	all := rendered(t, switches["metrics-api"]+"\ncustomMetrics: {enabled: true}")
	for key, want := range map[string]bool{customV1beta1: true, apiService: false} {
		annotated := field(all[key], "metadata", "annotations", "rollcall-metrics/guarded") != nil
		if annotated != want {
			t.Errorf("%s is guarded: %t", key, annotated)
		}
	}
	policy := text(t, all[customGuard])
	for _, want := range []string{"v1beta1.custom.metrics.k8s.io", "customMetrics.apiService.create=false", "docs/autoscaling.md"} {
		if !strings.Contains(policy, want) {
			t.Errorf("want %q in\n%s", want, policy)
		}
	}
}

func TestCustomMetricsWindow_Slow(t *testing.T) {
	t.Parallel()
	for window, want := range map[string]bool{
		"30s": true, "1m30s": true, "600s": true, "10m": true,
		"29s": false, "601s": false, "10m1s": false, "1h": false, "120": false,
	} {
		out, err := helm(t, "customMetrics: {enabled: true, window: "+window+"}")
		if passed := strings.Contains(out, "--custom-metrics-window="+window); passed != want {
			t.Errorf("%s is passed to aggregators: %t, error: %v", window, passed, err)
		}
	}
}

// The component works with each variant of its prerequisites, and fails without them.
func TestCustomMetricsComponent_Slow(t *testing.T) {
	t.Parallel()
	got := parse(t, kustomize(t, "metrics-api-v1 scrape-two-weeks custom-metrics"))
	want := rendered(t, "createNamespace: true\nretention: 2w\n"+switches["metrics-api-v1"]+"\n"+switches["custom-metrics"])
	for key := range want {
		if !reflect.DeepEqual(got[key], want[key]) {
			t.Errorf("%s is\n%s\nand in the chart\n%s", key, text(t, got[key]), text(t, want[key]))
		}
	}
	for components, missing := range map[string]string{
		"scrape custom-metrics":      "rollcall-metrics-api",
		"metrics-api custom-metrics": "rollcall-scrape",
	} {
		_, err := tool(t, nil, "kustomize", "build", overlay(t, components))
		if err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("%s: %v, want an error that names %s", components, err, missing)
		}
	}
}

func TestNotesOnCustomMetrics_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"customMetrics: {enabled: true}":                                      "kubectl get apiservice v1beta1.custom.metrics.k8s.io",
		"customMetrics: {enabled: true, apiService: {create: false}}":         "set customMetrics.apiService.create=true",
		"{customMetrics: {enabled: true}, ingress: {enabled: true, host: a}}": "The page is at https://a",
	} {
		notes := notesFor(t, values)
		if !strings.Contains(notes, want) {
			t.Errorf("%s: want %q in\n%s", values, want, notes)
		}
		// The first needs metrics.k8s.io, and the others are on already.
		for _, unwanted := range []string{"kubectl rollcall page", "scrape.enabled=true", "authenticated access for teams"} {
			if strings.Contains(notes, unwanted) {
				t.Errorf("%s: the notes offer %q", values, unwanted)
			}
		}
	}
}
