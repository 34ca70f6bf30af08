package main

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/e2e/harness/dashboard"
)

// TestRecipes installs Rollcall beside metrics-server and then in its place, with the recipes and
// the commands of the manual. It then scales Deployments on custom and external metrics.
func TestRecipes(t *testing.T) {
	needAlertmanager(t)
	c := startCluster(t, cluster.Config{Nodes: 2, ScaleToZero: true, Images: build.Choice{Tags: []string{oldTag, newTag}, MetricsServer: true}},
		rollcall, "shop")
	u := newUsage(t, c)
	u.kubectl([]byte(u.readFile("testdata/metrics-server.yaml")), "apply", "-f", "-")
	u.kubectl([]byte(u.readFile("testdata/scrape/definitions.yaml")), "apply", "-f", "-")
	u.kubectl([]byte(u.readFile("testdata/prometheusrules.yaml")), "apply", "-f", "-")
	u.awaitDefinitions()
	u.kubectl(nil, "create", "namespace", "monitoring")
	u.createNamespace("shop", "testdata/recipes.yaml")
	u.servesTop(serviceOfMetricsServer)

	// Each step needs the previous one, except that the last also runs alone.
	for _, s := range []struct {
		name string
		run  func(*usage)
	}{
		{"beside", (*usage).besideRecipe},
		{"Ingress and HTTPRoute", (*usage).exposePage},
		{"from kube-prometheus-stack", (*usage).switchToReplaceRecipe},
		{"replace", (*usage).replaceRecipe},
		{"idle", (*usage).sleepsWhileIdle},
		{"autoscaling", (*usage).autoscaling},
	} {
		if !t.Run(s.name, func(t *testing.T) { s.run(newUsage(t, c)) }) {
			return
		}
	}
}

// manual returns a page whose commands use this checkout's chart, recipes and images.
func (u *usage) manual(name string, adapt ...string) *document {
	return u.document(name, append(adapt,
		"dist/rollcall-0.7.0.tgz", u.manifests()+"/chart --set image.registry=rollcall.test,image.tag="+oldTag,
		"dist/", u.manifests()+"/recipes/")...)
}

// installRecipe follows docs/install.md with a recipe.
func (u *usage) installRecipe(name string) {
	d := u.manual("docs/install.md", "dist/values-beside", u.manifests()+"/recipes/values-"+name)
	d.run("2. Install", 0)
	d.run("3. Wait", 0)
	u.prints("helm test rollcall --namespace rollcall", fmt.Sprint("all nodes answer: ", len(u.c.Nodes)))
}

// hasSeries waits until each query has a result.
func (f *fleet) hasSeries(queries ...string) {
	f.Helper()
	for _, query := range queries {
		f.prints("curl --silent --get --data-urlencode 'query="+query+"' http://"+f.aggregator().Status.PodIP+":8000/api/v1/query", `"value"`)
	}
}

// servesTop waits until a Service serves kubectl top.
func (u *usage) servesTop(service string) {
	u.Helper()
	u.eventually(service+" serves metrics.k8s.io", func(ctx context.Context) error { return u.available(ctx, service) })
	u.listsNodes("kubectl top nodes --no-headers")
}

// addReceiver follows the last step of docs/install.md.
func (u *usage) addReceiver(hook *webhook) {
	d := u.manual("docs/install.md", "https://example.com/hook", hook.url)
	d.run("5. Send alerts", 0)
	u.eventually("the test message", func(context.Context) error {
		_, err := d.try("5. Send alerts", 1)
		return err
	})
	if got := hook.named("RollcallTest"); len(got) != 2 {
		u.Errorf("the test message is %v", got)
	}
}

func (u *usage) besideRecipe() {
	u.installRecipe("beside")
	u.servesTop(serviceOfMetricsServer)
	u.prints("kubectl rollcall top pods --namespace shop", "checkout")
	u.hasSeries(`container_cpu_cfs_throttled_periods_total{namespace="shop"}`, `ALERTS{alertname="Watchdog"}`)
}

// switchToReplaceRecipe follows docs/kube-prometheus-stack.md.
func (u *usage) switchToReplaceRecipe() {
	direct, routed := startWebhook(u.T, "direct", "19001"), startWebhook(u.T, "Alertmanager", "19002")
	d := u.manual("docs/kube-prometheus-stack.md",
		"https://example.com/hook", direct.url,
		"http://alertmanager-operated.monitoring:9093", u.startAlertmanager(routed))
	d.run("1. Install", 0)
	u.servesTop(serviceOfMetricsServer)
	u.hasSeries(`up{job="checkout"} == 1`, `up{job="coredns"} == 1`, `node_network_up`, `ALERTS{alertname="ClusterHasNodes"}`)
	d.run("2. Compare", 0)
	u.prints("kubectl get configmaps --namespace monitoring --selector grafana_datasource --output name", "configmap/")
	u.prints("helm test rollcall --namespace rollcall", "nodes with series of the source kubelet: 2")
	d.run("3. Send alerts", 0)
	for _, alert := range []string{watchdog, "ClusterHasNodes", "ClusterHasPods"} {
		u.awaitMessage(routed, alert)
	}
	d.run("3. Send alerts", 1)
	u.awaitMessage(direct, "ClusterHasNodes")

	d = u.manual("docs/replace-metrics-server.md")
	d.run("1. Set up", 0)
	u.eventually("the checks before the switch", func(context.Context) error { // The aggregators have just been replaced.
		_, err := d.try("2. Check", 0)
		return err
	})
	d.run("3. Switch", 0)
	d.run("5. Make it permanent", 0)
	d.run("6. Remove", 0)
	u.servesTop(serviceOfRollcall)
	if got := direct.named("ClusterHasPods"); len(got) > 0 {
		u.Errorf("min-severity has not dropped the info alert: %v", got)
	}
}

// replaceRecipe installs the recipe in a cluster without metrics-server.
func (u *usage) replaceRecipe() {
	u.must("helm uninstall rollcall --namespace rollcall --wait --timeout 5m")
	u.kubectl(nil, "delete", "secret", "rollcall-notify", "--namespace", rollcall)
	u.removed()
	u.installRecipe("replace")
	u.servesTop(serviceOfRollcall)
	hook := startWebhook(u.T, "direct", "19001")
	u.addReceiver(hook)
	u.awaitMessage(hook, "ClusterHasNodes")
	u.prints("kubectl get configmaps --namespace rollcall --selector grafana_dashboard --output name", "configmap/")
}

// awaitMessage waits until a webhook has a message about an alert.
func (e *env) awaitMessage(hook *webhook, alert string) {
	e.Helper()
	e.eventually("a message about "+alert, func(context.Context) error {
		if len(hook.named(alert)) == 0 {
			return fmt.Errorf("the messages are %v", hook.all())
		}
		return nil
	})
}

// TestSmallRecipes installs the recipes for which one node is enough. Each subtest also runs alone.
func TestSmallRecipes(t *testing.T) {
	c := startCluster(t, cluster.Config{Nodes: 1, Images: build.Choice{Tags: []string{oldTag}}}, rollcall, "shop", board)
	if t.Run("dashboard", func(t *testing.T) { newUsage(t, c).dashboardRecipe() }) {
		t.Run("small", func(t *testing.T) { newUsage(t, c).smallRecipe() })
	}
}

// dashboardRecipe follows docs/dashboard.md, checks kubectl top and the Dashboard's graphs, and uninstalls Rollcall.
func (u *usage) dashboardRecipe() {
	u.kubectl([]byte(boardAccounts), "apply", "-f", "-")
	u.manual("docs/dashboard.md").run("2. Install", 0)
	u.servesTop(serviceOfRollcall)
	node := u.c.Nodes[0]
	pod := u.agent(node).Name
	u.prints("kubectl top pods --namespace rollcall", pod)
	for service, account := range boardServices {
		client := u.boardClient(account, service)
		u.Cleanup(client.Close)
		for _, metric := range []dashboard.Metric{dashboard.CPU, dashboard.Memory} {
			u.eventually(fmt.Sprint("the graphs of ", metric, " from ", service), func(ctx context.Context) error {
				ofNode, _, nodeErr := client.Node(ctx, node.Name, metric)
				ofPods, podsErr := client.Pods(ctx, rollcall, []string{pod}, metric)
				if len(ofNode) == 0 || len(ofPods[pod]) == 0 {
					return errors.Join(fmt.Errorf("the node has %v, and the pods %v", ofNode, ofPods), nodeErr, podsErr)
				}
				return nil
			})
		}
	}
	u.must("helm uninstall rollcall --namespace rollcall --wait --timeout 5m")
	u.removed()
}

// smallRecipe checks that the history of a single node survives a reboot, which ends all pods at once.
func (u *usage) smallRecipe() {
	node := u.c.Nodes[0]
	u.kubectl([]byte(u.readFile("testdata/everywhere.yaml")), "apply", "-f", "-")
	u.installRecipe("small")
	u.service = u.address()
	began := time.Now()
	u.rollOut()
	hook := startWebhook(u.T, "direct", "19001")
	u.addReceiver(hook)
	before := u.takeSnapshot(began, snapshotQueries, "rollout")

	// A graceful shutdown ends the pods, and new ones replace them after the boot.
	u.kubectl(nil, "delete", "pods", "--namespace", rollcall, "--all")
	u.reboot(node)
	before.check(u.fleet, "after a reboot")

	// A crash may cost the last five minutes of states, but no sample.
	points := u.served(node, time.Now(), 2)
	u.reboot(node)
	before.check(u.fleet, "after a crash of the node")
	u.kept(points, u.served(node, began, 1))
	for _, n := range hook.all() {
		if n.name() != "RollcallTest" && n.name() != machineAlert {
			u.Errorf("a message about %v", n.Labels)
		}
	}
}

// reboot kills all of a node's processes, starts it again, and waits until it has a new sample.
func (f *fleet) reboot(n *cluster.Node) {
	if err := n.PowerOff(); err != nil {
		f.Fatal(err)
	}
	if err := n.PowerOn(f.Context()); err != nil {
		f.Fatal(err)
	}
	f.served(n, time.Now(), 1)
}
