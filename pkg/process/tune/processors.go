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
	// idleAfter is how long a process keeps all processors after it was busy. It exceeds the usual interval of rules.
	idleAfter = 90 * time.Second
)

// Processors lowers GOMAXPROCS to 1 while the process is idle. With more, the runtime wakes a second thread for each
// event. The zero value is ready, and safe for concurrent use.
type Processors struct {
	mu       sync.Mutex
	lowered  bool
	lastBusy time.Time
}

// Busy restores all processors at once, for work on which a client waits.
func (p *Processors) Busy() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastBusy = time.Now()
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
			p.Busy()
		}
		before = allocated
		p.lowerIfIdle()
	}
}

func (p *Processors) lowerIfIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.lowered && time.Since(p.lastBusy) >= idleAfter {
		p.lowered = true
		runtime.GOMAXPROCS(1)
	}
}
