package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// bystander is a pod with Kubernetes' default tolerations, on a node.
const bystander = `
apiVersion: v1
kind: Pod
metadata: {name: bystander-%[1]s, namespace: default}
spec:
  nodeName: %[1]s
  containers: [{name: idle, image: rollcall.test/workload:test, args: [pause]}]
`

// TestAggregatorsReturn removes all aggregators at once: first by scaling, and then with their nodes. Their
// successors must serve the other nodes, and send an alert for each dead one.
//
// No duration decides the test. The aggregators must be back before Kubernetes evicts an ordinary pod of a dead
// node, five minutes after it has marked the node. Package roster tests in simulated time how soon agents rejoin.
func TestAggregatorsReturn(t *testing.T) {
	c := startCluster(t, cluster.Config{Nodes: 4, Images: build.Choice{Tags: []string{oldTag}}}, rollcall, usageNamespace)
	u := newUsage(t, c)
	survivors, doomed := c.Nodes[:2], c.Nodes[2:]
	u.avoiding(doomed, func() {
		u.kubectl([]byte(usageYAML), "apply", "-f", "-")
		u.kubectl(nil, "delete", "pods", "--namespace", "kube-system", "--selector", "k8s-app=kube-dns")
		u.kubectl(nil, "rollout", "status", "--namespace", "kube-system", "deployment/coredns", "--timeout=2m")
	})
	receiver := startWebhook(t, "direct", "19001")
	u.kubectl(nil, "create", "namespace", rollcall)
	u.kubectl(nil, "create", "secret", "generic", "rollcall-notify", "--namespace", rollcall, "--from-literal=urls="+receiver.url)
	u.avoiding(survivors, func() {
		u.apply(cluster.Manifests{Tag: oldTag, Components: []string{"metrics-api", "alerts"}})
		u.serves(serviceOfRollcall)
		for _, n := range doomed {
			u.kubectl(fmt.Appendf(nil, bystander, n.Name), "apply", "-f", "-")
		}
		u.scaledToZero()
	})

	l := u.list()
	died := time.Now()
	for _, n := range doomed {
		if err := n.PowerOff(); err != nil {
			t.Fatal(err)
		}
	}
	u.eventually("values of the other nodes", func(ctx context.Context) error { return u.nodesListed(ctx, survivors) })
	t.Logf("metrics.k8s.io works %v after the nodes of both aggregators died", time.Since(died).Round(time.Second))
	l.reportOutage(u, "both nodes died")
	for _, n := range doomed {
		evicted := u.kubectl(nil, "get", "--namespace=default", "pod/bystander-"+n.Name, "--output=jsonpath={.metadata.deletionTimestamp}")
		if evicted != "" {
			t.Errorf("metrics.k8s.io was down until Kubernetes had evicted an ordinary pod of %s", n.Name)
		}
	}

	for _, n := range doomed {
		for !slices.ContainsFunc(receiver.named(deadNode), func(got notice) bool { return got.Labels["node"] == n.Name }) {
			if time.Since(died) > alertsPatience {
				t.Fatalf("%s was not sent for %s; the messages are %v", deadNode, n.Name, receiver.all())
			}
			time.Sleep(time.Second)
		}
	}
	t.Logf("%s was sent %v after the nodes died", deadNode, time.Since(died).Round(time.Second))
	for _, got := range receiver.named(deadNode) { // A group's second message repeats the first node.
		isDead := slices.ContainsFunc(doomed, func(n *cluster.Node) bool { return n.Name == got.Labels["node"] })
		if !isDead || got.Status != firing {
			t.Errorf("unexpected message: %v", got)
		}
	}
}

// scaledToZero stops all aggregators, and checks the responses of the next ones from their start.
func (u *usage) scaledToZero() {
	l := u.list()
	u.kubectl(nil, "scale", "--namespace", rollcall, "deployment/rollcall-aggregator", "--replicas=0")
	u.kubectl(nil, "wait", "--namespace", rollcall, "pods", "--selector", aggregators, "--for=delete", "--timeout=2m")
	scaled := time.Now()
	u.kubectl(nil, "scale", "--namespace", rollcall, "deployment/rollcall-aggregator", "--replicas=2")
	u.eventually("all values", func(ctx context.Context) error {
		if err := u.historyIntact(ctx); err != nil {
			return err
		}
		return u.all(ctx)
	})
	u.Logf("metrics.k8s.io works %v after the aggregators were scaled up", time.Since(scaled).Round(100*time.Millisecond))
	l.reportOutage(u, "scaled to 0 and back")
	u.rolledOut()
}

// historyIntact returns an error until both aggregators serve history. A response that reports a node as
// missing, or a period as lost, fails the test.
func (u *usage) historyIntact(ctx context.Context) error {
	pods, err := u.c.Client.CoreV1().Pods(rollcall).List(ctx, metav1.ListOptions{LabelSelector: aggregators})
	if err != nil {
		return err
	}
	served := 0
	for _, p := range pods.Items {
		if p.Status.PodIP == "" {
			continue
		}
		body, err := u.get(ctx, u.c.Nodes[0], "http://"+p.Status.PodIP+":8000/api/v1/node?window=5m")
		if err != nil {
			continue
		}
		var response struct {
			Coverage struct {
				Expected      int
				Missing, Lost []json.RawMessage
			}
		}
		if err := json.Unmarshal([]byte(body), &response); err != nil {
			return err
		}
		if c := response.Coverage; c.Expected != len(u.c.Nodes) || len(c.Missing)+len(c.Lost) > 0 {
			u.Errorf("%s expects %d nodes, misses %s, and has lost %s", p.Name, c.Expected, c.Missing, c.Lost)
		}
		served++
	}
	if served < 2 {
		return fmt.Errorf("%d aggregators serve history", served)
	}
	return nil
}

// nodesListed returns an error unless metrics.k8s.io has values of some nodes.
func (u *usage) nodesListed(ctx context.Context, nodes []*cluster.Node) error {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	list, err := u.metrics.NodeMetricses().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if !slices.ContainsFunc(list.Items, func(m v1beta1.NodeMetrics) bool { return m.Name == n.Name }) {
			return fmt.Errorf("%s is not listed", n.Name)
		}
	}
	return nil
}
