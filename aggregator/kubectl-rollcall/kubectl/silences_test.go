package kubectl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// An annotatedCluster is an API server that accepts patches of a few objects, and an aggregator that lists their silences.
type annotatedCluster struct {
	mu sync.Mutex
	// objects is sorted.
	objects []*annotatedObject
}

type annotatedObject struct {
	state.Ref
	path        string
	annotations map[string]string
}

func (c *annotatedCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	switch r.URL.Path {
	case "/api/v1/rules":
		rules := `{"name":"JobFailed"}`
		if r.FormValue("namespace") == "" {
			rules += `,{"name":"KubeJobFailed"}`
		}
		fmt.Fprintf(w, `{"data":{"enabled":true,"groups":[{"rules":[%s]}]}}`, rules)
	case "/api/v1/silences":
		list := alerts.Silences{Enabled: true, Alertmanager: r.FormValue("id") == ""}
		for _, o := range c.objects {
			for _, s := range silence.Parse(o.Ref, o.annotations, "rollcall") {
				if id := r.FormValue("id"); id == "" || id == s.ID {
					list.Silences = append(list.Silences, s)
				}
			}
		}
		list.Total = len(list.Silences)
		_ = json.NewEncoder(w).Encode(map[string]alerts.Silences{"data": list})
	default:
		c.patch(w, r)
	}
}

func (c *annotatedCluster) patch(w http.ResponseWriter, r *http.Request) {
	var patch struct {
		Metadata struct{ Annotations map[string]*string }
	}
	_ = json.NewDecoder(r.Body).Decode(&patch)
	for _, o := range c.objects {
		if o.path != r.URL.Path || r.Method != http.MethodPatch {
			continue
		}
		for key, text := range patch.Metadata.Annotations {
			delete(o.annotations, key)
			if text != nil {
				o.annotations[key] = *text
			}
		}
		_ = json.NewEncoder(w).Encode(metav1.PartialObjectMetadata{
			TypeMeta: metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "PartialObjectMetadata"}, ObjectMeta: metav1.ObjectMeta{Annotations: o.annotations},
		})
		return
	}
	w.WriteHeader(http.StatusForbidden)
	fmt.Fprint(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403,"message":"forbidden"}`)
}

func TestSilenceGolden(t *testing.T) {
	const id = silence.Prefix
	server := httptest.NewServer(&annotatedCluster{objects: []*annotatedObject{
		{state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "web"}, "/apis/apps/v1/namespaces/shop/deployments/web",
			map[string]string{id + "expired": `{"until":"2020-01-01T00:00:00Z","reason":"old"}`}},
		{state.Ref{Kind: state.KindNamespace, Name: "other"}, "/api/v1/namespaces/other", map[string]string{}},
		{state.Ref{Kind: state.KindNamespace, Name: "rollcall"}, "/api/v1/namespaces/rollcall", map[string]string{}},
		{state.Ref{Kind: state.KindNode, Name: "node-1"}, "/api/v1/nodes/node-1", map[string]string{}},
		{state.Ref{Kind: state.KindClaim, Namespace: "shop", Name: "a"}, "/api/v1/namespaces/shop/persistentvolumeclaims/a",
			map[string]string{id + "cache": `{"alert":"VolumeAlmostFull","until":"never","reason":"It is a \u001b[31mcache."}`}},
		{state.Ref{Kind: state.KindClaim, Namespace: "shop", Name: "b"}, "/api/v1/namespaces/shop/persistentvolumeclaims/b", map[string]string{id + "cache": "true"}},
		{state.Ref{Kind: state.KindPrometheusRule, Namespace: "shop", Name: "web"}, "/apis/monitoring.coreos.com/v1/namespaces/shop/prometheusrules/web", map[string]string{}},
		{state.Ref{Kind: state.KindScrapeConfig, Namespace: "shop", Name: "db"}, "/apis/monitoring.coreos.com/v1alpha1/namespaces/shop/scrapeconfigs/db", map[string]string{}},
		{state.Ref{Kind: state.KindServiceMonitor, Namespace: "shop", Name: "web"}, "/apis/monitoring.coreos.com/v1/namespaces/shop/servicemonitors/web", map[string]string{}},
	}})
	defer server.Close()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	config := `{apiVersion: v1, kind: Config, current-context: c, clusters: [{name: c, cluster: {server: "` + server.URL + `"}}],
  contexts: [{name: c, context: {cluster: c, namespace: shop}}]}`
	if err := os.WriteFile(kubeconfig, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	const set = "silence set --for 2h --reason known "
	var all strings.Builder
	for _, line := range []string{
		set + "deploy/web --whole-namespace --alert Jobfailed", set + "nodes/node-1", set + "--alert JobFailed",
		set + "--alert JobFailed --rollcall-namespace other", set, set + "-n shop", set + "svc/web", set + "node/node-1 --whole-namespace", "silence set deploy/web --reason known", "silence set deploy/web --for 1h",
		set + "deploy/web --alert=", set + "--namespace= --alert JobFailed", set + "-A -n other",
		"silence", "silence list -o csv", "silence end cache", "silence end cache pvc/b", "silence end cache", "silence end cache",
		set + "deploy/web --alert JobFailed",
		set + "servicemonitor/web -n shop", set + "promrule/web", set + "scrapeconfigs.monitoring.coreos.com/db",
	} {
		out := call(t.Context(), false, append(strings.Fields(line), "--server", server.URL, "--kubeconfig", kubeconfig)...)
		fmt.Fprintf(&all, "# kubectl rollcall %s\n%s\n", line, out)
	}
	randomID := regexp.MustCompile(`(?m)^(Silence )?[a-z2-7]{8}([ ,])`)
	golden.Compare(t, "silences.txt", randomID.ReplaceAllString(all.String(), "${1}abcdefgh$2"))
}

func TestSilenceNamesTheTwinThatStillFires(t *testing.T) {
	groups := []alerts.Group{{Rules: []alerts.Rule{
		{Name: "JobFailed", ReplacedBy: []string{"KubeJobFailed"}}, {Name: "KubeJobFailed"}, {Name: "Watchdog"}, {Name: "NodeNotReady"},
	}}}
	for name, want := range map[string]string{
		"JobFailed": "KubeJobFailed reports", "KubeNodeNotReady": " NodeNotReady reports", "KubeJobFailed": "", "Watchdog": "", "NodeNotReady": "",
	} {
		got := strings.Join(remarksOnName(name, groups), " ")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("a silence of %s gets the remarks %q, want %q", name, got, want)
		}
	}
}
