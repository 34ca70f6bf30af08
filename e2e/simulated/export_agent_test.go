package simulated

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	agentwrite "github.com/rollcall-metrics/rollcall/agent/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// startRemoteWrite lets an agent send its series, if the fleet has a real store.
func (n *node) startRemoteWrite(ctx context.Context, a *agent) {
	a.flush = func() {}
	store := n.fleet.store
	if store == nil || !store.isReal {
		return
	}
	cfg := remotewrite.Config{
		URL: store.url, Sources: "proc,host,cadvisor,kubelet,scrape",
		Labels: remotewrite.Pairs{Values: map[string]string{"cluster": store.cluster}},
	}
	sender := agentwrite.New(cfg, agentwrite.Agent{
		Node: n.name, Resolution: n.every, Dir: n.fleet.t.TempDir(), KubePrometheus: true,
		Sources: n.sourceNames(), Series: a.holder.Series().Reader(n.name), Transport: store,
	}, a.ring, silent, prometheus.NewRegistry())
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
