// Package unusable finds the monitors that Rollcall refuses, and the rules that it does not evaluate. It supplies the
// series of the built-in alerts RollcallMonitorRefused and RollcallRulesNotEvaluated, and the reasons in their texts.
package unusable

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// checkEvery is how often the objects are checked. It also limits how fast tenants can fill the journal.
const checkEvery = 30 * time.Second

// Sources holds the inputs of a [Finder].
type Sources struct {
	// Monitors is like [discovery.Discovery.Refusals]. It is nil if scraping is off.
	Monitors func() (_ []discovery.Refusal, ok bool)
	// Rules returns all groups. ok is false while the PrometheusRule objects are incomplete or outdated.
	Rules func() (_ []alert.GroupStatus, ok bool)
	// Outage reports whether the API server is unreachable, or the watches are still recovering from that.
	Outage func() bool
	// WatchFails reports whether RollcallWatchFailing has a cause.
	WatchFails func() bool
}

// A Finder holds the result of the last check. It is safe for concurrent use. The zero value has checked nothing.
type Finder struct {
	monitors, rules atomic.Pointer[report]
}

// Run checks the objects until ctx ends.
func (f *Finder) Run(ctx context.Context, from Sources) {
	for {
		f.check(from)
		if !sleep.UntilTick(ctx, checkEvery) {
			return
		}
	}
}

func (f *Finder) check(from Sources) {
	isReachable := !from.Outage()
	if from.Monitors != nil {
		refusals, ok := from.Monitors()
		f.monitors.Store(f.monitors.Load().next(ofMonitors(refusals), ok && isReachable))
	}
	groups, ok := from.Rules()
	f.rules.Store(f.rules.Load().next(ofRules(groups, from.WatchFails()), ok && isReachable))
}

func ofMonitors(refusals []discovery.Refusal) (all []finding) {
	for _, r := range refusals {
		one := finding{object: state.Ref{Kind: state.Kind(r.Kind), Namespace: r.Namespace, Name: r.Name}, undecided: r.Undecided}
		if !r.Undecided {
			one.count = 1
			one.reason = "Reason: " + r.Reason
		}
		all = append(all, one)
	}
	return all
}

// Supply is a [journal.Supplier].
func (f *Finder) Supply(add func(labels.Labels, float64)) {
	f.monitors.Load().supply(journal.MonitorRefused, add)
	f.rules.Load().supply(journal.RulesNotEvaluated, add)
}

// Cause implements [alert.Causes].
func (f *Finder) Cause(l labels.Labels) alert.Cause {
	object := state.Ref{Kind: state.Kind(l.Get(journal.KindLabel)), Namespace: l.Get(journal.NamespaceLabel), Name: l.Get(journal.NameLabel)}
	if object.Kind == state.KindPrometheusRule || object.Kind == kindFile {
		return f.rules.Load().cause(object)
	}
	return f.monitors.Load().cause(object)
}
