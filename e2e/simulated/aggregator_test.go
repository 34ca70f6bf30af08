package simulated

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/api/custommetrics"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

// An aggregator is a replica of the aggregator, as package app wires it. Each start gives it a new
// process with a new address. It serves the routes of --listen.
type aggregator struct {
	*link
	fleet *fleet
	name  string
	api   *watchertest.Server
	every time.Duration // its resolution, from its next start on

	// The other fields belong to the current process.
	app    *app.Aggregator
	fanout *fanout.Fanout
	// silences is nil if alerts are off.
	silences *silence.Index
	// rules is nil unless the fleet has PrometheusRule objects.
	rules *rule.Loader
	// storage serves metrics.k8s.io, without k8s.io/apiserver.
	storage map[string]rest.Storage
	// custom does the same for custom.metrics.k8s.io, if the fleet scrapes. It evaluates each request, whereas polled
	// evaluates them once in each slot.
	custom, polled *custommetrics.Provider
	close          func()
	killed         *atomic.Bool
}

// addAggregator starts an aggregator that watches api.
func (f *fleet) addAggregator(api *watchertest.Server) {
	name := fmt.Sprint("aggregator-", len(f.all)+1)
	a := &aggregator{link: f.network.link(netip.Addr{}), fleet: f, name: name, api: api, every: resolution}
	f.all = append(f.all, a)
	a.start()
	f.t.Cleanup(func() { a.close() })
}

// restart replaces the aggregator's process.
func (a *aggregator) restart() {
	a.close()
	a.start()
	synctest.Wait()
}

// kill ends the process without letting it store its alerts or messages.
func (a *aggregator) kill() {
	a.killed.Store(true)
	a.close()
}

// A mortalStore is the access of one process to a store.
type mortalStore struct {
	sharedstate.Store
	killed *atomic.Bool
}

func (s mortalStore) Save(ctx context.Context, content []byte, version string) error {
	if s.killed.Load() {
		return errors.New("the process was killed")
	}
	return s.Store.Save(ctx, content, version)
}

func (a *aggregator) start() {
	f, address := a.fleet, a.fleet.newAddress()
	a.killed = new(atomic.Bool)
	process, err := app.New(f.t.Context(), a.config(address), "test", silent)
	if err != nil {
		f.t.Fatal(err)
	}
	if f.large != nil {
		f.large.observe(process)
	}
	a.app, a.fanout = process, process.Fleet().Fanout.(*fanout.Fanout)
	f.network.enterAggregator(roster.Member{Name: a.name, Role: identity.Aggregator, Addr: address.Addr(), PeerPort: address.Port(), Start: time.Now()})

	ctx, stop := context.WithCancel(f.t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		if err := process.Run(ctx); err != nil {
			f.t.Errorf("%s: %v", a.name, err)
		}
	}()
	a.close = func() {
		f.network.removeAggregator(a.name)
		stop()
		<-stopped
	}
}

// config returns the defaults of the flags, with the fleet's flags and the simulated network.
func (a *aggregator) config(address netip.AddrPort) app.Config {
	f := a.fleet
	cfg := app.Config{Cluster: cluster{a, address}, Gossip: a.link, Bind: a.bind}
	flags := pflag.NewFlagSet(a.name, pflag.ContinueOnError)
	cfg.AddFlags(flags)
	args := []string{
		"--name=" + a.name, "--metric-resolution=" + a.every.String(), "--gossip-advertise=" + address.Addr().String(),
		"--prometheus-compat-listen=",
	}
	if err := flags.Parse(append(args, f.flags...)); err != nil {
		f.t.Fatal(err)
	}
	cfg.Agents.Dial, cfg.Alerts.Dial = a.dial, a.dial
	if f.store != nil {
		cfg.Export.Transport = f.store
	}
	if f.large != nil {
		cfg.Fanout.FewNodes = 1
	}
	return cfg
}

// bind opens a listener. Other members can reach it if addr has the form of a pod's address.
func (a *aggregator) bind(_ context.Context, _, addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil || at.Addr().IsLoopback() {
		return memnet.Listen(at), nil //nolint:nilerr // tests call these handlers directly
	}
	return a.listen(at), nil
}

// ServeHTTP implements [http.Handler].
func (a *aggregator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.app.Handler().ServeHTTP(w, r)
}
