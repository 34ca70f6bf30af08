package fanout

import (
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// runQuery runs a query with its own account.
func runQuery(t *testing.T, m *budget.Memory, run func(context.Context, *budget.Account) error) error {
	a, err := m.Open(t.Context(), 10, time.Minute)
	if err != nil {
		return err
	}
	defer a.Close()
	return a.Do(t.Context(), time.Minute, func(ctx context.Context) error { return run(ctx, a) })
}

func TestMemoryFollowsTheLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, tc := range []struct{ limit, total, perQuery int64 }{{512, 151, 151}, {1024, 302, 256}, {1 << 20, 672, 256}} {
		debug.SetMemoryLimit(tc.limit << 20 / 10 * 9)
		f, _ := newFanout(t, Config{}, new(nodes))
		if total, perQuery := f.Memory().Limits(); total>>20 != tc.total || perQuery>>20 != tc.perQuery {
			t.Errorf("limit of %d MiB: %d MiB in total and %d per query, want %d and %d", tc.limit, total>>20, perQuery>>20, tc.total, tc.perQuery)
		}
	}
}

func TestQuestionsShareTheAccount(t *testing.T) {
	f, _ := newFanout(t, Config{QueryBudget: 1000}, new(nodes))
	var answered []int
	err := runQuery(t, f.Memory(), func(ctx context.Context, _ *budget.Account) error {
		for _, keep := range []bool{false, true, true} {
			q, err := f.Begin(ctx, 1, time.Minute)
			if err != nil {
				return err
			}
			defer q.End()
			answered = append(answered, count(askBytes(t, q, 1, 300), coverage.OK))
			if !keep {
				q.End()
			}
		}
		return ctx.Err()
	})
	if _, ok := errors.AsType[*budget.TooLargeError](err); !ok || !slices.Equal(answered, []int{1, 1, 0}) {
		t.Errorf("nodes answered %v, error %v", answered, err)
	}
}

func TestResponsesAndAccountsShareMemory(t *testing.T) {
	f, _ := newFanout(t, Config{InFlight: 1, ProcessBudget: 4000, QueryBudget: 1 << 40}, new(nodes))
	m := f.Memory()
	total, _ := m.Limits()
	half, err := m.Open(t.Context(), total/2, 0)
	if err != nil {
		t.Fatal(err)
	}
	q, err := f.Begin(t.Context(), 100, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if n := count(askBytes(t, q, 100, 100), coverage.OK); n != 15 {
		t.Errorf("%d responses of 100 bytes fit into half of 3000, want 15", n)
	}
	half.Close()
	if _, err := m.Open(t.Context(), total/2+1, 0); err == nil {
		t.Error("an account has more than the half that the responses leave")
	}
	q.End()
	if _, err := m.Open(t.Context(), total, 0); err != nil {
		t.Errorf("after the question has ended: %v", err)
	}
}

func TestRefusalDoesNotOpenABreaker(t *testing.T) {
	f, _ := newFanout(t, Config{QueryBudget: 1000}, new(nodes))
	err := runQuery(t, f.Memory(), func(ctx context.Context, a *budget.Account) error {
		f.Do(ctx, names(1), time.Minute, func(context.Context, int, func(int) bool) error { return a.Reserve(2000) })
		return ctx.Err()
	})
	if n := f.history.broken(); err == nil || n != 0 {
		t.Errorf("%d open breakers, error %v", n, err)
	}
}
