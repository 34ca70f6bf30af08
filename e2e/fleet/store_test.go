package main

import (
	"context"
	"flag"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	agentwrite "github.com/rollcall-metrics/rollcall/agent/remotewrite"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

var storeSeed = flag.Uint64("seed", 1, "the seed of TestStoreIsTrue_Slow")

// Agents backfill a real Prometheus with a random scenario. It then returns what the kubelets
// served, for the queries with which e2e/simulated judges aggregators.
func TestStoreIsTrue_Slow(t *testing.T) {
	testenv.Slow(t, "needs Prometheus, and sends at the pace of a backfill")
	t.Parallel()
	t.Logf("to repeat: go test ./e2e/fleet -run TestStoreIsTrue_Slow -seed %d", *storeSeed)
	store := promtest.Run(t, "127.98.22.1:19090", "", "--web.enable-remote-write-receiver", "--query.lookback-delta="+truth.Lookback.String())
	random, history := rand.New(rand.NewPCG(*storeSeed, 0)), &truth.History{}
	// Whole blocks of the past, so that a seed has the same slots on every run.
	end := time.Now().Truncate(model.BlockSeconds * time.Second).Unix()
	span := truth.Span{From: end - model.BlockSeconds, To: end}
	scenario := truth.Random(random, 4, span)

	var sent []func() bool
	for _, n := range scenario.Nodes {
		sent = append(sent, backfillStore(t, store.URL, &truth.Kubelet{Scenario: scenario, Node: n, History: history}, span))
	}
	r := &running{Fleet: &Fleet{cfg: Config{Resolution: defaultSlots}}, t: t}
	for _, done := range sent {
		r.eventually("an agent has sent its history", done)
	}

	j := &truth.Judge{
		History: history, Client: client(), URL: store.URL, Rand: random, Store: true,
		Begin: span.From, Now: func() time.Time { return time.Unix(end-1, 0) },
	}
	checks := []func(context.Context) error{j.RemoteRead, j.PromQL}
	if strings.Contains(body(t, store.URL+"/api/v1/status/buildinfo"), `"version":"2.`) {
		t.Log("only samples are compared: before version 3, windows and rates have other rules")
		checks = checks[:1]
	}
	for range 200 {
		for _, check := range checks {
			if err := check(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if j.Compared == 0 {
		t.Error("no number was compared")
	}
}

// backfillStore samples a kubelet during a span of the past, and starts to send the samples to a
// Prometheus. It returns a function that reports whether all have been sent.
func backfillStore(t *testing.T, url string, k *truth.Kubelet, span truth.Span) (done func() bool) {
	t.Helper()
	log, reg, node := slog.New(slog.DiscardHandler), prometheus.NewRegistry(), k.Node.Name
	history := ring.Open(ring.Config{Dir: "ring", FS: vfs.NewMem(), Resolution: defaultSlots, Retention: time.Hour}, log, reg)
	s := sampler.New(sampler.Config{Node: node, Resolution: defaultSlots}, k, history, log, reg)
	for slot := span.From; slot < span.To; slot += truth.Slot {
		k.Now = func() time.Time { return time.Unix(slot, 0).Add(sampler.Phase(node, defaultSlots)) }
		_ = s.Sample(t.Context(), slot) // it fails during an outage, and the judge notices any other loss
	}
	cfg := remotewrite.Config{URL: url + "/api/v1/write", Backfill: remotewrite.Backfill{Initial: "1h"}}
	sender := agentwrite.New(cfg, agentwrite.Agent{Node: node, Resolution: defaultSlots, Dir: t.TempDir()}, history, log, reg)
	ctx, stop := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	sending.Go(func() { sender.Run(ctx) })
	t.Cleanup(func() {
		stop()
		sending.Wait()
		if err := history.Close(); err != nil {
			t.Error(err)
		}
	})
	return func() bool {
		families, _ := reg.Gather()
		for _, f := range families {
			if f.GetName() == "rollcall_remote_write_newest_slot_seconds" {
				return int64(f.GetMetric()[0].GetGauge().GetValue()) >= span.To-truth.Slot
			}
		}
		return false
	}
}
