package simulated

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// The clock of node-1 is ten minutes ahead from second 400 to 550.
func TestWrongClockIsReported(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		const total = `sum(max_over_time(node_memory_working_set_bytes[1m]))`
		strict := func(second int64) []string {
			return []string{"query", total, "start", c.at(second), "end", c.at(second), "step", "15"}
		}
		n := c.nodes["node-1"]
		n.shift(600)
		n.restart(true)
		c.advance(550)
		c.wantResponse(http.StatusServiceUnavailable, "its clock is 10m0s ahead", strictRangePath, strict(530)...)

		n.shift(-600)
		n.restart(true)
		c.advance(1500)
		c.restartAggregators()
		c.wait(5 * time.Second)
		for _, second := range []int64{530, 1100} {
			c.wantResponse(http.StatusServiceUnavailable, "most recently 10m0s ahead", strictRangePath, strict(second)...)
			c.wantResponse(http.StatusServiceUnavailable, "misplaced", strictInstantPath, "query", total, "time", c.at(second))
		}
		for _, second := range []int64{300, 800, 1450} {
			c.wantResponse(http.StatusOK, fmt.Sprint(3*4096*mebi), strictRangePath, strict(second)...)
		}
	})
}
