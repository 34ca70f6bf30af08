package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// The charts of releases, relative to the manifests. The agents of 0ae2e56 keep no copies. The chart of 52dc209
// needs takeOver without a cluster.
const (
	releasedChart = "../pkg/testing/released/0ae2e56/chart.tgz"
	takeOverChart = "../pkg/testing/released/52dc209/chart.tgz"
	lastChart     = "../pkg/testing/released/4b8e3ac1/chart.tgz"
)

// TestChart installs, upgrades, rolls back and uninstalls the chart in each way that users
// do. The cluster has no nodes, so the test writes what aggregators would. TestHelm runs them.
func TestChart(t *testing.T) {
	c := startCluster(t, cluster.Config{})
	(&env{T: t, c: c}).kubectl(nil, "create", "namespace", rollcall)
	for name, way := range map[string]installer{
		"Helm 4":                      {helm: "helm", force: " --take-ownership --force-conflicts"},
		"Helm 3":                      {helm: "helm3", force: " --take-ownership"},
		"template":                    {helm: "helm", apply: "kubectl apply -f -"},
		"template, server-side apply": {helm: "helm", apply: "kubectl apply --server-side -f -", force: " --force-conflicts"},
	} {
		// Each leaves the cluster empty, unless it fails.
		ok := t.Run(name, func(t *testing.T) {
			if way.helm == "helm3" && os.Getenv("ROLLCALL_HELM3") == "" {
				testenv.Missing(t, "ROLLCALL_HELM3 is not set")
			}
			way.usage = newUsage(t, c)
			way.chart = way.manifests() + "/chart"
			way.lifecycle()
			way.fromRelease(takeOverChart, "metricsApi.apiService.takeOver=true")
			way.fromRelease(lastChart, "metricsApi.apiService.takeOver=false")
			way.besideMetricsServer()
			way.takeOverAtOnce()
		})
		if !ok {
			return
		}
	}
}

// An installer is one way to install the chart.
type installer struct {
	*usage
	chart string
	// helm is the program.
	helm string
	// apply is the command that reads the output of helm template. If it is empty, Helm
	// manages a release.
	apply string
	// force are the flags that take objects from another owner.
	force string
	// rendered are the commands that rendered each revision, if apply is set.
	rendered []string
}

// upgrade returns the command line that installs or upgrades a chart with metricsApi and
// more values.
func (i *installer) upgrade(chart, values string) string {
	args := " rollcall " + chart + " --namespace rollcall --set metricsApi.enabled=true," + values
	if i.apply == "" {
		return i.helm + " upgrade --install --reuse-values" + args
	}
	i.rendered = append(i.rendered, i.helm+" template"+args)
	return i.rendered[len(i.rendered)-1] + " | " + i.apply
}

// rollback returns the command line that returns to the previous revision.
func (i *installer) rollback() string {
	if i.apply == "" {
		return i.helm + " rollback rollcall --namespace rollcall"
	}
	return i.rendered[len(i.rendered)-2] + " | " + i.apply
}

// uninstall returns the command line that removes the last revision.
func (i *installer) uninstall() string {
	if i.apply == "" {
		return i.helm + " uninstall rollcall --namespace rollcall"
	}
	const guard = "kubectl delete --ignore-not-found validatingadmissionpolicy,validatingadmissionpolicybinding rollcall-metrics-api-guard"
	return i.rendered[len(i.rendered)-1] + " | kubectl delete -f - && " + guard // kubectl does not prune it
}

// expect checks a field of an object, such as "secret/name".
func (i *installer) expect(when, object, field, want string) {
	i.Helper()
	if got := i.kubectl(nil, "get", "--namespace", rollcall, object, "--output", "jsonpath={"+field+"}"); got != want {
		i.Fatalf("%s: %s of %s is %q, want %q", when, field, object, got, want)
	}
}

// The APIServices of metrics.k8s.io.
const (
	apiV1beta1 = "apiservice/v1beta1.metrics.k8s.io"
	apiV1      = "apiservice/v1.metrics.k8s.io"
)

func encoded(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// writeCA writes a CA as aggregators do: into their Secrets, their ConfigMap and the given APIServices.
func (i *installer) writeCA(ca string, apis ...string) {
	i.Helper()
	patch := func(patch string, objects ...string) {
		i.kubectl(nil, append([]string{"patch", "--namespace", rollcall, "--field-manager=rollcall-aggregator", "--type=merge", "--patch", patch}, objects...)...)
	}
	patch(`{"data": {"key": "`+encoded(ca)+`"}}`, "secret/rollcall-authority", "secret/rollcall-gossip")
	patch(`{"data": {"ca.crt": "`+ca+`"}}`, "configmap/rollcall-trust")
	if len(apis) > 0 {
		patch(`{"spec": {"insecureSkipTLSVerify": false, "caBundle": "`+encoded(ca)+`"}}`, apis...)
	}
}

// expectCA checks that what writeCA wrote is still there.
func (i *installer) expectCA(when, ca string, apis ...string) {
	i.Helper()
	i.expect(when, "secret/rollcall-authority", ".data.key", encoded(ca))
	i.expect(when, "secret/rollcall-gossip", ".data.key", encoded(ca))
	i.expect(when, "configmap/rollcall-trust", `.data.ca\.crt`, ca)
	for _, api := range apis {
		i.expect(when, api, ".spec.caBundle", encoded(ca))
	}
}

// lifecycle starts with the released chart, and changes the CA between an upgrade and its rollback.
func (i *installer) lifecycle() {
	released := i.manifests() + "/" + releasedChart
	if i.apply != "" {
		released += " --skip-tests" // it renders its hooks, too
	}
	i.must(i.upgrade(released, "aggregator.replicas=1"))
	i.writeCA("first", apiV1beta1)
	i.must(i.upgrade(released, "aggregator.replicas=1")) // Helm now has the CA in the release

	values := "metricsApi.warnOnRemoval=true,metricsApi.apiService.v1=true"
	if i.apply != "" {
		i.must(i.upgrade(i.chart, "aggregator.replicas=1")) // The released values still apply.
		i.expectCA("after the upgrade with unchanged values", "first", apiV1beta1)
		values += ",metricsApi.apiService.takeOver=true"
	}
	i.must(i.upgrade(i.chart, values+",aggregator.replicas=2"))
	i.expectCA("after the upgrade from the released chart", "first")
	i.writeCA("first", apiV1beta1, apiV1)
	// The released agents have no copies. Only a chart that can read the cluster detects that.
	const daemonSet, maxSurge = "daemonset/rollcall-agent", ".spec.updateStrategy.rollingUpdate.maxSurge"
	if i.apply == "" {
		i.expect("after the upgrade from the released chart", daemonSet, maxSurge, "10%")
	}
	i.kubectl(nil, "patch", "--namespace", rollcall, "--field-manager=rollcall-aggregator", "--type=merge",
		"--patch", `{"binaryData": {"nodes": "`+encoded("nodes")+`"}}`, "configmap/rollcall-register")

	i.must(i.upgrade(i.chart, values+",aggregator.replicas=3"))
	i.expect("after the upgrade", daemonSet, maxSurge, "0")
	i.expect("after the upgrade", "deployment/rollcall-aggregator", ".spec.replicas", "3")
	i.expectCA("after the upgrade", "first", apiV1beta1, apiV1)

	i.writeCA("second", apiV1beta1, apiV1)
	i.must(i.rollback())
	i.expect("after the rollback", "deployment/rollcall-aggregator", ".spec.replicas", "2")
	i.expectCA("after the rollback", "second", apiV1beta1, apiV1)
	i.expect("after the upgrade and the rollback", "configmap/rollcall-register", ".binaryData.nodes", encoded("nodes"))

	const warning = "kubectl top and autoscalers stop now"
	i.eventually("the API server has loaded the policy", func(context.Context) error {
		if out := i.must("kubectl delete --dry-run=server " + apiV1beta1); !strings.Contains(out, warning) {
			return errors.New(out)
		}
		return nil
	})
	if out := i.must(i.uninstall()); !strings.Contains(out, warning) {
		i.Errorf("uninstalling printed no warning:\n%s", out)
	}
	i.removed()
}

// fromRelease installs a released chart with some values, upgrades it without takeOver, and rolls back.
func (i *installer) fromRelease(chart, values string) {
	i.must(i.upgrade(i.manifests()+"/"+chart, values))
	i.writeCA("first", apiV1beta1)
	i.must(i.upgrade(i.chart, "metricsApi.apiService.takeOver=false"))
	i.expectCA("after the upgrade from "+chart, "first", apiV1beta1)
	i.must(i.rollback())
	i.expectCA("after the rollback to "+chart, "first", apiV1beta1)
	i.must(i.uninstall())
	i.removed()
}

// metricsServerAPI returns the APIService by which metrics-server registers a version.
func metricsServerAPI(version string) []byte {
	return fmt.Appendf(nil, `
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: %[1]s.metrics.k8s.io}
spec:
  group: metrics.k8s.io
  version: %[1]s
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: {name: metrics-server, namespace: kube-system}
`, version)
}

// expectService checks which Service both versions name.
func (i *installer) expectService(when, service string) {
	i.Helper()
	for _, api := range []string{apiV1beta1, apiV1} {
		i.expect(when, api, ".spec.service.name", service)
	}
}

// expectRefusal checks that the chart does not replace metrics-server without takeOver, even with the flags
// that take objects from another owner.
func (i *installer) expectRefusal(when string) {
	i.Helper()
	upgrade := i.upgrade(i.chart, "metricsApi.apiService.create=true") + i.force
	refuses := func(line string) error {
		const want = "names kube-system/metrics-server, and the chart does not replace it"
		if _, err := i.bash(line); err == nil || !strings.Contains(err.Error(), want) {
			return fmt.Errorf("%s: got %w, want %q", when, err, want)
		}
		return nil
	}
	if i.apply != "" {
		i.document("docs/argo-cd.md", "dist/rollcall-0.7.0.tgz", i.chart, "sleep 2", "").run("Argo CD", 1)
		i.eventually("the API server has loaded the guard", func(context.Context) error { return refuses(upgrade + " --dry-run=server") })
	}
	if err := refuses(upgrade); err != nil {
		i.Fatal(err)
	}
	i.expectService(when, serviceOfMetricsServer)
}

// besideMetricsServer follows docs/replace-metrics-server.md there and back, with a
// metrics-server that has registered both versions.
func (i *installer) besideMetricsServer() {
	d := i.document("docs/replace-metrics-server.md", "helm upgrade", i.helm+" upgrade", "dist/rollcall-0.7.0.tgz", i.chart)
	d.read("docs/restore-metrics-server.md")
	for _, version := range []string{"v1beta1", "v1"} {
		i.kubectl(metricsServerAPI(version), "apply", "-f", "-")
	}
	const standby = "metricsApi.apiService.create=false"
	i.expectRefusal("at the first installation")
	i.must(i.upgrade(i.chart, standby))
	i.expectService("in standby", serviceOfMetricsServer)
	i.writeCA("first")

	d.run("3. Switch", 0)
	if i.apply == "" {
		d.run("5. Make it permanent", 0)
	} else {
		i.must(i.upgrade(i.chart, "metricsApi.apiService.create=true"))
	}
	i.expectService("after the switch", serviceOfRollcall)
	i.expectCA("after the switch", "first", apiV1beta1, apiV1)

	if i.apply == "" {
		i.must(i.upgrade(i.chart, "aggregator.replicas=3")) // without --take-ownership
		d.run("1. Release", 0)
	} else {
		i.must(i.upgrade(i.chart, standby))
	}
	d.run("3. Point", 1)
	if i.apply != "" { // The APIService has kept the guard's annotation.
		i.expectRefusal("after the way back")
		d.run("3. Switch", 0)
		i.expectService("after the second switch", serviceOfRollcall)
		d.run("3. Point", 1)
		i.must(i.upgrade(i.chart, standby))
	}
	i.must(i.uninstall())
	i.expectService("after the way back and uninstalling", serviceOfMetricsServer)
	d.run("If Rollcall was uninstalled", 0)
	i.removed()
}

// takeOverAtOnce replaces metrics-server in one upgrade, with takeOver.
func (i *installer) takeOverAtOnce() {
	for _, version := range []string{"v1beta1", "v1"} {
		i.kubectl(metricsServerAPI(version), "apply", "-f", "-")
	}
	i.expectRefusal("before the takeover") // kubectl leaves the guard behind
	i.must(i.upgrade(i.chart, "metricsApi.apiService.create=false"))
	i.writeCA("first")
	upgrade := i.upgrade(i.chart, "metricsApi.apiService.create=true,metricsApi.apiService.takeOver=true,metricsApi.apiService.v1=true") + i.force
	if i.helm == "helm3" { // it would report success, and leave the APIServices as they are
		if _, err := i.bash(upgrade); err == nil || !strings.Contains(err.Error(), "step 3 of docs/replace-metrics-server.md") {
			i.Fatalf("takeOver: %v, want the advice to switch first", err)
		}
		i.document("docs/replace-metrics-server.md").run("3. Switch", 0)
	}
	i.must(upgrade)
	i.expectService("after the takeover", serviceOfRollcall)
	i.must(i.uninstall())
	i.removed()
}
