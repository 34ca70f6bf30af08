package sqlsink

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Source provides the samples that a [Sink] writes.
type Source struct {
	Fleet query.Source
	// Slots yields once for every slot, until the context ends.
	Slots func(context.Context) iter.Seq[*snapshot.View]
	// Register, if not nil, returns the current register, in which the sink finds departed nodes.
	Register func() *register.View
	// Resolution is the sampling interval. Timeout applies to each query of the fleet.
	Resolution, Timeout time.Duration
}

// A Sink writes samples to a database.
type Sink struct {
	writers []*writer
	invalid error // why the sink is off
}

// New returns a sink that is not running yet, or nil if cfg has no host. If cfg is invalid, New
// logs the error, and the sink writes nothing and reports the error on its debug page.
func New(cfg Config, from Source, log *slog.Logger, reg prometheus.Registerer) *Sink {
	if cfg.Server.Host == "" {
		if cfg.Server.User != "" {
			log.Warn("SQL sink is off: --sql-user (DB_USER) is set, but --sql-host (DB_HOST) is not")
		}
		return nil
	}
	server, err := cfg.resolve()
	s := &Sink{invalid: err}
	if err != nil {
		log.Error("SQL sink is off: invalid settings", "err", err)
		return s
	}
	tables := []*table{nodeMetrics}
	if cfg.Pods {
		tables = append(tables, podMetrics)
	}
	m := newMetrics(reg)
	for _, t := range tables {
		s.writers = append(s.writers, &writer{
			table: t, server: server, fleet: from.Fleet, slots: from.Slots, register: from.Register, timeout: from.Timeout,
			pace:   pace{slot: int64(from.Resolution / time.Second), interval: int64(cfg.Interval / time.Second)},
			expiry: expiry{retention: cfg.Retention, keepOld: cfg.fs != nil && !cfg.fs.Changed("sql-retention")},
			log:    obs.NewTransitionLog(log.With("database", server.name()), "table "+t.name), metrics: m,
		})
	}
	return s
}

// Run writes to all tables until ctx ends.
func (s *Sink) Run(ctx context.Context) {
	var writing sync.WaitGroup
	for _, w := range s.writers {
		writing.Go(func() { w.run(ctx) })
	}
	writing.Wait()
}

// Failing reports whether the settings are invalid, or the last write to a table has failed.
func (s *Sink) Failing() bool {
	return s.invalid != nil || slices.ContainsFunc(s.writers, func(w *writer) bool { return w.log.Err() != nil })
}

// Page returns the debug page /debug/sinks.
func (s *Sink) Page() obs.Page {
	return obs.Page{Name: "sinks", Title: "Where samples are written to", Data: s.data}
}
