package main

import (
	"os"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// lastReleaseVariable names the directory with the sources of the last release.
const lastReleaseVariable = "ROLLCALL_LAST_RELEASE"

// updateImages are the images of the last release, and those of this checkout.
func updateImages(checkout string) build.Choice {
	return build.Choice{Clients: true, Tags: []string{oldTag, newTag}, Checkouts: map[string]string{oldTag: checkout}}
}

func TestUpdateFromRelease(t *testing.T) { updateFromRelease(t, "emptyDir") }

func TestUpdateWithHostPath(t *testing.T) { updateFromRelease(t, "hostPath") }

// updateFromRelease lets the last release collect history of all kinds for ROLLCALL_SOAK. That history must be the
// same after an update with the manual's commands, and after helm rollback. So must the history between the two.
// An autoscaler must work with each version, and uninstalling must leave no object behind.
func updateFromRelease(t *testing.T, volume string) {
	checkout := os.Getenv(lastReleaseVariable)
	if checkout == "" {
		t.Skip("make test-update runs this")
	}
	duration, err := time.ParseDuration(os.Getenv("ROLLCALL_SOAK"))
	if err != nil {
		t.Fatalf("ROLLCALL_SOAK: %v", err)
	}
	c := startCluster(t, cluster.Config{Nodes: 4, Images: updateImages(checkout)}, rollcall, "shop", marketNamespace)
	u := newUsage(t, c)
	departing := c.Nodes[3]
	u.kubectl([]byte(u.readFile("testdata/everywhere.yaml")), "apply", "-f", "-")
	u.kubectl(nil, "rollout", "status", "--namespace", "shop", "daemonset/cart", "--timeout=5m")
	u.kubectl(nil, "taint", "node", departing.Name, "departing=true:NoSchedule")
	// Releases differ in when they end the scraped series of a dead node.
	u.kubectl(nil, "delete", "pods", "--namespace", "kube-system", "--selector", "k8s-app=kube-dns", "--field-selector", "spec.nodeName="+departing.Name)
	hook := startWebhook(t, "direct", "19001")
	u.kubectl(nil, "create", "namespace", rollcall)
	u.kubectl(nil, "create", "secret", "generic", "rollcall-notify", "--namespace", rollcall, "--from-literal=urls="+hook.url)

	values := " --values " + u.manifests() + "/../e2e/cluster/testdata/update-values.yaml"
	const wait = " --namespace rollcall --wait --timeout 5m"
	u.must("helm install rollcall " + checkout + "/manifests/chart" + wait + values + " --set image.tag=" + oldTag + ",persistence.type=" + volume)
	u.service = u.address()
	began := time.Now()
	m := &market{usage: u, firstPods: map[string]corev1.Pod{}}
	scalers := []scaler{gaugeScaler()}
	m.createNamespace(marketNamespace, "testdata/update-autoscaler.yaml")
	m.awaitScale(scalers, 1, lowLoad)
	m.recordFirstPods()
	time.Sleep(time.Until(began.Add(duration / 2)))
	u.rollOut()
	u.kubectl([]byte(u.readFile("testdata/update.yaml")), "apply", "-f", "-")
	if err := departing.PowerOff(); err != nil {
		t.Fatal(err)
	}
	u.kubectl(nil, "wait", "--for=condition=Ready=Unknown", "node/"+departing.Name, "--timeout=5m")
	u.kubectl(nil, "delete", "node", departing.Name)
	time.Sleep(time.Until(began.Add(duration)))
	queries := slices.Concat(snapshotQueries, []string{`scrape_duration_seconds{job="coredns"}`})
	old := u.takeSnapshot(began, queries, "rollout", "oom_kill", "node_lost", "node_deleted")

	u.document("docs/update.md", "dist/rollcall-0.7.0.tgz", u.manifests()+"/chart --set image.tag="+newTag).run("", 0)
	updated := time.Now()
	u.shop("set", "image", "deployment/idle", "*=rollcall.test/workload:3")
	old.check(u.fleet, "after the update")
	u.hasSeries(`up{job="coredns"} == 1`)
	u.prints("kubectl top pods --namespace shop", "cart")
	m.setPod(m.firstPods["gauge"], "/load", highLoad)
	m.awaitScale(scalers, 2, (lowLoad+highLoad)/2)
	between := u.takeSnapshot(updated, queries, "rollout")
	old.check(u.fleet, "before the rollback")

	time.Sleep(time.Until(updated.Truncate(blockLength).Add(blockLength + slot))) // The release must read a closed block too.
	u.must("helm rollback rollcall 1" + wait)
	old.check(u.fleet, "after the rollback")
	between.check(u.fleet, "after the rollback")
	u.prints("kubectl top pods --namespace shop", "cart")
	m.setPod(m.firstPods["gauge"], "/load", lowLoad)
	m.awaitScale(scalers, 1, lowLoad)

	// Aggregators that had lost the alert's state would send it again within this time.
	time.Sleep(3 * time.Minute)
	if got := hook.named("ShopIsOpen"); len(got) != 1 {
		t.Errorf("the messages about an alert that never ended are %v", got)
	}

	u.must("helm uninstall rollcall" + wait)
	u.removed()
}
