package manifests

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The keys of objects.
const (
	guard        = "ValidatingAdmissionPolicy /rollcall-metrics-api-guard"
	guardBinding = "ValidatingAdmissionPolicyBinding /rollcall-metrics-api-guard"
	apiService   = "APIService /v1beta1.metrics.k8s.io"
)

// discovery returns what an API server says that it has: the kinds of the chart's objects.
func discovery(t *testing.T) map[string]any {
	resources := map[string][]any{"v1": {map[string]any{"name": "nodes", "kind": "Node", "verbs": []string{"list"}}}}
	const routed = "\ningress: {enabled: true, host: a}\nhttpRoute: {enabled: true, host: a, parentRefs: [{name: a}]}"
	for _, o := range rendered(t, switches["metrics-api"]+routed) {
		version, kind := o["apiVersion"].(string), o["kind"].(string)
		_, namespaced := o["metadata"].(map[string]any)["namespace"]
		resources[version] = append(resources[version], map[string]any{
			"name": strings.ToLower(kind) + "s", "kind": kind, "namespaced": namespaced, "verbs": []string{"get"},
		})
	}
	var groups []any
	answers := map[string]any{
		"/version": map[string]any{"major": "1", "minor": "36", "gitVersion": "v1.36.0"},
		"/api":     map[string]any{"kind": "APIVersions", "versions": []string{"v1"}},
	}
	for groupVersion, list := range resources {
		group, version, grouped := strings.Cut(groupVersion, "/")
		path := "/api/"
		if grouped {
			path = "/apis/"
			groups = append(groups, map[string]any{"name": group, "versions": []any{map[string]any{"groupVersion": groupVersion, "version": version}}})
		}
		answers[path+groupVersion] = map[string]any{"kind": "APIResourceList", "groupVersion": groupVersion, "resources": list}
	}
	answers["/apis"] = map[string]any{"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}
	return answers
}

// apiServer has what the chart looks up: the APIServices, from version to the NAMESPACE/NAME of
// their Service, and the ClusterRole by which it detects a cluster. More objects are given by
// their paths. It returns a kubeconfig.
func apiServer(t *testing.T, registered map[string]string, more ...map[string]any) string {
	answers := discovery(t)
	for _, byPath := range more {
		maps.Copy(answers, byPath)
	}
	answers["/apis/rbac.authorization.k8s.io/v1/clusterroles/system:discovery"] = map[string]any{
		"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": map[string]any{"name": "system:discovery"},
	}
	for version, service := range registered {
		namespace, name, _ := strings.Cut(service, "/")
		answers["/apis/apiregistration.k8s.io/v1/apiservices/"+version+".metrics.k8s.io"] = map[string]any{
			"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": map[string]any{"name": version + ".metrics.k8s.io"},
			"spec": map[string]any{"service": map[string]any{"namespace": namespace, "name": name}},
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		answer, ok := answers[r.URL.Path]
		if !ok {
			w.WriteHeader(http.StatusNotFound)
			answer = map[string]any{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}
		}
		_ = json.NewEncoder(w).Encode(answer) // Helm says what is wrong with it
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "config")
	text := fmt.Sprintf("clusters: [{name: c, cluster: {server: %q}}]\ncontexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c\n", server.URL)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// connected returns the arguments with which helm template reads such a cluster.
func connected(t *testing.T, registered map[string]string, more ...map[string]any) []string {
	return []string{"--dry-run=server", "--take-ownership", "--disable-openapi-validation", "--kubeconfig", apiServer(t, registered, more...)}
}

// The chart replaces another Service's APIService only with takeOver, and never renders the
// fields that aggregators write.
func TestTakeOver_Slow(t *testing.T) {
	t.Parallel()
	const ours, theirs = "rollcall/rollcall-metrics-api", "kube-system/metrics-server"
	type apis = map[string]string
	tests := []struct {
		name       string
		registered apis // nil: no cluster
		values     string
		want       string // the rendered versions, or "refused"
	}{
		{"none is there", apis{}, "", "v1beta1"},
		{"v1 is requested", apis{}, "v1: true", "v1beta1 v1"},
		{"it names metrics-server", apis{"v1beta1": theirs}, "", "refused"},
		{"it is left alone", apis{"v1beta1": theirs}, "create: false", ""},
		{"it is taken", apis{"v1beta1": theirs}, "takeOver: true", "v1beta1"},
		{"both are taken", apis{"v1beta1": theirs, "v1": theirs}, "takeOver: true", "v1beta1 v1"},
		{"it is Rollcall's", apis{"v1beta1": ours}, "", "v1beta1"},
		{"both are Rollcall's", apis{"v1beta1": ours, "v1": ours}, "", "v1beta1 v1"},
		{"v1 names metrics-server", apis{"v1beta1": ours, "v1": theirs}, "", "v1beta1"},
		{"v1 names metrics-server and is requested", apis{"v1beta1": ours, "v1": theirs}, "v1: true", "refused"},
		{"it is another Rollcall's", apis{"v1beta1": "other/rollcall-metrics-api"}, "", "refused"},
		{"no cluster", nil, "", "v1beta1"},
		{"no cluster, v1 is requested", nil, "v1: true", "refused"},
		{"no cluster, left alone", nil, "create: false", ""},
		{"no cluster, taken", nil, "takeOver: true", "v1beta1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var args []string
			if tt.registered != nil {
				args = connected(t, tt.registered)
			}
			out, err := helm(t, "metricsApi: {enabled: true, apiService: {"+tt.values+"}}", args...)
			if tt.want == "refused" {
				if err == nil || !strings.Contains(err.Error(), "metricsApi.apiService.create=false") {
					t.Errorf("%v, want what to set", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			all := parse(t, out)
			var got []string
			for _, version := range []string{"v1beta1", "v1"} {
				if o := all["APIService /"+version+".metrics.k8s.io"]; o != nil {
					got = append(got, version)
					if field(o, "spec", "caBundle") != nil || field(o, "spec", "insecureSkipTLSVerify") != nil {
						t.Errorf("the chart has fields that aggregators write:\n%s", text(t, o))
					}
				}
			}
			if got := strings.Join(got, " "); got != tt.want {
				t.Errorf("versions %q, want %q", got, tt.want)
			}
			if hooks := strings.Contains(out, "helm.sh/hook"); hooks != (tt.registered != nil) {
				t.Errorf("hooks are rendered: %v, want them only with a cluster", hooks)
			}
		})
	}
}

// The chart renders the guard only if it can neither check the APIService nor may take it over.
// TestChart in e2e/cluster applies the guard to a real API server.
func TestGuard_Slow(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, program, values string
		connected, want       bool
	}{
		{name: "Helm 4", program: "helm", values: "enabled: true", want: true},
		{name: "Helm 3", program: "helm3", values: "enabled: true", want: true},
		{name: "with annotations", program: "helm", values: "enabled: true, apiService: {annotations: {a: b}}", want: true},
		{name: "with a cluster", program: "helm", values: "enabled: true", connected: true},
		{name: "takeOver", program: "helm", values: "enabled: true, apiService: {takeOver: true}"},
		{name: "standby", program: "helm", values: "enabled: true, apiService: {create: false}"},
		{name: "disabled", program: "helm", values: "enabled: false"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			args := []string{"template", "rollcall", "chart", "--namespace", "rollcall", "--values", "-"}
			if tt.connected {
				args = append(args, connected(t, nil)...)
			}
			out, err := tool(t, []byte("metricsApi: {"+tt.values+"}"), tt.program, args...)
			if err != nil {
				t.Fatal(err)
			}
			all := parse(t, out)
			hasGuard := all[guard] != nil
			annotated := field(all[apiService], "metadata", "annotations", "rollcall-metrics/guarded") != nil
			if hasGuard != tt.want || annotated != tt.want {
				t.Fatalf("the guard is rendered: %t, the APIService is annotated: %t, want %t", hasGuard, annotated, tt.want)
			}
			if !hasGuard {
				return
			}
			if !strings.Contains(text(t, all[guard]), "reason: Forbidden") {
				t.Error("the guard's reason is not Forbidden, so kubectl apply --force would bypass it")
			}
			for _, key := range []string{guard, guardBinding} {
				if wave := field(all[key], "metadata", "annotations", "argocd.argoproj.io/sync-wave"); wave != "-100" {
					t.Errorf("the sync wave of %s is %v, want -100", key, wave)
				}
			}
		})
	}
}
