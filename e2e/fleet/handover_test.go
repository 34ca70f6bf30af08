package main

import (
	"context"
	"crypto"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/pki/enrol"
	enrolment "github.com/rollcall-metrics/rollcall/pkg/member/enrol"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// An enroller certifies the next agent of a node, without a cluster.
type enroller struct {
	fleet *Fleet
	node  *node
}

func (e enroller) Review(context.Context, string) (enrol.Claims, error) {
	return enrol.Claims{Node: e.node.name, Pod: "next"}, nil
}

func (e enroller) Issue(p identity.Peer, key crypto.PublicKey, life time.Duration) (*x509.Certificate, error) {
	return e.fleet.authority.Authority.Issue(p, key, time.Now().Add(-time.Hour), time.Now().Add(life))
}

func (e enroller) agentOf(context.Context, string) netip.AddrPort {
	return netip.MustParseAddrPort(e.node.cfg.PeerListen)
}

// serve enrols at an address until the test ends.
func (e enroller) serve(t *testing.T, address string) {
	t.Helper()
	log, reg := slog.New(slog.DiscardHandler), prometheus.NewRegistry()
	files, err := e.fleet.authority.Issue(identity.Peer{Role: identity.Aggregator, Name: "enroller"})
	if err != nil {
		t.Fatal(err)
	}
	id, err := identity.Load(files, log, reg)
	if err != nil {
		t.Fatal(err)
	}
	l, err := obs.Listen(t.Context(), "--enrol-listen", address)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- obs.Serve(ctx, log, obs.Server{
			Name: "enrolment", Listener: l, TLS: id.EnrolmentConfig(identity.Aggregator),
			Handler: enrol.Handler(e, e, e.agentOf, log, reg),
		})
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// next starts the node's agent in the next pod: at another address, with an empty disk and
// no certificate. It returns when that is ready.
func (r *running) next(t *testing.T, n *node, i int) *node {
	t.Helper()
	addr := r.cfg.host(2, i)
	place := at(addr, 9813)
	enroller{r.Fleet, n}.serve(t, place)
	next := &node{process: process{name: n.name}, addr: addr, kubelet: n.kubelet, host: r.network.Host(addr), network: r.network, log: r.log}
	next.state.Store(stateStopped) // not new: nobody replays history for it
	next.cfg = n.cfg
	next.cfg.DataDir = filepath.Join(r.dir, addr.String())
	next.cfg.PeerListen, next.cfg.LocalListen, next.cfg.MetricsListen = at(addr, 9810), at(addr, 9811), at(addr, 9812)
	next.cfg.Identity = identity.Files{CA: n.cfg.Identity.CA}
	next.cfg.Enrol = enrolment.Config{Address: place, TokenFile: r.tokenFile}
	next.cfg.Roster.Bind, next.cfg.Roster.Wrap, next.cfg.WrapListener = addr, next.host.Gossip, next.host.Wrap
	next.begin = func(ctx context.Context) (func(context.Context) error, error) { return next.newAgent(ctx, r.Fleet) }
	if err := next.start(context.WithoutCancel(t.Context())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := next.stop(false); err != nil {
			t.Error(err)
		}
	})
	r.eventually("the next agent is ready", func() bool {
		return body(t, "http://"+next.cfg.MetricsListen+"/readyz") == "ok\n"
	})
	return next
}

// In an update, the next agent of a node starts beside the old one, which ends when that
// is ready. Whoever asks meanwhile never misses the node or any of its history, also if
// the update is taken back at first.
func TestUpdateKeepsHistory_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	t.Parallel()
	// Slots are long enough for a machine that stands still for some seconds.
	r := startFleet(t, 52, Config{Nodes: 2, Aggregators: 2, Pods: 10, Resolution: 5 * time.Second, Backfill: 20 * time.Minute}, func(f *Fleet) {
		for _, n := range f.nodes {
			n.cfg.Roster.Timing.LeaveSpread = roster.DefaultTiming().LeaveSpread // whoever has not heard of a leave is refused
		}
	})
	old := r.nodes[0]
	from := time.Now().Add(-19 * time.Minute).Unix()
	past := fmt.Sprintf("/api/v1/node/%s?start=%d&end=%d", old.name, from, time.Now().Unix()-30)
	before := body(t, r.url()+past)

	ctx, cancel := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	for _, a := range r.aggregators {
		asking.Go(func() {
			for ctx.Err() == nil {
				if now := body(t, a.url()+past); now != before {
					t.Errorf("%s answers differently: %.500s", a.name, now)
					return
				}
			}
		})
	}
	defer asking.Wait()
	defer cancel()
	if err := r.next(t, old, 0).stop(false); err != nil {
		t.Error(err)
	}
	r.awaitSlots(old, 1)
	next := r.next(t, old, 1)
	if err := old.stop(false); err != nil {
		t.Error(err)
	}
	r.awaitSlots(next, 2)

	to := r.newest(next)
	for _, a := range r.aggregators {
		if n := judgeUsage(t, a.url(), old, from, to); n < 2000 {
			t.Errorf("%s: compared %d points", a.name, n)
		}
	}
}

// judgeUsage compares CPU and memory from..to, whichever agent has measured them: both
// asked the kubelet, perhaps in different forms.
func judgeUsage(t *testing.T, url string, n *node, from, to int64) (compared int) {
	t.Helper()
	node, pods := truthOf(n.kubelet.Truth, from, to, 30)
	for _, s := range pods {
		onlyUsage(s)
	}
	onlyUsage(node)
	query := fmt.Sprintf("?start=%d&end=%d", from, to)
	_, a := ask(t, url+"/api/v1/node/"+n.name+query)
	if len(a.Nodes) != 1 {
		t.Fatalf("%+v", a)
	}
	compared = compareSeries(t, n.name, a.Nodes[0].Metrics, node)
	_, a = ask(t, url+"/api/v1/pod"+query+"&node="+n.name)
	for _, p := range a.Pods {
		for _, c := range p.Containers {
			name := p.Namespace + "/" + p.Name + "/" + c.Name
			compared += compareSeries(t, name, c.Metrics, pods[name])
		}
	}
	return compared
}

func onlyUsage(s series) {
	for _, p := range s {
		maps.DeleteFunc(p, func(name string, _ uint64) bool { return name != "timestamp" && name != "cpu" && name != "memory" })
	}
}
