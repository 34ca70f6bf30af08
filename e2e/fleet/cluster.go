package main

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// A cluster implements [app.Cluster] without Kubernetes. It provides made-up objects, and a port
// for tenants at tenantsListen.
type cluster struct {
	fleet         *Fleet
	tenantsListen string
	// restarted is set once the aggregator has run. Only its first process has watched the past.
	restarted *atomic.Bool
}

func (cluster) AddFlags(*pflag.FlagSet) {}

func (cluster) Validate(*app.Config) error { return nil }

func (c cluster) Connect(env app.Env) (app.Connection, error) {
	var work []func(context.Context)
	conn := app.Connection{Services: func(ctx context.Context, b app.Backend) (app.Services, error) {
		listener, err := b.Listen(ctx, "tenants", c.tenantsListen)
		if err != nil {
			return app.Services{}, err
		}
		if c.fleet.story != nil {
			b.Ready.Add("story", func() error { return hasRequests(b.Evaluator) })
		}
		handover, err := handoverServer(ctx, env, b)
		return app.Services{Work: work, Servers: []obs.Server{{Name: "tenants", Listener: listener, Handler: tenantsHandler(b)}, handover}}, err
	}}
	if c.fleet.virtual == nil {
		work = append(work, newFeed(c.fleet, env.Recorder, !c.restarted.Swap(true)).run)
		conn.Objects, conn.PodLocations = objects{c.fleet}, objects{c.fleet}
		conn.Nodes, conn.Register = &c.fleet.facts, &c.fleet.register
		allocatable := objects{c.fleet}.allocatable()
		conn.Allocatable = func(string) model.Resources { return allocatable }
	}
	if env.Config.Scrape.Enabled {
		found, index, watch := c.fleet.discover(env)
		conn.Discovery = found
		conn.Serving = index
		work = append(work, watch)
	}
	return conn, nil
}

// hasRequests returns an error until the agents of a story have reported the metrics of its applications. The first checks of
// requests would otherwise skip them, although they have a past.
func hasRequests(e *promql.Evaluator) error {
	if !e.Scraped().Has("", story.RequestsMetric) {
		return errors.New("no agent has reported the metrics of the applications")
	}
	return nil
}
