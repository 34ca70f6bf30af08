package node

import (
	"fmt"

	"github.com/prometheus/procfs"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// readPressure reads /proc/pressure, which needs a kernel with pressure stall information turned on.
func readPressure(fs procfs.FS, out *collect.Samples) error {
	seconds := func(line *procfs.PSILine) *float64 { return new(float64(line.Total) / 1e6) }
	values := map[string]*float64{}
	for _, resource := range []string{"cpu", "io", "memory"} {
		stats, err := fs.PSIStatsForResource(resource)
		if err != nil {
			return err
		}
		if stats.Some == nil {
			return fmt.Errorf("pressure/%s lacks the line \"some\"", resource)
		}
		values["node_pressure_"+resource+"_waiting_seconds_total"] = seconds(stats.Some)
		if stats.Full != nil && resource != "cpu" { // undefined for a whole node's CPU
			values["node_pressure_"+resource+"_stalled_seconds_total"] = seconds(stats.Full)
		}
	}
	addPresent(out, values)
	return nil
}
