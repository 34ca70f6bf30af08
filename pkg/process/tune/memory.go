// Package tune adapts the Go runtime to a process that is mostly idle. Its settings apply to the whole process.
// GOGC, GOMEMLIMIT and GOMAXPROCS in the environment take precedence.
package tune

import (
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// maxGCPercent limits the GOGC of a small heap.
const maxGCPercent = 150

// A Garbage describes how much garbage may accumulate between two cycles of the collector.
type Garbage struct {
	// Percent is GOGC for a large heap.
	Percent int
	// Bytes raises GOGC for a small heap, so that it allows this much. A cycle has a fixed cost, and would free little.
	Bytes uint64
}

// Memory sets GOGC, and sets GOMEMLIMIT to most of the container's memory limit. The limit makes the garbage
// collector work harder before the kernel kills the process.
func Memory(g Garbage, log *slog.Logger) {
	if os.Getenv("GOGC") == "" {
		g.follow(0)
	}
	limit, err := memlimit.Set()
	if err != nil {
		log.Debug("no memory limit found", "err", err)
	}
	log.Debug("memory tuned", "GOMEMLIMIT", limit)
}

// follow sets GOGC, now and after each cycle. last is its value so far.
func (g Garbage) follow(last int) {
	percent := g.percentFor(readMetric("/gc/heap/live:bytes"))
	if percent != last {
		debug.SetGCPercent(percent)
	}
	// The next cycle frees this object. It has a pointer, because tiny objects without one share their memory.
	runtime.AddCleanup(new(*byte), g.follow, percent)
}

// percentFor returns GOGC for a live heap of some bytes. It is rounded, because each change stops all goroutines.
func (g Garbage) percentFor(live uint64) int {
	const step = 10
	percent := min(100*g.Bytes/max(live, 1), maxGCPercent)
	return max(int(percent)/step*step, g.Percent)
}

// readMetric returns an integer of package runtime/metrics.
func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
