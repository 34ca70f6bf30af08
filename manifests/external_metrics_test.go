package manifests

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// The keys of objects.
const (
	externalGuard   = "ValidatingAdmissionPolicy /rollcall-external-metrics-guard"
	externalRole    = "ClusterRole /rollcall-external-metrics"
	externalV1beta1 = "APIService /v1beta1.external.metrics.k8s.io"
)

// The chart takes the API from another provider only with takeOver. It leaves the other metrics APIs alone.
func TestExternalMetricsTakeOver_Slow(t *testing.T) {
	t.Parallel()
	const ours, theirs = "rollcall/rollcall-metrics-api", "keda/keda-metrics-apiserver"
	type apis = map[string]string
	registers := []string{externalV1beta1}
	for _, tt := range []struct {
		name       string
		registered apis // nil: no cluster
		values     string
		want       []string
		refused    bool
	}{
		{name: "none is there", registered: apis{}, want: registers},
		{name: "beside other APIs", registered: apis{"v1beta1": "kube-system/metrics-server", "v1beta1.custom": "monitoring/adapter"}, want: registers},
		{name: "KEDA has it", registered: apis{"v1beta1.external": theirs}, refused: true},
		{name: "switched", registered: apis{"v1beta1.external": ours}, want: registers},
		{name: "left alone", registered: apis{"v1beta1.external": theirs}, values: "create: false"},
		{name: "taken", registered: apis{"v1beta1.external": theirs}, values: "takeOver: true", want: registers},
		{name: "no cluster", want: []string{externalV1beta1, externalGuard}},
		{name: "no cluster, left alone", values: "create: false"},
		{name: "no cluster, taken", values: "takeOver: true", want: registers},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var args []string
			if tt.registered != nil {
				args = connected(t, tt.registered)
			}
			out, err := helm(t, "externalMetrics: {enabled: true, apiService: {"+tt.values+"}}", args...)
			if tt.refused {
				for _, want := range []string{theirs, "externalMetrics.apiService.create=false", "Only one provider", "docs/autoscaling.md"} {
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
			for _, key := range []string{externalV1beta1, externalGuard, customV1beta1, customGuard, apiService, guard} {
				if has := all[key] != nil; has != slices.Contains(tt.want, key) {
					t.Errorf("%s is rendered: %t", key, has)
				}
			}
		})
	}
}

// An upgrade does not delete an APIService of the release that another provider has overwritten.
func TestExternalMetricsOverwritten_Slow(t *testing.T) {
	t.Parallel()
	const (
		on           = "externalMetrics: {enabled: true}"
		unregistered = "externalMetrics: {enabled: true, apiService: {create: false}}"
		off          = ""
	)
	ours := map[string]any{"namespace": "rollcall", "name": "rollcall-metrics-api"}
	theirs := map[string]any{"namespace": "keda", "name": "keda-metrics-apiserver"}
	for _, tt := range []struct {
		name, before, after string
		service             map[string]any // nil: there is no APIService
		policy              string
		refused             bool
	}{
		{name: "turned off", before: on, after: off, service: theirs, refused: true},
		{name: "no longer registered", before: on, after: unregistered, service: theirs, refused: true},
		{name: "kept", before: on, after: off, service: theirs, policy: "keep"},
		{name: "still ours", before: on, after: off, service: ours},
		{name: "deleted", before: on, after: off},
		{name: "never in the release", before: unregistered, after: off, service: theirs},
	} {
		t.Run(tt.name, func(t *testing.T) {
			installed, err := helm(t, tt.before, connected(t, nil)...)
			if err != nil {
				t.Fatal(err)
			}
			live := map[string]any{
				"/apis/rbac.authorization.k8s.io/v1/clusterroles/rollcall-external-metrics": parse(t, installed)[externalRole],
			}
			if tt.service != nil {
				const name = "v1beta1.external.metrics.k8s.io"
				live["/apis/apiregistration.k8s.io/v1/apiservices/"+name] = map[string]any{
					"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService",
					"metadata": map[string]any{"name": name, "annotations": map[string]any{"helm.sh/resource-policy": tt.policy}},
					"spec":     map[string]any{"service": tt.service},
				}
			}
			_, err = helm(t, tt.after, connected(t, nil, live)...)
			if refused := err != nil; refused != tt.refused {
				t.Fatalf("got the error %v, want one: %t", err, tt.refused)
			}
			if tt.refused && !strings.Contains(err.Error(), "helm.sh/resource-policy=keep") {
				t.Errorf("the error lacks the remedy: %v", err)
			}
		})
	}
}

func TestExternalMetricsFlags_Slow(t *testing.T) {
	t.Parallel()
	all := rendered(t, "{externalMetrics: {enabled: true}, customMetrics: {window: 5m, listNames: false}}")
	args := text(t, all[aggregators])
	for flag, want := range map[string]bool{
		"--external-metrics": true, "--custom-metrics-window=5m": true, "--scrape": true, "--custom-metrics": false,
		"--custom-metrics-list-names=false": true,
	} {
		if passed := strings.Contains(args, "- "+flag+"\n"); passed != want {
			t.Errorf("%s is passed to aggregators: %t", flag, passed)
		}
	}
}

// Aggregators may watch autoscalers for either API, also without the rights to record states.
func TestRightsToAutoscalers_Slow(t *testing.T) {
	t.Parallel()
	for _, component := range []string{"custom-metrics", "external-metrics"} {
		all := rendered(t, switches["no-states"]+"\n"+switches[component])
		if role := text(t, all["ClusterRole /rollcall-"+component]); !strings.Contains(role, "horizontalpodautoscalers") {
			t.Errorf("%s grants no right to autoscalers:\n%s", component, role)
		}
	}
}

// The component works together with custom-metrics, and fails without its prerequisites.
func TestExternalMetricsComponent_Slow(t *testing.T) {
	t.Parallel()
	got := parse(t, kustomize(t, "metrics-api scrape custom-metrics external-metrics"))
	want := rendered(t, "createNamespace: true\n"+switches["metrics-api"]+"\n"+switches["custom-metrics"]+"\n"+switches["external-metrics"])
	for key := range want {
		if !reflect.DeepEqual(got[key], want[key]) {
			t.Errorf("%s is\n%s\nand in the chart\n%s", key, text(t, got[key]), text(t, want[key]))
		}
	}
	for components, missing := range map[string]string{
		"scrape external-metrics":      "rollcall-metrics-api",
		"metrics-api external-metrics": "rollcall-scrape",
	} {
		_, err := tool(t, nil, "kustomize", "build", overlay(t, components))
		if err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("%s: %v, want an error that names %s", components, err, missing)
		}
	}
}

func TestNotesOnExternalMetrics_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"externalMetrics: {enabled: true}":                                      "kubectl get apiservice v1beta1.external.metrics.k8s.io",
		"externalMetrics: {enabled: true, apiService: {create: false}}":         "set externalMetrics.apiService.create=true",
		"{externalMetrics: {enabled: true}, ingress: {enabled: true, host: a}}": "The page is at https://a",
	} {
		if notes := notesFor(t, values); !strings.Contains(notes, want) {
			t.Errorf("%s: want %q in\n%s", values, want, notes)
		}
	}
}
