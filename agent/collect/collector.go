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
	cfg     Config
	readers []*reader
	store   Store
}

// New returns a collector that reads all the given sources.
func New(cfg Config, sources []Source, store Store, log *slog.Logger, reg prometheus.Registerer) *Collector {
	c := &Collector{cfg: cfg.withDefaults(), store: store}
	m := newMetrics(reg)
	for _, source := range sources {
		c.readers = append(c.readers, newReader(c.cfg, source, m, log))
	}
	return c
}

// Run reads each source once per interval, until ctx is done. It does not wait for a reading that
// hangs in a system call.
func (c *Collector) Run(ctx context.Context) {
	bySchedule := map[schedule][]*reader{}
	for _, r := range c.readers {
		s := schedule{r.spec.Interval, r.spec.Phase}
		bySchedule[s] = append(bySchedule[s], r)
	}
	var done sync.WaitGroup
	for _, readers := range bySchedule {
		done.Go(func() { loop{readers, c.store}.run(ctx) })
	}
	done.Wait()
}

// Collect reads each source that has no reading yet in its interval around t, as if the time were t.
// A test fleet uses it to generate history before Run.
func (c *Collector) Collect(ctx context.Context, t time.Time) {
	for _, r := range c.readers {
		appendTo(c.store, r.collect(ctx, t))
	}
}
