package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// The Services that serve metrics.k8s.io.
const (
	serviceOfMetricsServer = "metrics-server"
	serviceOfRollcall      = "rollcall-metrics-api"
)

// TestMetricsAPI puts Rollcall in the place of metrics-server, and then checks what
// metrics.k8s.io is expected to do. What both can do is asked of both. The steps that stop
// a kubelet or aggregators also check /api/v1.
func TestMetricsAPI(t *testing.T) {
	c := startCluster(t, cluster.Config{Nodes: 3, Issuer: issuerURL, Images: build.Choice{Tags: []string{oldTag}, MetricsServer: true}}, rollcall, usageNamespace, "kube-system")
	type sub struct {
		name string
		run  func(*usage)
	}
	before := scaleTimes{}
	run := func(t *testing.T, s sub) bool {
		return t.Run(s.name, func(t *testing.T) {
			u := newUsage(t, c)
			u.before = before
			s.run(u)
		})
	}
	// All other steps need these two.
	if !run(t, sub{"metrics-server", (*usage).metricsServer}) || !run(t, sub{"replace metrics-server", (*usage).replace}) {
		return
	}
	steps := []sub{
		{"top", (*usage).top},
		{"tables", (*usage).tables},
		{"refusals", (*usage).refusals},
		{"selectors", (*usage).selected},
		{"pages", (*usage).pages},
		{"of itself", (*usage).ofItself},
		{"all nodes and pods", (*usage).everything}, // before a kubelet is stopped
		// These steps mostly wait. Parallel subtests would run only as many at a time as there are cores.
		{"meanwhile", func(u *usage) {
			var running sync.WaitGroup
			defer running.Wait()
			for _, s := range []sub{
				{"usage", (*usage).ofRollcall},
				{"discovery", (*usage).discovery},
				{"explain", (*usage).explain},
				{"who may", (*usage).whoMay},
				{"who sees", (*usage).whoSees},
				{"single sign-on", (*usage).signOn},
				{"in turn", (*usage).inTurn},
				{"lives", (*usage).lives},
				{"kubelet away", func(u *usage) {
					u.kubeletAway()
					u.kubeletRestarted()
				}},
			} {
				running.Go(func() { run(u.T, s) })
			}
		}},
		{"one aggregator killed", (*usage).oneKilled},
		{"both aggregators killed", (*usage).bothKilled},
		{"aggregators replaced", (*usage).replaced},
		{"API server down", (*usage).withoutAPIServer},
		{"agents gone", (*usage).agentsGone},
		{"namespace deleted", (*usage).namespaceDeleted},
	}
	for i, s := range steps {
		if !run(t, s) && i < len(steps)-1 {
			u := newUsage(t, c)
			u.repair()
			u.serves(serviceOfRollcall)
		}
	}
}

// metricsServer deploys it, and the pods, and checks the checks.
func (u *usage) metricsServer() {
	u.kubectl([]byte(metricsServerYAML), "apply", "-f", "-")
	u.kubectl([]byte(usageYAML), "apply", "-f", "-")
	u.eventually("all pods run", func(ctx context.Context) error {
		pods, err := u.c.Client.CoreV1().Pods(usageNamespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, p := range pods.Items {
			if p.Status.Phase != corev1.PodRunning {
				return fmt.Errorf("%s is %s", p.Name, p.Status.Phase)
			}
		}
		return nil
	})
	turned := u.turn(busy)
	d := u.write(false, u.c.Nodes)
	u.serves(serviceOfMetricsServer)
	u.deployNewcomer()
	u.everything()
	u.ofPods()
	u.follow(busy, turned)
	u.before[newcomer] = u.newcomerScaled()
	d.judge(8)
}

// ofRollcall is the same of Rollcall, which takes over where metrics-server has left.
// Autoscalers go down by its values, and up again.
func (u *usage) ofRollcall() {
	// kubeletAway stops one kubelet in parallel, so the diary would miss some of its samples.
	staying := slices.DeleteFunc(slices.Clone(u.c.Nodes), func(n *cluster.Node) bool { return n == u.away() })
	d := u.write(true, staying)
	u.serves(serviceOfRollcall)
	u.deployNewcomer()
	u.ofPods()
	u.scale(idle)
	took := u.scale(busy)
	took[newcomer] = u.newcomerScaled()
	took.compare(u, u.before)
	d.judge(15)
}
