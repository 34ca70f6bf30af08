package app

import (
	"errors"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/export"
)

// wireExport constructs the exporter.
func (a *Aggregator) wireExport(cfg *Config, version string, all *fleet.Scoped, kube Connection, alerts alerting, ready func() error) error {
	if kube.Export == nil {
		return errors.New("--export needs an API server and --own-namespace, because aggregators share its position in a ConfigMap")
	}
	env := export.Env{
		Name: cfg.Name, Version: version, Resolution: cfg.Resolution,
		Evaluator: a.evaluator, Fleet: all, Nodes: cfg.PromQL.Nodes, Store: kube.Export, Ready: ready,
	}
	if alerts.manager != nil {
		env.AlertsUntil = alerts.manager.RecordedUntil
	}
	a.exporter = export.New(cfg.Export, env, a.log, a.registry)
	a.work = append(a.work, a.exporter.Run)
	if cfg.PromQL.Journal != nil {
		cfg.PromQL.Journal.Add(a.exporter.Supply)
	}
	return nil
}
