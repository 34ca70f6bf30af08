package simulated

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// retentionProblems returns the first aggregator's warnings about the retention.
func (c *churn) retentionProblems() []problems.Problem {
	c.t.Helper()
	var list problems.List
	if err := json.Unmarshal(c.all[0].respond("/api/v1/problem").Body.Bytes(), &list); err != nil {
		c.t.Fatal(err)
	}
	return slices.DeleteFunc(list.Problems, func(p problems.Problem) bool { return p.Type != problems.Retention })
}

func TestSmallBudgetIsReportedBeforeItIsFull(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("evaluates the built-in alerts for 85 minutes")
	}
	withChurn(t, 2, 1, func(c *churn) {
		if got := c.retentionProblems(); len(got) > 0 {
			c.t.Errorf("a new installation has the problems %+v", got)
		}
		c.wait(85 * time.Minute)
		got := c.retentionProblems()
		if len(got) != 1 || !strings.Contains(got[0].Detail, "--max-copies-disk") || !slices.Equal(got[0].Alerts, []string{"RollcallRetentionAtRisk"}) {
			c.t.Errorf("got %+v, want one problem about copies, with its alert", got)
		}
		if held := c.report("node-1").Copies[0]; held.EvictedBefore != 0 {
			c.t.Errorf("blocks were evicted at %d bytes", held.Bytes)
		}
	}, func(c *churn) {
		c.apis = c.apis[:1] // one aggregator
		c.budget = 160 << 10
		c.flags = append(c.flags, "--alerts")
	})
}
