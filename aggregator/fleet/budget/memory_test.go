package budget

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// runQuery runs a query with its own account.
func runQuery(t *testing.T, m *Memory, run func(context.Context, *Account) error) error {
	a, err := m.Open(t.Context(), 10, time.Minute)
	if err != nil {
		return err
	}
	defer a.Close()
	return a.Do(t.Context(), time.Minute, func(ctx context.Context) error { return run(ctx, a) })
}

func TestQueryTooLarge(t *testing.T) {
	m := NewMemory(800, 100)
	runs := 0
	err := runQuery(t, m, func(ctx context.Context, a *Account) error {
		runs++
		for range 3 {
			if err := a.Reserve(90); err != nil {
				t.Errorf("released bytes are not available again: %v", err)
			}
			a.Release(90)
		}
		_ = a.Reserve(91)
		return ctx.Err()
	})
	if _, ok := errors.AsType[*TooLargeError](err); !ok || runs != 1 || m.Reserved() != 0 {
		t.Errorf("%v after %d runs, with %d bytes still reserved", err, runs, m.Reserved())
	}
}

// Each query fits alone, but they grow at the same time.
func TestQueriesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory(800, 700)
		var queries sync.WaitGroup
		for range 10 {
			queries.Go(func() {
				err := runQuery(t, m, func(_ context.Context, a *Account) error {
					for range 6 {
						if err := a.Reserve(100); err != nil {
							return err
						}
						if n := m.Reserved(); n > 700 {
							t.Errorf("%d of 700 bytes are reserved", n)
						}
						time.Sleep(100 * time.Millisecond)
					}
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		if queries.Wait(); m.Reserved() != 0 {
			t.Errorf("%d bytes are still reserved", m.Reserved())
		}
	})
}

func TestWaitForMemoryEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory(800, 700)
		other, err := m.Open(t.Context(), 600, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		began := time.Now()
		err = runQuery(t, m, func(_ context.Context, a *Account) error { return a.Reserve(200) })
		if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.TooManyRequests || time.Since(began) != time.Minute {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestSmallQueryPassesWaitingOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory(800, 700)
		other, err := m.Open(t.Context(), 400, 0)
		if err != nil {
			t.Fatal(err)
		}
		large := make(chan error)
		go func() { large <- runQuery(t, m, func(_ context.Context, a *Account) error { return a.Reserve(400) }) }()
		synctest.Wait()
		small, err := m.Open(t.Context(), 50, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer small.Close()
		other.Close()
		if err := <-large; err != nil {
			t.Errorf("the large query, beside the small one: %v", err)
		}
	})
}
