package promql_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// allDown is a fleet of 5000 nodes, of which none responds. Each has also lost samples.
type allDown struct{ twoNodes }

func (allDown) Select(_ context.Context, q query.Request) (*query.Result, error) {
	return query.Collect(&q, nil, allMissing(q.From)), nil
}

func (allDown) Series(_ context.Context, mergers []*eval.Merger, _ time.Duration) ([]eval.Outcome, error) {
	outcomes := make([]eval.Outcome, len(mergers))
	for i := range outcomes {
		outcomes[i].Coverage = allMissing(1_700_000_000)
	}
	return outcomes, nil
}

// allMissing returns the coverage of [allDown], whose nodes have lost the slot at the given time.
func allMissing(slot int64) coverage.Coverage {
	c := coverage.Coverage{Expected: 5000}
	for i := range c.Expected {
		node := fmt.Sprint("node-", i)
		c.Missing = append(c.Missing, coverage.Missing{Node: node, Outcome: coverage.Timeout})
		c.Lost = append(c.Lost, coverage.Absence{Node: node, From: slot, To: slot + 15, Why: coverage.NoCopy})
	}
	return c
}

// sums returns a query with n different aggregations that nodes compute.
func sums(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("sum(%s offset %dm)", nodeMemory, i+1))
	}
	return strings.Join(all, " or ")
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
		"one aggregation":          {sums(1), 16 << 20, false},
		"many aggregations":        {sums(24), 16 << 20, true},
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

// downOnce is a fleet that is [allDown] for the first select. The response to each later one takes 6 MiB.
type downOnce struct {
	twoNodes
	selects int
}

func (f *downOnce) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	f.selects++
	if f.selects == 1 {
		return allDown{}.Select(ctx, q)
	}
	account := budget.AccountOf(ctx)
	defer account.Release(6 << 20)
	if err := account.Reserve(6 << 20); err != nil {
		return nil, err
	}
	return query.Collect(&q, nil, coverage.Coverage{}), nil
}

// The coverage of the first metric takes megabytes, which the second cannot use.
func TestCoverageCountsWithLaterMetricsOfLatest(t *testing.T) {
	for limit, tooLarge := range map[int64]bool{8 << 20: true, 16 << 20: false} {
		cfg := promql.Config{Resolution: 15 * time.Second, Timeout: time.Minute, Memory: budget.NewMemory(64<<20, limit)}
		e := promql.New(cfg, &downOnce{}, slog.New(slog.DiscardHandler))
		err := e.Do(t.Context(), promql.Options{}, func(ctx context.Context, s *promql.Session) error {
			selectors, err := s.ParseSelectors(ctx, []string{nodeMemory, "node_cpu_usage_seconds_total"})
			if err != nil {
				return err
			}
			return s.Latest(ctx, selectors, func(string, labels.Labels, aggregate.Point) {})
		})
		switch {
		case tooLarge && !errors.As(err, new(*budget.TooLargeError)):
			t.Errorf("limit %d: error %v, want one about the budget", limit, err)
		case !tooLarge && err != nil:
			t.Errorf("limit %d: %v", limit, err)
		}
	}
}

func TestLatestForgetsTheCoverageOfAFailedAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := promql.Config{Resolution: 15 * time.Second, Timeout: time.Minute, Memory: budget.NewMemory(16<<20, 16<<20)}
		e := promql.New(cfg, &downOnce{}, slog.New(slog.DiscardHandler))
		// For a second, another query leaves too little memory for the coverage of the first attempt.
		other, err := e.OpenAccount(t.Context(), 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := other.Reserve(12 << 20); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, other.Close)
		err = e.Do(t.Context(), promql.Options{}, func(ctx context.Context, s *promql.Session) error {
			selectors, err := s.ParseSelectors(ctx, []string{nodeMemory})
			if err != nil {
				return err
			}
			if err := s.Latest(ctx, selectors, func(string, labels.Labels, aggregate.Point) {}); err != nil {
				return err
			}
			if warning := s.Warning(); warning != "" {
				t.Errorf("warning %q, want none", warning)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}
