package app

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/api/relay"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/apiserver"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// watchRecovery is how long watches may go on failing after an outage. The list of Pods may take a minute.
const watchRecovery = 90 * time.Second

// A controlPlane reports what the aggregator cannot read from the API server. Each cause is reported once: an outage
// explains all failing watches. The zero value, for an aggregator without an API server, reports nothing.
type controlPlane struct {
	aggregator string
	monitor    *apiserver.Monitor
	watches    func() map[string]time.Time
}

func (a *Aggregator) newControlPlane(kube Connection, peers aggregatorClient) controlPlane {
	if kube.CheckAPIServer == nil {
		return controlPlane{}
	}
	others := func() []roster.Member {
		all := a.members.gossip.snapshot().ByRole(identity.Aggregator)
		return slices.DeleteFunc(all, func(m roster.Member) bool { return m.Name == a.name || m.PeerPort == 0 })
	}
	monitor := apiserver.NewMonitor(apiserver.Config{Check: kube.CheckAPIServer, Write: kube.CheckWrite, Peers: others, Get: peers.get}, a.log)
	return controlPlane{aggregator: a.name, monitor: monitor, watches: kube.FailingWatches}
}

// isDown reports whether no aggregator is known to reach the API server.
func (c controlPlane) isDown() bool {
	outage := c.monitor.Outage()
	return outage != nil && !outage.CutOff
}

// withRelay returns the handler of --listen, which relays requests while an outage keeps this aggregator unready.
func (a *Aggregator) withRelay(own http.Handler, port net.Listener, plane controlPlane, ready *obs.Probes) http.Handler {
	listening, err := netip.ParseAddrPort(port.Addr().String())
	hasService := err == nil && !listening.Addr().IsLoopback()
	if plane.monitor == nil || !hasService {
		return own
	}
	needed := func() bool {
		hasOutage := !plane.monitor.Reaches() || plane.monitor.HadOutageWithin(watchRecovery)
		return hasOutage && ready.Err() != nil
	}
	return relay.New(relay.Config{Needed: needed, Aggregators: a.members.cfg.Aggregators, Port: listening.Port()}, own, a.log)
}

// failingWatches returns the resources whose watches fail although the API server is reachable.
func (c controlPlane) failingWatches() map[string]time.Time {
	if c.monitor == nil || c.monitor.HadOutageWithin(watchRecovery) {
		return nil
	}
	failing := c.watches()
	delete(failing, "prometheusrules") // The loader of rules reports that watch.
	return failing
}

// facts returns the input of the list of problems.
func (c controlPlane) facts() problems.APIServer {
	var f problems.APIServer
	if outage := c.monitor.Outage(); outage != nil {
		f.UnreachableSince = outage.Since.Unix()
		f.CutOff = outage.CutOff
	}
	for resource, since := range c.failingWatches() {
		f.Watches = append(f.Watches, problems.FailingWatch{Resource: resource, Since: since.Unix()})
	}
	slices.SortFunc(f.Watches, func(a, b problems.FailingWatch) int { return cmp.Compare(a.Resource, b.Resource) })
	return f
}

// loadErrors returns the errors of a loader, without the failure of its watch if an outage explains that.
func (c controlPlane) loadErrors(rules *rule.Loader) []rule.Error {
	all := rules.Errors()
	if c.monitor.HadOutageWithin(watchRecovery) {
		return slices.DeleteFunc(all, rule.Error.IsWatchFailure)
	}
	return all
}

// supply is a [journal.Supplier].
func (c controlPlane) supply(add func(labels.Labels, float64)) {
	add(labels.FromStrings(model.MetricNameLabel, journal.APIServerDown), oneIf(c.isDown()))
	if outage := c.monitor.Outage(); outage != nil && outage.CutOff {
		add(labels.FromStrings(model.MetricNameLabel, journal.CutOff, journal.AggregatorLabel, c.aggregator), 1)
	}
	for resource := range c.failingWatches() {
		add(labels.FromStrings(model.MetricNameLabel, journal.WatchFailing, journal.ResourceLabel, resource), 1)
	}
}
