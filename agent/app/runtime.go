package app

import (
	"log/slog"
	"os"
	"runtime"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/process/tune"
)

const (
	// gcPercent is GOGC. It is below Go's default to keep the heap small on every node.
	gcPercent = 50
	// minGarbage raises it for an agent that scrapes little, in bytes.
	minGarbage = 5 << 20
	// maxProcs is GOMAXPROCS. The runtime keeps memory for each processor, and with
	// more than one it wakes a second thread for each event.
	maxProcs = 1
)

// TuneRuntime reduces the memory use of the process, which runs on every node. It changes
// process-wide settings, so call it only in a process that runs a single agent. GOGC, GOMAXPROCS
// and GOMEMLIMIT in the environment take precedence.
//
// It turns heap profiling off, to save the memory of the runtime's table.
// GODEBUG=memprofilerate=524288 turns it on again.
func TuneRuntime(log *slog.Logger) {
	if !strings.Contains(os.Getenv("GODEBUG"), "memprofilerate=") {
		runtime.MemProfileRate = 0
	}
	tune.Memory(tune.Garbage{Percent: gcPercent, Bytes: minGarbage}, log)
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(maxProcs)
	}
}
