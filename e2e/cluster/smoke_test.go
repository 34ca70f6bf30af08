package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// TestSmoke is the cluster test that runs for every change. It must pass on a busy machine, so
// it only waits for conditions, and checks no duration or CPU usage.
func TestSmoke(t *testing.T) {
	inTurn(t, []string{oldTag}, []step{
		{"deploy", func(f *fleet) { f.apply(cluster.Manifests{Tag: oldTag}) }},
		{"query", (*fleet).query},
		{"states", (*fleet).states},
		{"rights of tokens", (*fleet).rights},
		{"kubectl top", (*fleet).kubectlTop},
	})
}

// query checks that /api/v1 returns samples of all nodes, and of a pod on each of them.
func (f *fleet) query() {
	f.complete("all nodes respond", time.Time{})
	for _, n := range f.c.Nodes {
		pod := f.agent(n).Name
		f.eventually("samples of "+pod, func(ctx context.Context) error {
			a, err := f.ask(ctx, n, "/pod/"+rollcall+"/"+pod+"/agent?window=5m")
			if err != nil {
				return err
			}
			for _, p := range a.Pods {
				for _, c := range p.Containers {
					if p.Name == pod && len(c.Metrics) > 0 && c.Metrics[len(c.Metrics)-1].Memory > 0 {
						return nil
					}
				}
			}
			return fmt.Errorf("no memory usage in %+v", a)
		})
	}
}

// states checks that pods and their owners are recorded without any component.
func (f *fleet) states() {
	for query, want := range map[string]int{
		`kube_pod_owner{namespace="rollcall",owner_kind="DaemonSet"}`: len(f.c.Nodes),
		`kube_deployment_spec_replicas{namespace="rollcall"} == 2`:    1,
	} {
		f.eventually(query, func(ctx context.Context) error {
			r, err := queryAt(ctx, "http://"+f.aggregator().Status.PodIP+":8000", query, time.Now())
			if err == nil && len(r.Data.Result) != want {
				err = fmt.Errorf("%+v, want %d series", r, want)
			}
			return err
		})
	}
}

// kubectlTop enables metrics.k8s.io, and checks that kubectl top lists all nodes and agents.
func (f *fleet) kubectlTop() {
	f.apply(cluster.Manifests{Tag: oldTag, Components: []string{"metrics-api"}})
	lists := func(ctx context.Context, name string, args ...string) error {
		out, err := f.c.Kubectl(ctx, nil, append([]string{"top"}, args...)...)
		if err != nil {
			return err
		}
		for line := range strings.Lines(out) {
			// A node without metrics is listed with <unknown> in place of its memory.
			if strings.HasPrefix(line, name+" ") && strings.Contains(line, "Mi") {
				return nil
			}
		}
		return fmt.Errorf("no usage of %s in\n%s", name, out)
	}
	for _, n := range f.c.Nodes {
		pod := f.agent(n).Name
		f.eventually("kubectl top nodes", func(ctx context.Context) error { return lists(ctx, n.Name, "nodes") })
		f.eventually("kubectl top pods", func(ctx context.Context) error { return lists(ctx, pod, "pods", "--namespace", rollcall) })
	}
}
