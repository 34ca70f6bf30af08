package fanout

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// outcomeAt sends a query of some class to the nodes a and b, and returns the result of a.
func (r *round) outcomeAt(p Class, timeout time.Duration) Result {
	r.t.Helper()
	request := func(ctx context.Context, i int, reserve func(int) bool) error {
		_, err := r.nodes.Select(ctx, r.all[i], reserve)
		return err
	}
	if p == snapshot {
		return r.f.Do(r.t.Context(), r.all, timeout, request)[0]
	}
	begin := r.f.Begin
	if p != clients {
		begin = r.f.Reserve(p).Begin
	}
	q, err := begin(r.t.Context(), len(r.all), timeout)
	if err != nil {
		r.t.Fatal(err)
	}
	defer q.End()
	return q.Do(r.t.Context(), r.all, request)[0]
}

func TestFailureOpensOnlySomeBreakers(t *testing.T) {
	skipping := map[Class][]Class{
		clients:   {clients},
		Rules:     {clients, Rules},
		Dashboard: {clients, Dashboard},
		snapshot:  {clients, Rules, Dashboard, snapshot},
	}
	for failed := range classes {
		for next := range classes {
			synctest.Test(t, func(t *testing.T) {
				r := newRound(t, Config{}, "a", "b")
				r.nodes.set("a", hang())
				const timeout = 2 * DefaultNodeTimeout // All classes then have the same patience.
				r.outcomeAt(failed, timeout)
				r.nodes.set("a", nil)
				if got, want := r.outcomeAt(next, timeout).Asked, !slices.Contains(skipping[failed], next); got != want {
					t.Errorf("after a failure in class %d, a query of class %d has queried the node: %t, want %t", failed, next, got, want)
				}
			})
		}
	}
}

func TestClientsProbeDoesNotStopTheSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRound(t, Config{}, "a", "b")
		r.nodes.set("a", fail(coverage.Refused))
		r.outcomeAt(clients, usualTimeout)
		r.due()
		r.outcomeAt(clients, usualTimeout)
		synctest.Wait()
		if len(r.probed()) != 1 {
			t.Fatalf("probed %q, want a", r.probed())
		}
		r.nodes.set("a", nil)
		if got := r.outcomeAt(snapshot, usualTimeout); got.Outcome != coverage.OK {
			t.Errorf("the snapshot got %+v", got)
		}
	})
}

func TestClientsResponsesLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRound(t, Config{ProcessBudget: 1600}, "a", "b")
		for begin(t, r.f, 1).reserve(10) == nil { // These clients do not read their responses.
		}
		if got := r.outcomeAt(clients, usualTimeout); got.Outcome != coverage.OverBudget {
			t.Errorf("another client got %+v", got)
		}
		r.all = r.all[:1]
		if got := r.outcomeAt(Dashboard, usualTimeout); got.Outcome != coverage.OK {
			t.Errorf("a reserved query got %+v", got)
		}
		r.all = names(10)
		r.nodes.set(r.all[0], after(time.Second, 500))
		if got := r.outcomeAt(snapshot, usualTimeout); got.Outcome != coverage.OK {
			t.Errorf("the snapshot got %+v", got)
		}
	})
}

func TestLongTimeoutGivesSlowNodesMoreTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRound(t, Config{}, "a", "b")
		r.nodes.set("a", after(6*time.Second, 100))
		for _, p := range []Class{clients, snapshot} {
			if got := r.outcomeAt(p, usualTimeout); got.Outcome != coverage.Timeout || got.Elapsed != DefaultNodeTimeout {
				t.Errorf("class %d got %+v", p, got)
			}
		}
		if got := r.outcomeAt(clients, time.Minute); got.Outcome != coverage.OK {
			t.Errorf("a query with a long timeout got %+v", got)
		}

		// A node that is down delays only one such query.
		r.nodes.set("a", hang())
		if got := r.outcomeAt(clients, time.Minute); got.Outcome != coverage.Timeout || got.Elapsed != 7*time.Second {
			t.Errorf("the first query got %+v", got)
		}
		if got := r.outcomeAt(clients, time.Minute+time.Second); got.Asked {
			t.Errorf("the second query got %+v", got)
		}
	})
}
