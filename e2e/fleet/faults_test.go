package main

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestFaults_Slow checks what package simulated cannot simulate: real gossip detects an agent's
// failure and return, and the agent's own pages report a failing kubelet.
func TestFaults_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	t.Parallel()
	r := startFleet(t, 42, Config{Nodes: 3, Pods: 10, Resolution: 5 * time.Second, Backfill: 3 * time.Minute}, func(f *Fleet) {
		a := &f.aggregators[0].cfg
		a.Fanout.NodeTimeout, a.Roster.Timing = 2*time.Second, roster.LocalTiming()
		for _, n := range f.nodes {
			n.cfg.Roster.Timing = roster.LocalTiming()
			n.cfg.Roster.Timing.LeaveSpread = roster.DefaultTiming().LeaveSpread // or a leave may look like a crash
		}
	})
	victim := r.nodes[1]
	to := model.SlotOf(time.Now(), r.cfg.Resolution) - 30
	checkHistory := func() {
		t.Helper()
		if judgeNode(t, r.url(), victim, to-60, to, 10) == 0 {
			t.Error("no points were compared")
		}
	}

	const agent = "/nodes/node-2/agent?action="
	for _, c := range []struct{ fault, repair, outcome string }{
		{agent + "stop", agent + "start", "not_in_roster"},
		{agent + "kill", agent + "start", "dead"},
		{agent + "pause", agent + "resume", "dead"},
		{"/partition?nodes=node-2", "/heal", "dead"},
	} {
		r.order(c.fault)
		r.eventually("only node-2 is missing, as "+c.outcome+", after "+c.fault, func() bool {
			_, a := ask(t, r.url()+"/api/v1/node?window=1m")
			return a.Coverage.outcome(victim.name) == c.outcome && a.Coverage.Answered == 2
		})
		r.order(c.repair)
		r.eventually("node-2 is back after "+c.repair, func() bool { return complete(t.Context(), r.url()) == nil })
		checkHistory()
	}

	pageHas := func(url, text string) bool { return strings.Contains(body(t, "http://"+url), text) }
	summary, metrics := victim.cfg.LocalListen+"/debug/summary", victim.cfg.MetricsListen+"/metrics"
	r.order("/nodes/node-2/kubelet?fault=status:403")
	r.eventually("the agent reports its kubelet", func() bool {
		return pageHas(summary, `"error": "`) && pageHas(metrics, `result="forbidden"`)
	})
	checkHistory()
	r.order("/nodes/node-2/kubelet?fault=none")
	r.eventually("the agent recovers", func() bool {
		return !pageHas(summary, `"error": "`) && body(t, "http://"+victim.cfg.MetricsListen+"/readyz") == "ok\n"
	})
}
