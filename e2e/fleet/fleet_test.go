package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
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

// The resolutions of tests. An agent on a busy machine can miss a fast slot, so tests that use
// fastSlots do not run in parallel and are skipped with -short.
const (
	defaultSlots = 15 * time.Second
	fastSlots    = time.Second
)

// running is a fleet under test.
type running struct {
	*Fleet
	t     *testing.T
	admin string
}

// startFleet starts a fleet on the network 127.third.0.0/16 and stops it when the test ends.
// Timeouts and failure detection are so slow that a busy machine does not trigger them. A test
// of either sets its own in prepare.
//
// A test that sets [Config.Story] must not call t.Parallel. The story's aggregator backfills alerts at startup,
// and must be ready within [readyWithin].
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
	const neverDead = 10_000 // probe intervals
	for _, a := range f.aggregators {
		a.cfg.Timeout, a.cfg.Fanout.NodeTimeout = time.Minute, time.Minute
		a.cfg.Roster.Timing.SuspicionMult = neverDead
	}
	for _, n := range f.nodes {
		n.cfg.Roster.Timing.SuspicionMult = neverDead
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
	r := startFleet(t, 41, Config{Nodes: 3, Aggregators: 2, Pods: 20, Resolution: defaultSlots, Backfill: 35 * time.Minute})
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
	other := body(t, strings.Replace(url, r.url(), r.aggregators[1].url(), 1))
	if got, want := withoutKnownSince(other), withoutKnownSince(before); got != want {
		t.Errorf("the other aggregator's response %s", difference(got, want))
	}
}

var knownSince = regexp.MustCompile(`,\s*"knownSince": ?\d+`)

// withoutKnownSince removes the field knownSince, which is an aggregator's own start until it has merged an older register.
func withoutKnownSince(response string) string { return knownSince.ReplaceAllString(response, "") }

// difference describes the first place at which two responses differ.
func difference(got, want string) string {
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	from := max(0, at-100)
	return fmt.Sprintf("differs at byte %d: got %.300s, want %.300s", at, got[from:], want[from:])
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
