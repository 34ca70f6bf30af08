package tune

import (
	"context"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// checkEvery is the interval at which the work of the process is measured.
	checkEvery = 10 * time.Second
	// A process is busy if it allocates busyBytes in one interval. Unlike CPU time, that does not depend on the machine.
	busyBytes = 32 << 20
	// A process keeps all processors for this long after a request, and after a busy interval. The latter exceeds the
	// usual intervals of rules, which do not announce their work.
	afterRequest = time.Minute
	afterWork    = 6 * time.Minute
)

// Processors lowers GOMAXPROCS to 1 while the process is idle. With more, the runtime wakes a second thread for each
// event. The zero value is ready, and safe for concurrent use.
type Processors struct {
	mu        sync.Mutex
	lowered   bool
	busyUntil time.Time
}

// Busy restores all processors at once, for work on which a client waits.
func (p *Processors) Busy() { p.restoreFor(afterRequest) }

func (p *Processors) restoreFor(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Until(p.busyUntil) < d {
		p.busyUntil = time.Now().Add(d)
	}
	if p.lowered {
		p.lowered = false
		runtime.SetDefaultGOMAXPROCS()
	}
}

// Run follows the work of the process until ctx ends.
func (p *Processors) Run(ctx context.Context) {
	if os.Getenv("GOMAXPROCS") != "" {
		return
	}
	p.Busy()
	defer p.Busy() // The shutdown has work for all.
	const metric = "/gc/heap/allocs:bytes"
	before := readMetric(metric)
	for sleep.UntilTick(ctx, checkEvery) {
		allocated := readMetric(metric)
		if allocated-before >= busyBytes {
			p.restoreFor(afterWork)
		}
		before = allocated
		p.lowerIfIdle()
	}
}

func (p *Processors) lowerIfIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.lowered && time.Until(p.busyUntil) <= 0 {
		p.lowered = true
		runtime.GOMAXPROCS(1)
	}
}
