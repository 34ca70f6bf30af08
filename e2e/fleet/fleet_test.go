package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestMain(m *testing.M) {
	// memberlist's Shutdown does not wait for probes that are under way; they
	// end within two seconds.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}

// second is the resolution of live tests: fast enough to wait for slots.
const second = time.Second

// running is a fleet under test.
type running struct {
	*Fleet
	t     *testing.T
	admin string
}

// startFleet starts a fleet on a network of its own, which ends with the test.
func startFleet(t *testing.T, third int, cfg Config, prepare ...func(*Fleet)) *running {
	t.Helper()
	cfg.Network = netip.MustParsePrefix(fmt.Sprintf("127.%d.0.0/16", third))
	cfg.Listen = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, byte(third), 255, 1}), 8000)
	cfg.Admin = netip.AddrPortFrom(cfg.Listen.Addr(), 8090)
	cfg.Data, cfg.Seed = t.TempDir(), 7
	if cfg.Aggregators == 0 {
		cfg.Aggregators = 1
	}
	if err := cfg.Validate(); err != nil {
		t.Fatal(err)
	}
	f, err := NewFleet(cfg, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range f.aggregators {
		a.cfg.Fanout.NodeTimeout = 4 * time.Second // for machines that are busy; questions have 5 s
	}
	for _, p := range prepare {
		p(f)
	}
	ctx, cancel := context.WithCancel(context.Background())
	admin := httptest.NewServer(f.admin(ctx))
	t.Cleanup(func() {
		f.network.Heal()
		admin.Close()
		cancel()
		if err := f.Stop(); err != nil {
			t.Error(err)
		}
	})
	if err := f.Start(ctx); err != nil {
		t.Fatal(err)
	}
	if err := f.awaitComplete(ctx); err != nil {
		t.Fatal(err)
	}
	return &running{f, t, admin.URL}
}

// order posts to the admin API.
func (r *running) order(path string) {
	r.t.Helper()
	resp, err := client().Post(r.admin+path, "", nil)
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(resp.Body)
		r.t.Fatalf("%s: status %d: %s", path, resp.StatusCode, body)
	}
}

func (r *running) url() string { return r.aggregators[0].url() }

// eventually asks until ok; the deadline only ends a test that has failed.
func (r *running) eventually(what string, ok func() bool) {
	r.t.Helper()
	deadline := time.Now().Add(time.Minute + 20*r.cfg.Resolution)
	for !ok() {
		if time.Now().After(deadline) {
			r.t.Fatalf("never: %s", what)
		}
		time.Sleep(max(50*time.Millisecond, r.cfg.Resolution/50))
	}
}

// newest is the newest slot of a node, by its own ring.
func (r *running) newest(n *node) int64 {
	_, a := ask(r.t, "http://"+n.cfg.LocalListen+"/api/v1/node?window=20m")
	if len(a.Nodes) != 1 || len(a.Nodes[0].Metrics) == 0 {
		return 0
	}
	m := a.Nodes[0].Metrics
	return int64(m[len(m)-1]["timestamp"])
}

// awaitSlots waits until the node has n more slots.
func (r *running) awaitSlots(n *node, more int64) {
	r.t.Helper()
	res := int64(r.cfg.Resolution / time.Second)
	target := model.SlotOf(time.Now(), r.cfg.Resolution) + more*res
	r.eventually(fmt.Sprintf("%s samples slot %d", n.name, target), func() bool { return r.newest(n) >= target })
}

// Twenty minutes of history cross a block boundary, and hold restarts, gaps
// and replaced pods: every number of every node, pod and container equals what
// was served, over both aggregators.
func TestHistoryEqualsTruth(t *testing.T) {
	t.Parallel()
	r := startFleet(t, 41, Config{Nodes: 3, Aggregators: 2, Pods: 20, Resolution: 15 * time.Second, Backfill: 35 * time.Minute})
	// Up to the last slot that was replayed: what is live may still arrive.
	to := model.SlotOf(time.Now(), r.cfg.Resolution) - 30
	from := to - 32*60
	for _, n := range r.nodes {
		var compared []int
		for _, a := range r.aggregators {
			compared = append(compared, judgeNode(t, a.url(), n, from, to, 30))
		}
		if compared[0] < 4000 || compared[0] != compared[1] {
			t.Errorf("%s: compared %v points", n.name, compared)
		}
	}

	// A restarted aggregator gives the same answers, byte for byte.
	url := fmt.Sprintf("%s/api/v1/pod?start=%d&end=%d", r.url(), from, to)
	before := body(t, url)
	r.order("/aggregators/aggregator-1?action=kill")
	r.order("/aggregators/aggregator-1?action=start")
	r.eventually("the restarted aggregator is complete", func() bool { return complete(t.Context(), r.url()) == nil })
	if after := body(t, url); after != before {
		t.Errorf("after its restart the aggregator answers %d bytes, before %d, or others", len(after), len(before))
	}
	if other := body(t, strings.Replace(url, r.url(), r.aggregators[1].url(), 1)); other != before {
		t.Error("the other aggregator answers differently")
	}
}

func body(t *testing.T, url string) string {
	t.Helper()
	resp, err := client().Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Agents are stopped, killed, paused and cut off while the fleet is live. The
// others answer in full, the node is missing with the right outcome, and when
// it is back, so is its history; what was not measured is a gap.
func TestAgentFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	r := startFleet(t, 42, Config{Nodes: 3, Pods: 10, Resolution: second, Backfill: time.Minute})
	victim, healthy := r.nodes[1], r.nodes[0]
	began := time.Now().Add(-time.Minute).Unix()
	var out [][2]int64 // when the victim measured nothing, or perhaps nothing
	cases := []struct {
		name, fault, recover string
		outcomes             []string
	}{
		{"stopped", "/nodes/node-2/agent?action=stop", "/nodes/node-2/agent?action=start", []string{"refused", "truncated", "not_in_roster"}},
		{"killed", "/nodes/node-2/agent?action=kill", "/nodes/node-2/agent?action=start", []string{"refused", "truncated", "dead"}},
		{"paused", "/nodes/node-2/agent?action=pause", "/nodes/node-2/agent?action=resume", []string{"timeout", "dead"}},
		{"cut off", "/partition?nodes=node-2", "/heal", []string{"timeout", "dead"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r.awaitSlots(victim, 2)
			down := time.Now().Unix()
			r.order(c.fault)
			r.checkMissing(t, victim, c.outcomes)
			r.eventually("gossip has noticed", func() bool {
				_, a := ask(t, r.url()+"/api/v1/node?window=10s")
				o := a.Coverage.outcome(victim.name)
				return o == c.outcomes[len(c.outcomes)-1]
			})
			r.checkMissing(t, victim, c.outcomes)
			r.order(c.recover)
			r.eventually("the node is back", func() bool { return complete(t.Context(), r.url()) == nil })
			r.awaitSlots(victim, 2)
			out = append(out, [2]int64{down - 2, time.Now().Unix() + 1})

			for i, o := range out {
				before := began
				if i > 0 {
					before = out[i-1][1]
				}
				judgeWindow(t, r, victim, before+1, o[0]-1)
			}
			judgeWindow(t, r, healthy, began, time.Now().Unix()-3)
		})
	}
}

// judgeWindow compares a window of slots that were all sampled.
func judgeWindow(t *testing.T, r *running, n *node, from, to int64) {
	t.Helper()
	const lead = 5
	if to-from > lead && judgeNode(t, r.url(), n, from+lead, to, lead) == 0 {
		t.Errorf("%s: nothing to compare in %d..%d", n.name, from, to)
	}
}

// checkMissing asks every route while a node is out of order.
func (r *running) checkMissing(t *testing.T, victim *node, outcomes []string) {
	t.Helper()
	pod, container := r.examplePod() // on node-1
	for _, path := range []string{
		"/api/v1/node", "/api/v1/node/" + r.nodes[0].name, "/api/v1/pod", "/api/v1/pod/" + pod.Namespace,
		"/api/v1/pod/" + pod.Namespace + "/" + pod.Name,
		"/api/v1/pod/" + pod.Namespace + "/" + pod.Name + "/" + container,
	} {
		status, a := ask(t, r.url()+path+"?window=30s")
		if status != 200 || len(a.Nodes)+len(a.Pods) == 0 {
			t.Errorf("%s: status %d, %+v", path, status, a.Error)
		}
		if path == "/api/v1/node/"+r.nodes[0].name {
			if !a.Coverage.Complete || a.Coverage.Expected != 1 {
				t.Errorf("%s: coverage %+v", path, a.Coverage)
			}
			continue
		}
		got := a.Coverage.outcome(victim.name)
		ok := slices.Contains(outcomes, got)
		if strings.HasPrefix(path, "/api/v1/pod/"+pod.Namespace+"/") {
			// The victim cannot have it, unless it has never said what it has.
			alone := a.Coverage.Complete && a.Coverage.Expected == 1
			if with := ok && a.Coverage.Expected == 2; a.Coverage.Answered != 1 || (!alone && !with) {
				t.Errorf("%s: coverage %+v", path, a.Coverage)
			}
			continue
		}
		if !ok || a.Coverage.Expected != 3 || a.Coverage.Answered != 2 || a.Coverage.Complete {
			t.Errorf("%s: outcome %q, want one of %v; %+v", path, got, outcomes, a.Coverage)
		}
	}
	status, a := ask(t, r.url()+"/api/v1/node?window=30s&partial=deny")
	if status != 503 || a.Error.Code != "incomplete" || a.Coverage.Answered != 2 {
		t.Errorf("deny: status %d, %+v", status, a)
	}
	if status, _ := ask(t, r.url()+"/api/v1/node?window=30s&partial=min:0.6"); status != 200 {
		t.Errorf("min:0.6: status %d", status)
	}
	if status, a := ask(t, r.url()+"/api/v1/node/"+victim.name+"?window=30s"); status != 200 || a.Coverage.Complete {
		t.Errorf("the node itself: status %d, %+v", status, a.Coverage)
	}
}

// A kubelet that fails in any way costs its slots; the agent serves history,
// says what is wrong, and recovers by itself. All fail at once, each in its way.
func TestKubeletFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	faults := []struct{ fault, want string }{
		{"status:401", "unauthorized"}, {"status:403", "forbidden"}, {"status:500", "failed"}, {"garbage", "malformed"},
		{"truncate", "truncated"}, {"endless", "timeout"}, {"blackhole", "timeout"}, {"reset", "unreachable"}, {"slow:5s", "timeout"},
	}
	r := startFleet(t, 43, Config{Nodes: len(faults), Pods: 8, Resolution: second, Backfill: time.Minute})
	summary := func(n *node) string { return body(t, "http://"+n.cfg.LocalListen+"/debug/summary") }
	history := make([]string, len(faults)) // before
	past := func(n *node) string {
		to := r.newest(n) - 5
		return fmt.Sprintf("%s/api/v1/node/%s?start=%d&end=%d&partial=deny", r.url(), n.name, to-30, to)
	}
	urls := make([]string, len(faults))
	for i, c := range faults {
		n := r.nodes[i]
		urls[i] = past(n)
		history[i] = body(t, urls[i])
		r.order("/nodes/" + n.name + "/kubelet?fault=" + c.fault)
	}
	for i, c := range faults {
		t.Run(c.fault, func(t *testing.T) {
			n := r.nodes[i]
			r.eventually("/debug/summary tells", func() bool { return strings.Contains(summary(n), `"error": "`) })
			// On a busy machine the first request may fail by taking too long.
			r.eventually("a request is counted as "+c.want, func() bool {
				metrics := body(t, "http://"+n.cfg.MetricsListen+"/metrics")
				return strings.Contains(metrics, `rollcall_kubelet_requests_total{form="light",result="`+c.want+`"}`) ||
					strings.Contains(metrics, `rollcall_kubelet_requests_total{form="full",result="`+c.want+`"}`)
			})
			if during := body(t, urls[i]); during != history[i] || !strings.Contains(during, `"timestamp"`) {
				t.Errorf("history during the fault:\n%s\nbefore:\n%s", during, history[i])
			}
			r.order("/nodes/" + n.name + "/kubelet?fault=none")
		})
	}
	for _, n := range r.nodes {
		r.awaitSlots(n, 1)
		// A full answer that was under way is known to have failed until the next one.
		r.eventually("/debug/summary is fine again", func() bool { return !strings.Contains(summary(n), `"error": "`) })
		if ring := body(t, "http://"+n.cfg.LocalListen+"/debug/ring"); !strings.Contains(ring, `"why": "`) {
			t.Errorf("the ring of %s does not tell why there are gaps", n.name)
		}
		r.eventually(n.name+" is ready", func() bool { return body(t, "http://"+n.cfg.MetricsListen+"/readyz") == "ok\n" })
	}
}
