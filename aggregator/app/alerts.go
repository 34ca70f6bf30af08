package app

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/notify"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/unusable"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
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
	unusable   *unusable.Finder
	notifier   *notify.Notifier
	silences   *silence.Index
	past       history.Reader
	restored   func() bool
	loadErrors func() []rule.Error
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

// wireAlerts constructs the components for alerts, if they are on.
func (w *wiring) wireAlerts() error {
	cfg, rules, silences := &w.cfg, w.rules, w.silences
	if rules == nil {
		w.recorder.SetStatus(state.KindAlert, changelog.Status{Unwatched: "alerts are off"})
		return nil
	}
	notifier, err := notify.New(cfg.Alerts, w.kube.Notifications, silences, w.log, w.registry)
	if err != nil {
		return err
	}
	finder := new(unusable.Finder)
	companions := []alert.Companion{w.leaks, w.searches}
	causes := []alert.Causes{finder, w.running}
	cfg.PromQL.Journal.Add(w.running.Supply)
	if w.requests != nil {
		companions = append(companions, w.requests.Failures)
		causes = append(causes, w.requests)
		cfg.PromQL.Journal.Add(w.requests.Supply)
	}
	manager := alert.New(cfg.Alerts, alert.Env{
		Rules: rules, Evaluator: w.evaluator, Objects: w.running.Objects(), Store: w.kube.AlertStates, Notifiers: []alert.Notifier{notifier},
		Recorder: history.NewWriter(w.recorder, silences), Companions: companions, Causes: causes, APIServerDown: w.plane.isDown,
		Silences: silences,
		Ready:    w.canQuery, TookOver: w.changes.handover.TookOver, Delay: alertDelaySlots * cfg.Resolution,
	}, w.log, w.registry)
	notifier.SetNames(func() notify.Names { return currentNames(manager, w.recorder, cfg.Alerts.Labels) })
	notifier.SetPods(notify.Pods{Objects: w.recorder, Active: func() []alert.Alert { return manager.Alerts(nil) }})
	reload := func(ctx context.Context) { _ = rules.Run(ctx) } // It ends only with ctx.
	heartbeats := func(ctx context.Context) { notifier.RunHeartbeats(ctx, manager.Working) }
	findUnusable := func(ctx context.Context) { finder.Run(ctx, unusableSources(rules, manager, w.kube, w.plane)) }
	w.run(reload, manager.Run, notifier.Run, heartbeats, findUnusable)
	w.pages = append(w.pages, manager.Page(), notifier.Page())
	w.restored = manager.Restored
	w.alerting = alerting{
		manager:    manager,
		unusable:   finder,
		notifier:   notifier,
		silences:   silences,
		past:       history.Reader{Log: w.recorder},
		restored:   func() bool { return w.restored() },
		loadErrors: func() []rule.Error { return w.plane.loadErrors(rules) },
	}
	return nil
}

// currentNames returns the namespaces and the alerting rules that the selectors of receivers can match.
func currentNames(manager *alert.Manager, recorder *changelog.Recorder, external map[string]string) notify.Names {
	namespaces := map[string]bool{}
	var rules []notify.Rule
	recorder.EachCurrent(state.KindNamespace, func(ref state.Ref, _ *state.Object) { namespaces[ref.Name] = true })
	for _, g := range manager.Groups(nil) {
		for _, r := range g.Rules {
			if r.Alert != "" && r.Health != alert.Replaced {
				rules = append(rules, notify.DescribeRule(r.Rule, g.Source, g.Namespace, external))
			}
			for _, a := range r.Alerts { // A rule may give the label any value.
				namespaces[a.Namespace()] = true
			}
		}
	}
	delete(namespaces, "")
	isUnwatched := recorder.Unrecorded(state.KindNamespace) != nil
	return notify.Names{Namespaces: slices.Sorted(maps.Keys(namespaces)), LacksNamespaces: isUnwatched, Rules: rules}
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
