package promql_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// allDown is a fleet of 5000 nodes, of which none responds to a select. Each has also lost samples.
type allDown struct{ twoNodes }

func (allDown) Select(_ context.Context, q query.Request) (*query.Result, error) {
	c := coverage.Coverage{Expected: 5000}
	for i := range c.Expected {
		node := fmt.Sprint("node-", i)
		c.Missing = append(c.Missing, coverage.Missing{Node: node, Outcome: coverage.Timeout})
		c.Lost = append(c.Lost, coverage.Absence{Node: node, From: q.From, To: q.From + 15, Why: coverage.NoCopy})
	}
	return query.Collect(&q, nil, c), nil
}

// A query without any series still holds megabytes if thousands of nodes are missing.
func TestCoverageCountsAgainstTheBudget(t *testing.T) {
	for name, tc := range map[string]struct {
		text     string
		limit    int64
		tooLarge bool
	}{
		"too little memory":        {nodeMemory, 1 << 20, true},
		"enough memory":            {nodeMemory, 8 << 20, false},
		"each node is listed once": {nodeMemory + strings.Repeat(" or "+nodeMemory, 9), 8 << 20, false},
	} {
		t.Run(name, func(t *testing.T) {
			memory := budget.NewMemory(64<<20, tc.limit)
			e := promql.New(promql.Config{Resolution: 15 * time.Second, Timeout: time.Minute, Memory: memory}, allDown{}, slog.New(slog.DiscardHandler))
			result, err := e.Instant(t.Context(), tc.text, time.Unix(1_700_000_010, 0), promql.Options{})
			switch {
			case tc.tooLarge:
				if !errors.As(err, new(*budget.TooLargeError)) {
					t.Errorf("error %v, want one about the budget", err)
				}
			case err != nil:
				t.Error(err)
			case len(result.Coverage.Missing) != 5000 || len(result.Coverage.Lost) != 5000:
				t.Errorf("%d missing nodes and %d losses, want 5000 of each", len(result.Coverage.Missing), len(result.Coverage.Lost))
			}
			if n := memory.Reserved(); n != 0 {
				t.Errorf("%d bytes are still reserved", n)
			}
		})
	}
}
