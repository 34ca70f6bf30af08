package app

import (
	"context"
	"net/http"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/report/capacity"
	"github.com/rollcall-metrics/rollcall/aggregator/report/event"
	"github.com/rollcall-metrics/rollcall/aggregator/report/growth"
	"github.com/rollcall-metrics/rollcall/aggregator/report/health"
	"github.com/rollcall-metrics/rollcall/aggregator/report/namespace"
	"github.com/rollcall-metrics/rollcall/aggregator/report/pod"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/aggregator/report/problem"
	"github.com/rollcall-metrics/rollcall/aggregator/report/problem/onset"
	"github.com/rollcall-metrics/rollcall/aggregator/report/top"
	"github.com/rollcall-metrics/rollcall/aggregator/report/volume"
	"github.com/rollcall-metrics/rollcall/aggregator/report/workload"
	"github.com/rollcall-metrics/rollcall/aggregator/report/workload/throttling"
	"github.com/rollcall-metrics/rollcall/aggregator/requests"
	"github.com/rollcall-metrics/rollcall/aggregator/running"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// wireChecks constructs the searches that run in the background, and the alerts.
func (w *wiring) wireChecks(context.Context) error {
	env := search.Env{Batch: w.evaluator.Batch, Resolution: w.cfg.Resolution}
	w.searches = problem.NewSearch(env)
	w.leaks = growth.NewLeakSearch(env)
	if w.scraping != nil {
		w.requests = requests.NewChecks(requests.Config{
			Inputs: w.requestInputs(w.all), Events: event.Source{Fleet: w.all}, Revisions: w.workloads(w.all),
			Search: env, Metrics: w.scraping.Catalog().NamesByNamespace, Ready: w.canQuery, Log: w.log,
			Alerts: func() []alert.Alert { return w.alerting.manager.Alerts(nil) },
		})
		w.run(w.requests.Failures.Run, w.requests.Rollouts.Run)
	}
	var server running.APIServer
	if w.plane.monitor != nil {
		server = w.plane.monitor
	}
	w.running = running.NewMonitor(w.recorder, server, w.log)
	w.run(w.running.Run)
	return w.wireAlerts()
}

// reports returns the handler of /api/v1 for the fleet of a port.
func (w *wiring) reports(source *fleet.Scoped) http.Handler {
	cfg := &w.cfg
	workloads := w.workloads(source)
	inputs := w.requestInputs(source)
	evaluator := w.evaluator.WithFleet(source)
	growing := &growth.Source{Policy: source.Policy(), Evaluator: evaluator, Search: w.leaks}
	problems := &problem.Source{
		Fleet: source, Search: w.searches, Leaks: growing, Alerts: w.alerts(source), Resolution: cfg.Resolution, Timeout: cfg.Timeout,
		Allocatable: w.kube.Allocatable, Shortages: w.forecast.Shortages, APIServer: w.plane.facts, Running: w.running.Findings,
		Onsets: &onset.Source{Policy: source.Policy(), Evaluator: evaluator, Logs: source},
	}
	workloadHealth := &health.Source{Facts: problems, Fleet: source}
	if w.scraping != nil {
		problems.Requests = w.requests
		workloadHealth.Traffic = requests.NewCurrent(w.requests, inputs)
	}
	return apiv1.New(apiv1.Config{
		Resolution: cfg.Resolution, Timeout: cfg.Timeout, Allocatable: w.kube.Allocatable,
		Retention: w.inventory.Retention, HistoryStart: w.inventory.HistoryStart,

		Capacity:  &capacity.Source{Fleet: source, Memory: w.fanout.Memory()},
		Event:     event.Source{Fleet: source},
		Growth:    growing,
		Health:    workloadHealth,
		Namespace: &namespace.Source{Fleet: source, Memory: w.fanout.Memory()},
		Pod:       &pod.Source{Reader: w.podLogs(source)},
		Problem:   problems,
		Top:       &top.Source{Reader: w.podLogs(source), Objects: source},
		Volume:    &volume.Source{Policy: source.Policy(), Evaluator: evaluator},
		Workload:  &requests.Source{Workloads: workloads, Revisions: workloads, Inputs: inputs},
	}, source)
}

func (w *wiring) workloads(source *fleet.Scoped) *workload.Source {
	return &workload.Source{Reader: w.podLogs(source), Throttling: throttling.Reader{Fleet: source}, Nodes: w.kube.Objects, Objects: source}
}

func (w *wiring) podLogs(source *fleet.Scoped) podlog.Reader {
	return podlog.Reader{Policy: source.Policy(), Fleet: source, Memory: w.fanout.Memory()}
}

func (w *wiring) requestInputs(source *fleet.Scoped) requests.Inputs {
	trusted := append([]string{monitor.SystemNamespace}, w.cfg.Alerts.Rules.TrustedNamespaces...)
	in := requests.Inputs{Objects: w.kube.Serving, Trusted: trusted, Shares: source.Policy().Shares}
	if w.scraping != nil {
		in.Store = requests.Evaluated{Evaluator: w.evaluator.WithFleet(source), Jobs: w.scraping.Jobs()}
	}
	return in
}

// alerts returns the rules and alerts for the fleet of a port.
func (w *wiring) alerts(source *fleet.Scoped) *alerts.Source {
	s := w.alerting.source(w.cfg.Alerts, source.Policy(), w.evaluator.WithFleet(source), &w.replays, w.inventory.Oldest)
	s.Recoveries = &problem.Recoveries{Fleet: source, Timeout: w.cfg.Timeout, APIServer: w.plane.facts, Running: w.running.Findings}
	return s
}
