package collect

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// A Store stores batches. *series.Store implements it.
type Store interface {
	// Append may keep the batch. It must be safe for concurrent use, and must not wait for the disk.
	Append(labelled.Batch)
}

// A Collector reads sources on their schedules. Run and Collect must not be called concurrently.
type Collector struct {
	cfg   Config
	loops []*loop
}

// New returns a collector that reads all the given sources.
func New(cfg Config, sources []Source, store Store, log *slog.Logger, reg prometheus.Registerer) *Collector {
	c := &Collector{cfg: cfg.withDefaults()}
	m := newMetrics(reg)
	for _, source := range sources {
		c.loops = append(c.loops, newLoop(c.cfg, source, store, m, log))
	}
	return c
}

// Run reads each source once per interval, until ctx is done. It does not wait for a reading that
// hangs in a system call.
func (c *Collector) Run(ctx context.Context) {
	var done sync.WaitGroup
	for _, l := range c.loops {
		done.Go(func() { l.run(ctx) })
	}
	done.Wait()
}

// Collect reads each source that has no reading yet in its interval around t, as if the time were t.
// A test fleet uses it to generate history before Run.
func (c *Collector) Collect(ctx context.Context, t time.Time) {
	for _, l := range c.loops {
		l.collect(ctx, t)
	}
}
