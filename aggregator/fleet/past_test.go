package fleet

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// unlistedAgents have two weeks of history, whose pods they fail to list. Node a had the pod "old".
type unlistedAgents struct{ fakeAgents }

func (a *unlistedAgents) Latest(ctx context.Context, node string, q wire.Latest, reserve func(int) bool) (agents.Latest, error) {
	resp, err := a.fakeAgents.Latest(ctx, node, q, reserve)
	resp.Retention = 14 * 24 * time.Hour
	if q.Since == wire.SinceEver {
		resp.Unlisted = "too many pods"
	}
	return resp, err
}

func (*unlistedAgents) Select(_ context.Context, node string, q model.Query, _ func(int) bool) (query.Reply, error) {
	return query.Reply{Node: node, Known: node == "a" && q.Pod == "old"}, nil
}

func TestNodesConfirmOlderPods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &unlistedAgents{}
		f := newFleet(t, nodes{"a", "b"}, true, fanout.New(fanout.Config{}, a, prometheus.NewRegistry()), a)
		f.PodLocations = onlyOn("b")
		now := time.Now().Unix()
		for pod, want := range map[string]bool{"old": true, "unknown": false} {
			q := model.Query{Pods: true, Namespace: "shop", Pod: pod, From: now - 600, To: now}
			result, err := f.Scoped(anonymous).Select(t.Context(), query.Request{Query: q, Timeout: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			if result.Known != want {
				t.Errorf("pod %s: Known is %t", pod, result.Known)
			}
			result.Close()
		}
	})
}
