package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

const (
	// taintedNode is the node whose taint the agent does not tolerate.
	taintedNode = "node-2"
	// noTolerations is a patch that keeps the agent off tainted nodes.
	noTolerations = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: rollcall-agent, namespace: rollcall}
spec: {template: {spec: {tolerations: null}}}
`
	// agentless makes aggregators read the kubelets of nodes without an agent.
	agentless = "agentless"
)

// TestWithoutAgents runs kubectl rollcall try in a cluster with metrics-server. Then it replaces
// metrics-server with Rollcall, although the agent cannot run on one node.
func TestWithoutAgents(t *testing.T) {
	c := startCluster(t, cluster.Config{Nodes: 2, AuditPolicy: trialPolicy, Images: build.Choice{Tags: []string{oldTag}, MetricsServer: true}}, rollcall, "shop")
	run := func(t *testing.T, name string, step func(*usage)) bool {
		return t.Run(name, func(t *testing.T) { step(newUsage(t, c)) })
	}
	u := newUsage(t, c)
	u.kubectl(nil, "taint", "node", taintedNode, "dedicated=shop:NoSchedule")
	// The trial reads every 15 s, and a kubelet measures its node every 10 s. With the trial's
	// interval, metrics-server could stay out of step, and never see the same two measurements.
	drifting := strings.Replace(metricsServerYAML, "--metric-resolution=15s", "--metric-resolution=13s", 1)
	u.kubectl([]byte(drifting), "apply", "-f", "-")
	u.kubectl([]byte(u.readFile("testdata/agentless.yaml")), "apply", "-f", "-")
	u.prints("kubectl top pods -n shop", "till-")

	run(t, "try", (*usage).trial)
	run(t, "try without the right", (*usage).trialRefused)
	run(t, "check warns", (*usage).warnsOfAgentless)
	if !run(t, "replace metrics-server", (*usage).replaceWithAgentless) {
		return
	}
	// These steps mostly wait. Parallel subtests would run only as many at a time as there are cores.
	var running sync.WaitGroup
	defer running.Wait()
	for name, step := range map[string]func(*usage){
		"served":           (*usage).agentlessServed,
		"short history":    (*usage).agentlessHistory,
		"both aggregators": (*usage).agentlessTime,
		"autoscaler":       (*usage).agentlessScaled,
	} {
		running.Go(func() { run(t, name, step) })
	}
}

// checkCommand runs the check subcommand in an aggregator.
const checkCommand = "kubectl -n rollcall exec deployment/rollcall-aggregator -- /rollcall-aggregator check"

// warnsOfAgentless installs Rollcall beside metrics-server, without the component.
func (u *usage) warnsOfAgentless() {
	u.apply(cluster.Manifests{Tag: oldTag, Components: []string{"metrics-api-standby"}, Patch: noTolerations})
	u.prints(checkCommand, "warning: ", taintedNode, "Helm value agentless.enabled")
}

// replaceWithAgentless adds the component, switches, and removes metrics-server.
func (u *usage) replaceWithAgentless() {
	// A node may take a minute to its first sample, so the history of a younger one would count as whole.
	node, err := u.c.Client.CoreV1().Nodes().Get(u.Context(), taintedNode, metav1.GetOptions{})
	if err != nil {
		u.Fatal(err)
	}
	time.Sleep(time.Until(node.CreationTimestamp.Add(90 * time.Second)))
	u.apply(cluster.Manifests{Tag: oldTag, Components: []string{"metrics-api-standby", agentless}, Patch: noTolerations})
	if nodes := u.kubectl(nil, "get", "pods", "--namespace", rollcall, "-o", "jsonpath={.items[*].spec.nodeName}"); strings.Contains(nodes, taintedNode) {
		u.Fatalf("Rollcall runs on %s", nodes)
	}
	u.eventually("check passes without a warning", func(context.Context) error {
		out, err := u.bash(checkCommand + " 2>&1")
		if err == nil && (strings.Contains(out, "warning") || !strings.Contains(out, ": 2\n")) {
			err = errors.New(out)
		}
		return err
	})
	d := u.document("docs/replace-metrics-server.md")
	d.run("3. Switch", 0)
	d.run("6. Remove metrics-server", 0)
	u.eventually("Rollcall serves metrics.k8s.io", func(ctx context.Context) error { return u.available(ctx, serviceOfRollcall) })
}

// agentlessServed checks each API for the node and its pod, and the aggregators' rights.
func (u *usage) agentlessServed() {
	u.prints("kubectl top node "+taintedNode, taintedNode+" ", "Mi")
	u.prints("kubectl top pods -n shop", "till-")
	u.prints("kubectl rollcall node "+taintedNode, "till-")

	server := "http://" + u.aggregator().Status.PodIP + ":8000"
	u.eventually("/api/v1 has the node", func(ctx context.Context) error { return hasAllNodes(ctx, server) })
	u.eventually("PromQL has the pod", func(ctx context.Context) error { return hasTill(ctx, server) })

	for _, account := range []string{"rollcall-aggregator", "rollcall-kubelet-reader"} {
		if out, _ := u.bash("kubectl auth can-i get nodes --subresource=proxy --as=system:serviceaccount:rollcall:" + account + " || true"); out != "no\n" {
			u.Errorf("may %s get nodes/proxy? %q, want no", account, out)
		}
	}
}

// hasAllNodes returns an error unless a server's /api/v1 has current values of both nodes.
func hasAllNodes(ctx context.Context, server string) error {
	var a answer
	if err := getJSON(ctx, plainClient(), server+"/api/v1/node?latest=true", "", &a); err != nil {
		return err
	}
	points := a.node(taintedNode)
	if c := a.Coverage; !c.Complete || c.Answered != 2 || len(c.Unsupported) > 0 || len(points) != 1 || points[0].CPU == 0 || points[0].Memory < mebibyte {
		return fmt.Errorf("%+v", a)
	}
	return nil
}

// hasTill returns an error unless a server's PromQL has the memory that the pod on the tainted
// node allocates.
func hasTill(ctx context.Context, server string) error {
	r, err := queryAt(ctx, server, `min(container_memory_working_set_bytes{namespace="shop",container="burn",node="`+taintedNode+`"} > 45e6)`, time.Now())
	if err == nil && (len(r.Data.Result) != 1 || r.Data.Result[0].Value.value > 60e6) {
		err = fmt.Errorf("%+v, want about 50 MB", r)
	}
	return err
}

// agentlessHistory checks that queries of an hour report the node's short history.
func (u *usage) agentlessHistory() {
	server := "http://" + u.aggregator().Status.PodIP + ":8000"
	u.eventually("the coverage reports the short history", func(ctx context.Context) error {
		var a answer
		if err := getJSON(ctx, plainClient(), server+"/api/v1/node?window=1h", "", &a); err != nil {
			return err
		}
		c := a.Coverage
		if len(a.node(taintedNode)) == 0 || c.Complete || len(c.Lost) != 1 || c.Lost[0].Node != taintedNode || c.Lost[0].Why != "no_agent" {
			return fmt.Errorf("%+v", a)
		}
		return nil
	})
	r, err := queryAt(u.Context(), server, "max_over_time(node_memory_working_set_bytes[1h])", time.Now())
	if err != nil || len(r.Data.Result) != 2 || !strings.Contains(strings.Join(r.Warnings, "\n"), taintedNode) {
		u.Errorf("PromQL: %+v, %v; want both nodes, and a warning about %s", r, err, taintedNode)
	}
	u.Logf("PromQL warns: %q", r.Warnings)
	if err := expect(u.Context(), plainClient(), server+"/api/v1/node?window=1h&partial=deny", "", http.StatusServiceUnavailable); err != nil {
		u.Error(err)
	}
}

// agentlessTime checks that timestamps never go back between the aggregators. Their values may differ,
// because each reads the kubelet itself.
func (u *usage) agentlessTime() {
	b := newBook(true)
	b.mayDiffer = true
	u.alternate(b)
	if times := len(b.answers[who{node: taintedNode}]); times < 2 {
		u.Errorf("%s had %d timestamps, want at least 2", taintedNode, times)
	}
}

// agentlessScaled creates the autoscaler only now, so that it has never seen metrics-server.
func (u *usage) agentlessScaled() {
	began := time.Now()
	u.kubectl([]byte(`
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: till, namespace: shop}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: till}
  maxReplicas: 2
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]
`), "apply", "-f", "-")
	u.eventually("the Deployment is scaled up", func(ctx context.Context) error {
		h, err := u.c.Client.AutoscalingV2().HorizontalPodAutoscalers("shop").Get(ctx, "till", metav1.GetOptions{})
		if err == nil && h.Status.DesiredReplicas != many {
			err = fmt.Errorf("%+v", h.Status)
		}
		return err
	})
	u.Logf("scaled up after %v", time.Since(began).Round(time.Second))
}
