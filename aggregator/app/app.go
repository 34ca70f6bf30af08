// Package app holds the aggregator's flags, and wires and runs its components.
//
// [New] constructs every component, in dependency order. The components that need a Kubernetes
// client or server are wired by package cluster, behind the [Cluster] interface, so that the
// demo does not compile those libraries.
package app

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/export"
	"github.com/rollcall-metrics/rollcall/pkg/member"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// An Aggregator is a wired aggregator that is ready to run.
type Aggregator struct {
	name      string
	log       *slog.Logger
	registry  *prometheus.Registry
	members   *membership
	agents    *agents.Client
	fleet     *fleet.Fleet
	evaluator *promql.Evaluator
	exporter  *export.Exporter // nil if the export is off
	restored  func() bool      // see [alert.Manager.Restored]; nil if alerts are off
	bind      func(ctx context.Context, flag, addr string) (net.Listener, error)
	callers   *routes      // the routes of the authenticated port
	api       http.Handler // the handler of --listen
	servers   []obs.Server
	work      []func(context.Context) // each runs in its own goroutine
	listeners []net.Listener
	closers   []func() // called in reverse order
}

// listen opens a listener that Close closes. Errors name the flag.
func (a *Aggregator) listen(ctx context.Context, flag, addr string) (net.Listener, error) {
	l, err := a.bind(ctx, flag, addr)
	if err == nil {
		a.listeners = append(a.listeners, l)
	}
	return l, err
}

// Handler returns the handler of Config.Listen, which has no authentication and works while Run does.
// If Listen is empty, only a standalone aggregator has one.
func (a *Aggregator) Handler() http.Handler { return a.api }

// Fleet returns the query path below the protocols, for tests of a whole fleet.
func (a *Aggregator) Fleet() *fleet.Fleet { return a.fleet }

// Evaluator returns the PromQL evaluator of Config.Listen and of the alerts, for tests of a whole fleet.
func (a *Aggregator) Evaluator() *promql.Evaluator { return a.evaluator }

// Exporter returns the exporter, or nil, for tests of a whole fleet.
func (a *Aggregator) Exporter() *export.Exporter { return a.exporter }

// Close releases an aggregator that was not run.
func (a *Aggregator) Close() error {
	a.release()
	return member.Close(a.listeners)
}

func (a *Aggregator) release() {
	for _, closer := range slices.Backward(a.closers) {
		closer()
	}
}

// Run serves until ctx ends. It then leaves the roster and waits for requests in flight. It
// joins the roster as soon as it has a certificate and a gossip key. It returns the error that
// ended it early, or the errors of the shutdown.
func (a *Aggregator) Run(ctx context.Context) error {
	if !a.members.alone { // Handler may already be in use
		a.members.started = time.Now()
	}
	a.log.Info("aggregator started", "name", a.name)
	working, stop := context.WithCancel(ctx)
	var work sync.WaitGroup
	for _, do := range a.work {
		work.Go(func() { do(working) })
	}
	err := member.Run(ctx, func(ctx context.Context) (*roster.Roster, error) {
		if a.members.alone {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		r, err := a.members.join(ctx, a.log, a.registry)
		if err != nil {
			return nil, err
		}
		work.Go(func() { a.agents.KeepConnected(working, a.members.gossip.agents) })
		return r, nil
	}, a.log, a.servers...)
	stop()
	work.Wait()
	a.release()
	a.log.Info("aggregator stopped", "name", a.name)
	return err
}
