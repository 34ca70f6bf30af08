package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// TestHelm has what kustomize has installed meet the programs that people have.
func TestHelm(t *testing.T) {
	c := startCluster(t, cluster.Config{Nodes: 3, Images: build.Choice{Tags: []string{oldTag, newTag}}}, rollcall)
	f := &fleet{env: &env{T: t, c: c}}
	f.apply(cluster.Manifests{Tag: newTag, Components: []string{"persistent"}})
	f.service = f.address()
	f.createNamespace("shop", "testdata/shop.yaml")
	for _, s := range []step{{"kubectl rollcall", (*fleet).plugin}, {"Helm", (*fleet).helm}} {
		t.Run(s.name, func(t *testing.T) { s.run(&fleet{&env{T: t, c: c}, f.service}) })
	}
}

// bash runs a command line with helm, kubectl and kubectl rollcall.
func (f *fleet) bash(line string) (string, error) {
	return f.c.Bash(f.Context(), f.TempDir(), line)
}

// must runs a command line, and returns its standard output and standard error.
func (f *fleet) must(line string) string {
	f.Helper()
	out, err := f.bash("(" + line + ") 2>&1")
	if err != nil {
		f.Fatalf("%v\n%s", err, out)
	}
	return out
}

// plugin runs each command of kubectl rollcall, as an admin.
func (f *fleet) plugin() {
	f.complete("all nodes answer", time.Now())
	node := f.spare().Name
	pod := f.agent(f.spare()).Name
	for line, want := range map[string][]string{
		"top nodes":                            {"NAME", f.c.Nodes[0].Name, f.c.Nodes[1].Name, f.c.Nodes[2].Name},
		"top nodes --since 2h --sort max":      {"CPU, 2h", node},
		"top pods -n rollcall -o csv":          {"rollcall," + pod + ","},
		"top pods -A -o wide":                  {"NAMESPACE", "shop", pod},
		"node " + node:                         {node, pod},
		"pod -n rollcall " + pod:               {"agent"},
		"missing -o json":                      {`"missing": []`},
		"why " + node + " -o json":             {`"problems": []`},
		"__complete pod -n rollcall rollcall-": {pod},
	} {
		f.eventually("kubectl rollcall "+line, func(context.Context) error {
			out, err := f.bash("kubectl rollcall " + line)
			for _, text := range want {
				if err == nil && !strings.Contains(out, text) {
					err = fmt.Errorf("no %q in\n%s", text, out)
				}
			}
			return err
		})
	}
}

// helm has Helm go on with what kustomize installed, upgrade it so that it fills a database
// and a Prometheus, roll that back, switch on metrics.k8s.io and remove it. Whoever queries meanwhile gets answers.
// Then Helm installs it as other platforms need it.
func (f *fleet) helm() {
	chart := f.manifests() + "/chart"
	wait := " --namespace rollcall --wait --timeout 5m"
	w := f.begin(&watch{replaced: true}, f.spare())
	f.must("helm install rollcall " + chart + wait + " --take-ownership --force-conflicts" +
		" --set image.registry=rollcall.test,image.tag=" + newTag + ",persistence.type=hostPath,agent.updateStrategy.rollingUpdate.maxUnavailable=1")
	f.complete("all nodes answer with Helm", time.Now())
	stores := f.stores()
	f.must("helm upgrade rollcall " + chart + wait + " --reuse-values --force-conflicts --set image.tag=" + oldTag +
		",database.secret=rollcall-database,remoteWrite.secret=rollcall-remote-write")
	f.complete("all nodes answer after the upgrade", time.Now())
	f.filled(stores)
	f.must("helm rollback rollcall 1 --force-conflicts" + wait)
	f.complete("all nodes answer after the rollback", time.Now())
	w.report(f, "installed, upgraded and rolled back by Helm")
	w.failures(f, 0)
	if out := f.must("helm test rollcall --namespace rollcall"); !strings.Contains(out, "all nodes answer: 3") {
		f.Errorf("helm test: %s", out)
	}

	f.takeOver(chart + wait)
	f.team()

	f.must("helm uninstall rollcall" + wait)
	f.removed()

	// As on EKS with an overlay network, and with the IDs that OpenShift assigns.
	f.must("helm install rollcall " + chart + wait + " --set image.registry=rollcall.test,image.tag=" + newTag +
		",aggregator.hostNetwork=true,metricsApi.enabled=true,metricsApi.apiService.v1=true" +
		" --set-json 'agent.podSecurityContext=" + assignedIDs + ",aggregator.podSecurityContext=" + assignedIDs + "'")
	f.listsNodes("kubectl top nodes --no-headers")
	f.listsNodes("kubectl get nodes.v1.metrics.k8s.io --no-headers")

	f.must("helm uninstall rollcall" + wait)
	f.removed()
	f.kubectl(nil, "delete", "namespace", rollcall, "--timeout=2m")
}

// assignedIDs is a pod's security context as OpenShift completes it.
const assignedIDs = `{"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000}`

// removed waits until no object of Rollcall is left.
func (f *fleet) removed() {
	f.Helper()
	f.eventually("nothing is left", func(context.Context) error {
		out, err := f.bash("kubectl get --all-namespaces --output name --selector app.kubernetes.io/part-of=rollcall" +
			" deployments,daemonsets,pods,services,secrets,configmaps,serviceaccounts,roles,rolebindings,clusterroles,clusterrolebindings" +
			",networkpolicies,apiservices,validatingadmissionpolicies,validatingadmissionpolicybindings")
		if err == nil && out != "" {
			err = errors.New(out)
		}
		return err
	})
}

// listsNodes waits until a command prints one line per node.
func (f *fleet) listsNodes(line string) {
	f.Helper()
	f.eventually(line, func(context.Context) error {
		out, err := f.bash(line)
		if err == nil && (strings.Count(out, "\n") != len(f.c.Nodes) || strings.Contains(out, "<unknown>")) {
			err = errors.New(out)
		}
		return err
	})
}

// takeOver switches on metrics.k8s.io, which somebody else serves: Helm refuses, until it is
// told to take over.
func (f *fleet) takeOver(chart string) {
	f.kubectl(metricsServerAPI("v1beta1"), "apply", "-f", "-")
	upgrade := "helm upgrade rollcall " + chart + " --reuse-values --take-ownership --force-conflicts --set metricsApi.enabled=true"
	if out, err := f.bash(upgrade); err == nil || !strings.Contains(err.Error(), "names kube-system/metrics-server") {
		f.Errorf("Helm took over: %s, %v", out, err)
	}
	for _, set := range []string{",metricsApi.apiService.create=false", ",metricsApi.apiService.create=true,metricsApi.apiService.takeOver=true"} {
		if _, err := f.bash(upgrade + set); err != nil {
			f.Fatal(err)
		}
	}
	f.listsNodes("kubectl top nodes --no-headers")
}

// team checks that a viewer of a namespace sees it with kubectl rollcall, as in docs/teams.md.
func (f *fleet) team() {
	f.kubectl(nil, "create", "rolebinding", "team", "--namespace", "shop", "--clusterrole=view", "--serviceaccount=shop:default")
	// The team's other namespace has never had a pod.
	f.kubectl(nil, "create", "namespace", "idle")
	f.kubectl(nil, "create", "rolebinding", "team", "--namespace", "idle", "--clusterrole=view", "--serviceaccount=shop:default")
	f.kubectl(nil, "create", "deployment", "--namespace", "idle", "dormant", "--replicas=0", "--image=rollcall.test/workload:test")
	deployments := groupVersion + "?history=" + url.QueryEscape("/api/v1/query?query=kube_deployment_spec_replicas")
	const as = " --as=system:serviceaccount:shop:default "
	for line, want := range map[string]string{
		"kubectl rollcall" + as + "top pods -A":            "namespaces are not yours to see",
		"kubectl" + as + "get --raw '" + deployments + "'": `"deployment":"dormant"`,
		"kubectl rollcall" + as + "top nodes":              "nodes are not yours to see",
		"timeout 9 kubectl rollcall" + as + "page --port 8123 & curl -s --retry 5 --retry-connrefused '127.0.0.1:8123/api/v1/pod?latest=true'; kill $!": `"name":"cart"`,
	} {
		f.eventually(line, func(context.Context) error {
			out, err := f.bash("(" + line + ") 2>&1")
			if strings.Contains(out, "rollcall-agent") {
				f.Errorf("a team finds others by %s: %s", line, out)
			}
			if err == nil && !strings.Contains(out, want) {
				err = errors.New(out)
			}
			return err
		})
	}
}
