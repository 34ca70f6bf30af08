package app

import (
	"context"
	"errors"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/export"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink"
)

// wireSinks constructs the destinations for samples that are turned on.
func (w *wiring) wireSinks(context.Context) error {
	if w.cfg.Export.Enabled {
		if err := w.wireExport(); err != nil {
			return err
		}
	}
	w.sql = sqlsink.New(w.cfg.SQL, sqlsink.Source{
		Fleet: w.all, Slots: w.members.search.thenSlots(w.snapshot), Resolution: w.cfg.Resolution, Timeout: w.cfg.Timeout,
		Register: func() *register.View { return w.inventory.View().Register },
	}, w.log, w.registry)
	if w.sql != nil {
		w.run(w.sql.Run)
		w.pages = append(w.pages, w.sql.Page())
	}
	return nil
}

func (w *wiring) wireExport() error {
	cfg := &w.cfg
	if w.kube.Export == nil {
		return errors.New("--export needs an API server and --own-namespace, because aggregators share its position in a ConfigMap")
	}
	env := export.Env{
		Name: cfg.Name, Version: w.version, Resolution: cfg.Resolution,
		Evaluator: w.evaluator, Fleet: w.all, Namespaces: cfg.Namespaces, Count: w.recorder.Count, Store: w.kube.Export, Ready: w.canQuery,
		Senders: w.senders, Poll: func(ctx context.Context) { w.snapshot.Current(ctx) },
	}
	if w.alerting.manager != nil {
		env.AlertsUntil = w.alerting.manager.RecordedUntil
	}
	w.exporter = export.New(cfg.Export, env, w.log, w.registry)
	w.run(w.exporter.Run)
	w.pages = append(w.pages, w.exporter.Page())
	if cfg.PromQL.Journal != nil {
		cfg.PromQL.Journal.Add(w.exporter.Supply)
	}
	return nil
}
