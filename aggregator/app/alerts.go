package app

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/notify"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/unusable"
	"github.com/rollcall-metrics/rollcall/aggregator/api/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/traffic"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/trends"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// alertDelaySlots is how long after its time an evaluation runs. A measurement is read up to one slot
// after it was taken, and a kubelet may take another one to publish it.
const alertDelaySlots = 2

// alertLookback returns the age of the oldest changes of pods that the built-in rules read. If those are in memory,
// the rules need no request to a node.
func alertLookback(resolution time.Duration) time.Duration {
	const (
		window = 80 * time.Second // see builtin.yaml
		margin = 10 * time.Second // for the evaluation itself
	)
	return alertDelaySlots*resolution + window + margin
}

// alerting holds the components that evaluate and deliver alerts. It is zero if alerts are off.
type alerting struct {
	manager    *alert.Manager
	leaks      *trends.LeakSearch
	unusable   *unusable.Finder
	notifier   *notify.Notifier
	silences   *silence.Index
	past       history.Reader
	restored   func() bool
	loadErrors func() []rule.Error
	pages      []obs.Page
	work       []func(context.Context)
}

// source returns the rules and alerts of a port. evaluator must enforce the policy.
func (c alerting) source(cfg alert.Config, policy query.Policy, evaluator alert.History, replays *alerts.ReplayLimit, oldest func() int64) *alerts.Source {
	s := &alerts.Source{Policy: policy, Config: cfg, Manager: c.manager, Index: c.silences, History: evaluator, Replays: replays, Oldest: oldest}
	if c.manager != nil {
		s.LoadErrors = c.loadErrors
		s.AlertmanagerURLs = c.notifier.Alertmanagers()
		s.Delivery = c.notifier
		s.Restored = c.restored
		s.Incomplete = c.manager.Incomplete
		s.Past = c.past
	}
	return s
}

// wireAlerts constructs the components for alerts. requests is nil if scraping is off.
func (a *Aggregator) wireAlerts(cfg Config, rules *rule.Loader, silences *silence.Index, evaluator *promql.Evaluator, kube Connection, plane controlPlane, handover *changelog.Handover, requests *traffic.Checks, searches alert.Companion, ready func() error) (alerting, error) {
	if rules == nil {
		a.fleet.Recorder.SetStatus(state.KindAlert, changelog.Status{Unwatched: "alerts are off"})
		return alerting{}, nil
	}
	notifier, err := notify.New(cfg.Alerts, kube.Notifications, silences, a.log, a.registry)
	if err != nil {
		return alerting{}, err
	}
	leaks := new(trends.LeakSearch)
	finder := new(unusable.Finder)
	companions := []alert.Companion{leaks, searches}
	causes := []alert.Causes{finder}
	if requests != nil {
		companions = append(companions, requests.Failures)
		causes = append(causes, requests)
		cfg.PromQL.Journal.Add(requests.Supply)
	}
	manager := alert.New(cfg.Alerts, alert.Env{
		Rules: rules, Evaluator: evaluator, Objects: a.fleet.Recorder, Store: kube.AlertStates, Notifiers: []alert.Notifier{notifier},
		Recorder: history.NewWriter(a.fleet.Recorder, silences), Companions: companions, Causes: causes, APIServerDown: plane.isDown,
		Silenced: func(alert, annotations labels.Labels) bool { return silences.Find(alert, annotations) != nil },
		Ready:    ready, TookOver: handover.TookOver, Delay: alertDelaySlots * cfg.Resolution,
	}, a.log, a.registry)
	reload := func(ctx context.Context) { _ = rules.Run(ctx) } // It ends only with ctx.
	heartbeats := func(ctx context.Context) { notifier.RunHeartbeats(ctx, manager.Working) }
	findUnusable := func(ctx context.Context) { finder.Run(ctx, unusableSources(rules, manager, kube, plane)) }
	a.restored = manager.Restored
	return alerting{
		manager:    manager,
		leaks:      leaks,
		unusable:   finder,
		notifier:   notifier,
		silences:   silences,
		past:       history.Reader{Log: a.fleet.Recorder},
		restored:   func() bool { return a.restored() },
		loadErrors: func() []rule.Error { return plane.loadErrors(rules) },
		pages:      []obs.Page{manager.Page(), notifier.Page()},
		work:       []func(context.Context){reload, manager.Run, notifier.Run, heartbeats, findUnusable},
	}, nil
}

func unusableSources(rules *rule.Loader, manager *alert.Manager, kube Connection, plane controlPlane) unusable.Sources {
	from := unusable.Sources{
		Rules: func() ([]alert.GroupStatus, bool) {
			return manager.Groups(nil), manager.Restored() && rules.HasCurrentObjects()
		},
		Outage:     func() bool { return plane.monitor.HadOutageWithin(watchRecovery) },
		WatchFails: func() bool { return len(plane.failingWatches()) > 0 },
	}
	if kube.Discovery != nil {
		from.Monitors = kube.Discovery.Refusals
	}
	return from
}
