package node

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// readTimex reads the state of the clock's synchronization. Without modes, adjtimex changes nothing and
// needs no capability.
func readTimex(out *collect.Samples) error {
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	if err != nil {
		return os.NewSyscallError("adjtimex", err)
	}
	offsetsPerSecond := 1e6
	if t.Status&unix.STA_NANO != 0 {
		offsetsPerSecond = 1e9
	}
	out.Add("node_timex_sync_status", oneIf(state != unix.TIME_ERROR))
	out.Add("node_timex_offset_seconds", float64(t.Offset)/offsetsPerSecond)
	out.Add("node_timex_maxerror_seconds", float64(t.Maxerror)/1e6)
	out.Add("node_timex_estimated_error_seconds", float64(t.Esterror)/1e6)
	return nil
}
