package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	alertmanager = "prometheus-alertmanager"
	// killInterval is the time between two kills of aggregators. It is no whole number of minutes, so
	// the kills meet different phases of an evaluation.
	killInterval = 100 * time.Second
	// alertsPatience ends the wait for a message. The slowest alert fires after about five minutes.
	alertsPatience = 10 * time.Minute
)

// The alerts that TestAlerts causes.
const (
	crashLoop, oomKill, stuckRollout, deadNode = "ContainerCrashLooping", "ContainerOOMKilled", "DeploymentRolloutStuck", "NodeNotReady"
	testMessage                                = "RollcallTest"
	workloadDown                               = "WorkloadDown"
	// These are in testdata/alerts.yaml.
	resident, seesNamespace, seesNodes = "ResidentUsesMemory", "SeesNamespace", "SeesNodes"
	// This one is in testdata/silences.yaml.
	silenced = "WebRuns"
)

// TestAlerts causes four incidents at once, and ends them. Each alert must arrive once and resolve once,
// directly and through an Alertmanager, although an aggregator is killed every 100 s. Meanwhile, healthy
// workloads are scaled and updated, and no other alert may fire.
//
// A tenant has silenced a further alert. Its direct message must wait for the end of the silence, although both
// aggregators are killed meanwhile. Alertmanager gets the alert at once.
//
// Finally, the API server is down for five minutes; see [drill.outage]. Then the controllers are; see [drill.neglect].
func TestAlerts(t *testing.T) {
	needAlertmanager(t)
	c := startCluster(t, cluster.Config{Nodes: 3, DefaultTokenCache: true, Images: build.Choice{Tags: []string{oldTag}}},
		rollcall, "shop", "cafe", marketNamespace, healthyNamespace)
	d := &drill{usage: newUsage(t, c), doomed: c.Nodes[2]}
	direct, routed := startWebhook(t, "direct", "19001"), startWebhook(t, "Alertmanager", "19002")
	d.hooks = []*webhook{direct, routed}
	// A cordon would suppress the alert about the node.
	d.kubectl(nil, "taint", "node", d.doomed.Name, "doomed=true:NoSchedule")
	d.kubectl(nil, "label", "node", d.doomed.Name, "doomed=true")
	d.kubectl(nil, "create", "namespace", rollcall)
	store := d.startStore("19091")
	// These two sources would raise alerts about the machine that runs the test.
	longHistory := " --values " + d.manifests() + "/recipes/long-history-values.yaml --set sources.host=false,sources.kubeletMetrics=false"
	d.helmUpgrade("--install --set image.registry=rollcall.test,image.tag=" + oldTag + longHistory +
		" --set alerts.prometheusRules=true,metricsApi.enabled=true,customMetrics.enabled=true --values " + d.shortenAlerts() +
		" --set 'alerts.alertmanagers={" + d.startAlertmanager(routed) + "}'")
	d.enableAlerts(direct)

	d.kubectl([]byte(d.readFile("testdata/prometheusrules.yaml")), "apply", "-f", "-")
	d.awaitDefinitions()
	d.createNamespace("shop", "testdata/alerts.yaml")
	d.workloads = d.startHealthy()
	d.shop("rollout", "status", "deployment/web", "--timeout=2m")
	d.shop("patch", "deployment/web", "--patch", `{"spec": {"template": {"spec": {"nodeSelector": {"no-such": "node"}}}}}`)
	d.startSilencedAlert()
	d.nextKill = time.Now().Add(killInterval)
	d.await(firing, resident, seesNamespace)
	if err := d.doomed.PowerOff(); err != nil {
		t.Fatal(err)
	}

	d.await(firing, deadNode, oomKill, stuckRollout)
	d.awaitAt(routed, firing, silenced)
	d.prints("kubectl rollcall alerts -n cafe", "silenced", "known")
	silenceEnds := d.shortenSilence()
	d.killBoth()
	d.pass(3 * time.Minute)
	for _, w := range d.hooks {
		for _, name := range []string{resident, oomKill, stuckRollout, deadNode} {
			if got := w.named(name); len(got) != 1 {
				t.Errorf("%s: while the node is dead, and after both aggregators were killed, the messages about %s are %v", w.name, name, got)
			}
		}
	}

	d.await(firing, crashLoop)
	d.shop("patch", "deployment/crash", "--patch", `{"spec": {"template": {"spec": {"containers": [{"name": "crash", "args": ["pause"]}]}}}}`)
	d.shop("rollout", "undo", "deployment/web")
	d.shop("delete", "pod/leak", "--force") // Its alert would last for 15 minutes.
	d.shop("delete", "pod/resident", "--force")
	if err := d.doomed.PowerOn(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.await(resolved, resident, stuckRollout, deadNode, crashLoop, oomKill)
	if len(direct.named(workloadDown)) > 0 {
		d.await(resolved, workloadDown)
	}
	d.checkHeldBack(direct, silenceEnds)
	d.silenceInCluster()
	d.pass(killInterval) // A duplicate would arrive in this time.
	t.Logf("aggregators were killed %d times", d.kills)
	d.checkMessages()
	if got := routed.changes(testMessage); !slices.Equal(got, []string{firing, resolved}) {
		t.Errorf("through Alertmanager, the test message is %q", got)
	}
	d.outage()
	d.neglect()
	d.awaitInStore(store, `count(kube_pod_info{cluster="test", pod="queue"})`, 1)
	d.awaitInStore(store, `count(kube_node_info{cluster="test"})`, len(c.Nodes))
	d.awaitInStore(store, `count(last_over_time(kube_node_labels[1h])) or vector(0)`, 0)
}

// A drill is a cluster whose aggregators are killed in turn while the test waits for messages.
type drill struct {
	*usage
	// doomed runs no aggregator.
	doomed   *cluster.Node
	hooks    []*webhook
	nextKill time.Time
	kills    int

	workloads  *healthyWorkloads
	nextChange time.Time
}

// helmUpgrade runs helm upgrade with the chart and some flags, and waits until the pods are ready.
func (f *fleet) helmUpgrade(flags string) {
	f.Helper()
	if _, err := f.bash("helm upgrade rollcall " + f.manifests() + "/chart --namespace rollcall --wait --timeout 5m " + flags); err != nil {
		f.Fatal(err)
	}
}

// awaitDefinitions waits until all CustomResourceDefinitions are established. kubectl wait fails at once for one
// that has no conditions yet.
func (f *fleet) awaitDefinitions() {
	f.Helper()
	f.eventually("all definitions are established", func(context.Context) error {
		var list struct {
			Items []struct {
				Metadata metav1.ObjectMeta
				Status   struct{ Conditions []metav1.Condition }
			}
		}
		f.decode(&list, "get", "customresourcedefinitions")
		for _, d := range list.Items {
			if !meta.IsStatusConditionTrue(d.Status.Conditions, "Established") {
				return fmt.Errorf("%s is not established", d.Metadata.Name)
			}
		}
		return nil
	})
}

// createNamespace creates a namespace, and the objects in a file.
func (f *fleet) createNamespace(name, file string) {
	f.kubectl(nil, "create", "namespace", name)
	f.kubectl(nil, "wait", "--for=create", "--namespace="+name, "serviceaccount/default", "--timeout=2m") // Pods need it.
	f.kubectl([]byte(f.readFile(file)), "apply", "-f", "-")
}

// shop runs kubectl in the namespace shop.
func (f *fleet) shop(args ...string) string {
	f.Helper()
	return f.kubectl(nil, append(args, "--namespace=shop")...)
}

// enableAlerts runs the commands of the manual that send alerts to a webhook, and then a test message.
func (u *usage) enableAlerts(to *webhook) {
	manual := u.document("docs/alerts.md", "https://example.com/hook", to.url, "dist/rollcall-0.7.0.tgz", u.manifests()+"/chart")
	manual.run("Send alerts to a webhook", 0, 1)
	if got := to.take(); len(got) != 2 || got[0].name() != testMessage || got[0].Status != firing || got[1].Status != resolved {
		u.Errorf("the test message is %v", got)
	}
}

// rulesOf returns the rules of an aggregator or of Prometheus.
func rulesOf(ctx context.Context, server string) (rules promtest.Rules, err error) {
	err = getJSON(ctx, plainClient(), server+"/api/v1/rules", "", &rules)
	return rules, err
}

// needAlertmanager ends a test before it starts a cluster if Alertmanager is not installed.
func needAlertmanager(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath(alertmanager); err != nil {
		testenv.Missing(t, err)
	}
}

// startAlertmanager runs an Alertmanager that sends one message for each change of an alert, and returns its URL.
func (e *env) startAlertmanager(to *webhook) string {
	dir, address := e.TempDir(), net.JoinHostPort(cluster.HostAddress, "19093")
	config := filepath.Join(dir, "alertmanager.yml")
	err := os.WriteFile(config, fmt.Appendf(nil, `
route: {receiver: test, group_by: ["..."], group_wait: 1s, group_interval: 1s, repeat_interval: 4h}
receivers: [{name: test, webhook_configs: [{url: %q}]}]
`, to.url), 0o600)
	if err != nil {
		e.Fatal(err)
	}
	e.background(alertmanager, "--config.file="+config, "--storage.path="+dir, "--web.listen-address="+address, "--cluster.listen-address=")
	e.eventually("Alertmanager is ready", func(ctx context.Context) error {
		return expect(ctx, plainClient(), "http://"+address+"/-/ready", "", 200)
	})
	return "http://" + address
}

// await waits until both webhooks have received some alerts with a status.
func (d *drill) await(status string, names ...string) {
	d.Helper()
	for _, w := range d.hooks {
		d.awaitAt(w, status, names...)
	}
}

// awaitAt waits until a webhook has received some alerts with a status.
func (d *drill) awaitAt(w *webhook, status string, names ...string) {
	d.Helper()
	deadline := time.Now().Add(alertsPatience)
	for _, name := range names {
		for !slices.ContainsFunc(w.named(name), func(n notice) bool { return n.Status == status }) {
			if time.Now().After(deadline) {
				d.Fatalf("%s: %s is not %s after %v", w.name, name, status, alertsPatience)
			}
			d.pass(time.Second)
		}
	}
}

// pass waits. It kills the older aggregator and changes the healthy workloads whenever that is due.
func (d *drill) pass(duration time.Duration) {
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(time.Second) {
		if time.Now().After(d.nextKill) {
			d.killAggregators(1)
		}
		if time.Now().After(d.nextChange) {
			d.workloads.change()
			d.nextChange = time.Now().Add(changeInterval)
		}
	}
}

func (d *drill) killBoth() { d.killAggregators(2) }

// killAggregators sends SIGKILL to the oldest aggregators, and waits for their replacements. It deletes
// the pods, because the kubelet would restart them with a growing delay and so cause a crash loop.
func (d *drill) killAggregators(count int) {
	pods, err := d.pods(d.Context(), aggregators)
	if err != nil || len(pods) != 2 {
		d.Fatalf("%d aggregators, %v", len(pods), err)
	}
	if pods[1].CreationTimestamp.Before(&pods[0].CreationTimestamp) {
		slices.Reverse(pods)
	}
	remove := []string{"delete", "pod", "--namespace", rollcall, "--force"}
	for _, p := range pods[:count] {
		// The logs go with the pod.
		log := d.kubectl(nil, "logs", "--namespace", rollcall, p.Name)
		if err := os.WriteFile(filepath.Join(d.c.Logs, p.Name+".log"), []byte(log), 0o600); err != nil {
			d.Fatal(err)
		}
		d.Logf("%s killing %s", time.Now().Format(time.TimeOnly), p.Name)
		d.kill(p)
		remove = append(remove, p.Name)
	}
	d.kills, d.nextKill = d.kills+count, time.Now().Add(killInterval)
	d.kubectl(nil, remove...)
	d.eventually("two aggregators are ready", func(ctx context.Context) error {
		pods, err := d.pods(ctx, aggregators)
		ready := 0
		for _, p := range pods {
			if len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].Ready {
				ready++
			}
		}
		if err == nil && ready != 2 {
			err = fmt.Errorf("%d are", ready)
		}
		return err
	})
}

// isAboutSeesNodes reports whether a notice is the alert that follows after 15 minutes, because that rule is not evaluated.
func (n notice) isAboutSeesNodes() bool {
	isOfRule := n.name() == "RollcallRulesNotEvaluated" && strings.Contains(n.Annotations["description"], seesNodes)
	return isOfRule && n.Labels["namespace"] == "shop" && n.Status == firing
}

// checkMessages checks all messages of the test.
func (d *drill) checkMessages() {
	for _, w := range d.hooks {
		for _, want := range []struct{ name, label, value, statuses string }{
			{crashLoop, "container", "crash", "firing resolved"},
			{oomKill, "pod", "leak", "firing resolved"},
			{stuckRollout, "deployment", "web", "firing resolved"},
			{deadNode, "node", d.doomed.Name, "firing resolved"},
			{resident, "pod", "resident", "firing resolved"},
			{seesNamespace, "seen", "shop", "firing"},
			{seesNamespace, "namespace", "shop", "firing"},
			{seesNodes, "", "", ""},
			{silenced, "namespace", "cafe", "firing"},
		} {
			var statuses []string
			for _, n := range w.named(want.name) {
				statuses = append(statuses, n.Status)
				if n.Labels[want.label] != want.value {
					d.Errorf("%s: %v lacks %s=%s", w.name, n.Labels, want.label, want.value)
				}
				if first := d.hooks[0].named(want.name); len(first) > 0 && !n.StartsAt.Equal(first[0].StartsAt) {
					d.Errorf("%s: %s starts at %v, and at %v in the first direct message", w.name, want.name, n.StartsAt, first[0].StartsAt)
				}
			}
			if got := strings.Join(statuses, " "); got != want.statuses {
				d.Errorf("%s: the messages about %s are %q, want %q", w.name, want.name, got, want.statuses)
			}
		}

		caused := []string{crashLoop, oomKill, stuckRollout, deadNode, resident, seesNamespace, silenced, testMessage}
		for _, n := range w.all() {
			alwaysFiring := n.name() == watchdog && n.Status == firing
			// The stuck rollout causes this one, too, if it lasts for 12 minutes.
			unschedulable := n.name() == "PodsUnschedulable" && n.Labels["namespace"] == "shop"
			// The crashing pod causes this one if it has been ready for a moment, or once its first start has taken 10 minutes.
			isOfCrash := n.name() == workloadDown && n.Labels["workload"] == "crash"
			isCaused := slices.Contains(caused, n.name()) || n.isAboutSeesNodes() || isOfCrash
			if !alwaysFiring && !unschedulable && !isCaused {
				d.Errorf("%s: no incident explains %v: %v", w.name, n.Labels, n.Annotations)
			}
		}
	}
}
