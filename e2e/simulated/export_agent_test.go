package simulated

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	agentwrite "github.com/rollcall-metrics/rollcall/agent/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// writes reports whether the node's agent has remote write.
func (n *node) writes() bool {
	return n.fleet.store != nil && n.fleet.store.fromAgents && !n.lacks.Has(roster.CanHold)
}

// newRemoteWrite returns the sender of an agent that has remote write, and otherwise nil.
func (n *node) newRemoteWrite(a *agent) *agentwrite.Sender {
	if !n.writes() {
		return nil
	}
	store := n.fleet.store
	if store.dirs[n.disk] == "" {
		store.dirs[n.disk] = n.fleet.t.TempDir()
	}
	cfg := remotewrite.Config{
		URL: store.url, Sources: "proc,host,cadvisor,kubelet,scrape",
		Labels: remotewrite.Pairs{Values: map[string]string{"cluster": store.cluster}},
	}
	env := agentwrite.Agent{
		Node: n.name, Resolution: n.every, Dir: store.dirs[n.disk], KubePrometheus: true,
		Sources: n.sourceNames(), Series: a.holder.Series().Reader(n.name), Transport: agentPath{store, n.name},
	}
	if n.isOldWriter {
		return agentwrite.New(cfg, env, a.ring, silent, prometheus.NewRegistry())
	}
	env.Changes = a.holder.Changes()
	env.Stored = agentwrite.StoredHistory{Chunks: a.holder.History().Chunks, Oldest: a.holder.Oldest}
	sender := agentwrite.New(cfg, env, a.ring, silent, prometheus.NewRegistry())
	a.holder.SetRemoteWrite(sender.Exchange)
	return sender
}

// startRemoteWrite runs a sender, which may be nil.
func (a *agent) startRemoteWrite(ctx context.Context, sender *agentwrite.Sender) {
	a.flush = func() {}
	if sender == nil {
		return
	}
	sending, stop := context.WithCancel(ctx)
	stopped := make(chan struct{})
	a.running.Go(func() {
		defer close(stopped)
		sender.Run(sending)
	})
	a.flush = func() {
		stop()
		<-stopped
		limited, cancel := context.WithTimeout(ctx, 6*time.Second)
		defer cancel()
		_ = sender.Flush(limited) // The tests look at the store.
	}
}
