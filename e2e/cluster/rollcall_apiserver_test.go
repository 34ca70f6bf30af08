package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// auditPolicy has rules only for resources.
const auditPolicy = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- {level: Metadata, resources: [{group: metrics.k8s.io}]}
- {level: Request, resources: [{group: authorization.k8s.io, resources: [subjectaccessreviews]}]}
`

// TestThroughAPIServer checks what a real API server makes of Rollcall: both versions of
// metrics.k8s.io, requests for history, and the reviews that these cause. The cluster's kubelet has
// a self-signed certificate, so the deployment also checks the advice for that case.
func TestThroughAPIServer(t *testing.T) {
	c := startCluster(t, cluster.Config{Nodes: 1, SelfSigned: true, AuditPolicy: auditPolicy, Images: build.Choice{Tags: []string{oldTag}}}, rollcall)
	f := &fleet{env: &env{T: t, c: c}}
	if !t.Run("self-signed kubelet", func(t *testing.T) { (&fleet{env: &env{T: t, c: c}}).selfSigned() }) {
		return
	}
	f.createNamespace("shop", "testdata/shop.yaml")
	f.kubectl(nil, "create", "rolebinding", "team", "--namespace=shop", "--clusterrole=view", "--user=tenant", "--group=team")
	for _, s := range []step{{"versions", (*fleet).versions}, {"history", (*fleet).historyAtLists}, {"reviews", (*fleet).reviews}} {
		t.Run(s.name, func(t *testing.T) { s.run(&fleet{env: &env{T: t, c: c}}) })
	}
}

// prints waits until a command line prints all of some texts, whatever its exit code.
func (f *fleet) prints(line string, texts ...string) {
	f.Helper()
	f.eventually(line, func(context.Context) error {
		out, err := f.bash("(" + line + ") 2>&1 || true")
		for _, text := range texts {
			if !strings.Contains(out, text) {
				err = errors.Join(err, fmt.Errorf("no %s in %.500s", text, out))
			}
		}
		return err
	})
}

// versions checks clients before and after v1 is registered.
func (f *fleet) versions() {
	serves := func(versions ...string) {
		f.prints("kubectl top pods -n shop", "cart")
		f.prints("kubectl get podmetrics -n shop -o json", `"apiVersion": "metrics.k8s.io/`+versions[0]+`"`)
		f.prints("kubectl explain podmetrics.containers", "VERSION:    "+versions[0]+"\n", "usage")
		for _, v := range versions {
			f.prints("kubectl get --raw /apis/metrics.k8s.io/"+v+"/nodes", `"apiVersion":"metrics.k8s.io/`+v+`"`, `"name":"node-1"`)
			f.prints("kubectl get pods."+v+".metrics.k8s.io cart -n shop -o json", `"apiVersion": "metrics.k8s.io/`+v+`"`, `"name": "burn"`)
			for _, document := range []string{"/openapi/v2", "/openapi/v3/apis/metrics.k8s.io/" + v} {
				f.prints("kubectl get --raw "+document, `"io.k8s.metrics.pkg.apis.metrics.`+v+`.PodMetrics"`)
			}
			// The API server has verified the aggregator, with a CA that the manifests do not have.
			f.prints("kubectl get apiservice "+v+".metrics.k8s.io -o json", `"caBundle"`, `"status": "True"`)
		}
	}
	serves("v1beta1")
	f.apply(cluster.Manifests{Tag: oldTag, Components: []string{"metrics-api-v1", "kubelet-insecure-tls"}})
	f.prints("kubectl api-versions", "metrics.k8s.io/v1\n") // also refreshes kubectl's cache
	serves("v1", "v1beta1")
}

// An auditEvent is a part of one.
type auditEvent struct {
	Verb, RequestURI       string
	User, ImpersonatedUser struct{ Username string }
	ObjectRef              struct{ Resource, Subresource, Namespace string }
	RequestObject          struct{ Spec struct{ User string } }
}

// audited counts the events in the API server's audit log that match.
func (f *fleet) audited(match func(auditEvent) bool) (n int) {
	f.Helper()
	log, err := os.ReadFile(filepath.Join(f.c.Logs, cluster.AuditLog))
	if err != nil {
		f.Fatal(err)
	}
	for line := range strings.Lines(string(log)) {
		var e auditEvent
		if json.Unmarshal([]byte(line), &e) == nil && match(e) { // the last line may be incomplete
			n++
		}
	}
	return n
}

// historyAtLists checks that the API server authorizes and audits history as lists.
func (f *fleet) historyAtLists() {
	const get, history = "kubectl get --raw '/apis/metrics.k8s.io/", "?history=/api/v1/pod?latest=true'"
	f.prints("kubectl rollcall --as=tenant top pods -n shop", "cart")
	f.eventually("the plugin's query is audited", func(context.Context) error {
		if f.audited(func(e auditEvent) bool {
			return e.ImpersonatedUser.Username == "tenant" && strings.Contains(e.RequestURI, "history=") &&
				e.Verb == "list" && e.ObjectRef.Resource == "pods" && e.ObjectRef.Namespace == "shop"
		}) == 0 {
			return errors.New("no list of pods in shop")
		}
		return nil
	})
	f.prints("kubectl rollcall --as=tenant top pods -A", "cart", "namespaces are not yours to see")
	f.prints(get+"v1beta1/namespaces/rollcall/pods"+history+" --as=tenant", `cannot list resource "pods" in API group "metrics.k8s.io"`)

	// Even an administrator gets only the namespace of the list.
	f.prints(get+"v1/pods"+history, `"name":"cart"`, "rollcall-agent")
	if out, err := f.bash(get + "v1/namespaces/shop/pods" + history); err != nil || !strings.Contains(out, `"name":"cart"`) || strings.Contains(out, "rollcall-agent") {
		f.Errorf("history at the list of shop: %s, %v", out, err)
	}

	// The discovery path still works, and the policy does not match it.
	f.prints(get+"v1beta1"+history+" --as=tenant", `"name":"cart"`)
	if n := f.audited(func(e auditEvent) bool { return strings.Contains(e.RequestURI, "v1beta1?history=") }); n != 0 {
		f.Errorf("%d requests at the discovery path are audited, but docs/security.md says that none are", n)
	}
}

// reviews counts the SubjectAccessReviews of queries about more than 100 namespaces.
func (f *fleet) reviews() {
	var objects strings.Builder
	for i := range 110 {
		fmt.Fprintf(&objects, `---
{apiVersion: v1, kind: Namespace, metadata: {name: ns-%[1]d}}
---
{apiVersion: v1, kind: Pod, metadata: {name: waiting, namespace: ns-%[1]d}, spec: {schedulerName: none, containers: [{name: app, image: none}]}}
`, i)
	}
	f.eventually("pods in many namespaces", func(ctx context.Context) error { // each needs its service account first
		_, err := f.c.Kubectl(ctx, []byte(objects.String()), "apply", "-f", "-")
		return err
	})
	const get = "kubectl get --raw '/apis/metrics.k8s.io/v1beta1?history=/api/v1/pod?latest=true'"
	// One review for all pods, and one for each namespace with a RoleBinding. If any pods are
	// allowed, one more decides whether the coverage may name nodes.
	for group, want := range map[string]int{"strangers": 1, "team": 3} {
		attempt := 0
		f.eventually("the reviews of a user in "+group, func(context.Context) error {
			attempt++
			user := fmt.Sprint(group, "-", attempt) // of whom nothing is cached
			out, err := f.bash(get + " --as=" + user + " --as-group=" + group)
			if err != nil || !strings.Contains(out, "without a RoleBinding for you") || strings.Contains(out, `"name":"cart"`) != (group == "team") {
				return errors.Join(err, errors.New(out))
			}
			if got := f.audited(func(e auditEvent) bool { return e.RequestObject.Spec.User == user }); got != want {
				return fmt.Errorf("%d reviews, want %d", got, want)
			}
			return nil
		})
	}
}
