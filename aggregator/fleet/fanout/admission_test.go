package fanout

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// begin is a question that was admitted.
func begin(t *testing.T, f *Fanout, nodes int) *Query {
	t.Helper()
	q, err := f.Begin(t.Context(), nodes, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func TestTooManyQuestions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFanout(t, Config{}, new(nodes))
		var inside []*Query
		for range maxFull {
			inside = append(inside, begin(t, f, 5000))
		}
		began := time.Now()
		_, err := f.Begin(t.Context(), 5000, 10*time.Second)
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("refused after %v", took)
		}
		var e *query.Error
		if !errors.As(err, &e) || e.Code != query.TooManyRequests || !strings.Contains(e.Message, "4 queries to many nodes are running and 0 more are waiting") {
			t.Errorf("got %v", err)
		}

		// Those that are never refused.
		begin(t, f, DefaultFewNodes).End()
		f.Do(t.Context(), names(1000), time.Minute, func(context.Context, int, func(int) bool) error { return nil })
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("they waited for %v", took-5*time.Second)
		}

		// The end of any lets another one in.
		time.AfterFunc(time.Second, inside[2].End)
		q := begin(t, f, 5000)
		if took := time.Since(began); took != 6*time.Second {
			t.Errorf("admitted after %v", took)
		}
		q.End()
		q.End() // once more is no harm
		inside[0].End()
		if s := f.Status(); s.Full != maxFull-2 || s.Waiting != 0 {
			t.Errorf("%d are being answered, %d wait", s.Full, s.Waiting)
		}
	})
}

// Waiting queries hold memory for each of their nodes, so the queue has a limit.
func TestFullQueueRefusesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFanout(t, Config{}, new(nodes))
		f.admission.maxQueued = 2 * 5000
		for range maxFull {
			defer begin(t, f, 5000).End()
		}
		for range 2 {
			go f.Begin(t.Context(), 5000, time.Minute) //nolint:errcheck // It waits, and is refused.
			synctest.Wait()
		}
		if waiting := f.Status().Waiting; waiting != 2 {
			t.Fatalf("%d queries wait, want 2", waiting)
		}

		wantRefusal := func(after time.Duration) {
			t.Helper()
			began := time.Now()
			_, err := f.Begin(t.Context(), 5000, time.Minute)
			if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.TooManyRequests || time.Since(began) != after {
				t.Errorf("after %v: %v, want a refusal after %v", time.Since(began), err, after)
			}
		}
		wantRefusal(0)
		begin(t, f, DefaultFewNodes).End()
		long, err := f.BeginLong(t.Context(), 5000, time.Minute)
		if err != nil {
			t.Fatalf("a long query: %v", err)
		}
		long.End()

		time.Sleep(time.Minute) // The queue empties, so the next query may wait.
		wantRefusal(time.Minute / 2)
	})
}

func TestAdmissionIsInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFanout(t, Config{}, new(nodes))
		var inside []*Query
		for range maxFull {
			inside = append(inside, begin(t, f, 5000))
		}
		const n = 10
		admitted := make(chan int, n)
		for i := range n {
			go func() {
				if q, err := f.Begin(t.Context(), 5000, time.Hour); err != nil {
					t.Error(err)
				} else {
					admitted <- i
					inside = append(inside, q) // one at a time
				}
			}()
			synctest.Wait()
		}
		if s := f.Status(); s.Waiting != n || s.Full != maxFull {
			t.Errorf("%d are being answered, %d wait", s.Full, s.Waiting)
		}
		for i := range n {
			inside[i].End()
			synctest.Wait()
			if got := <-admitted; got != i || len(admitted) > 0 {
				t.Errorf("question %d came in, %d was next; and %d more", got, i, len(admitted))
			}
		}
	})
}

// The weight is that of the nodes that are asked at a time.
func TestAdmissionWeighs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFanout(t, Config{InFlight: 100}, new(nodes))
		for range 5 {
			begin(t, f, 80)
		}
		if _, err := f.Begin(t.Context(), 65, time.Second); err == nil {
			t.Error("400 places were taken, and 65 more")
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		var e *query.Error
		if _, err := f.Begin(ctx, 65, time.Second); !errors.Is(err, context.Canceled) || errors.As(err, &e) {
			t.Errorf("whoever asked has gone: %v", err)
		}
	})
}

// Once its nodes have been asked, a question lets others in, however long it
// takes to be written.
func TestAskedQuestionsLetOthersIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFanout(t, Config{}, new(nodes))
		for range 3 * maxFull {
			q := begin(t, f, 500)
			q.Do(t.Context(), names(500), func(context.Context, int, func(int) bool) error { return nil })
		}
	})
}

// While answers that are still being read hold half of what the process may
// have, no more questions to many nodes are begun.
func TestHeldBytesRefuse(t *testing.T) {
	f, _ := newFanout(t, Config{ProcessBudget: 100}, new(nodes))
	held := f.newQuery(time.Minute)
	_ = held.reserve(51)
	_, err := f.Begin(t.Context(), DefaultFewNodes+1, time.Minute)
	var e *query.Error
	if !errors.As(err, &e) || e.Code != query.TooManyRequests || !strings.Contains(e.Message, "hold 51B of 100B") {
		t.Errorf("error %v", err)
	}
	if _, err := f.Begin(t.Context(), DefaultFewNodes, time.Minute); err != nil {
		t.Errorf("a question to few nodes: %v", err)
	}
	held.End()
	q, err := f.Begin(t.Context(), DefaultFewNodes+1, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	q.End()
}

func TestLongQueriesDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFanout(t, Config{}, new(nodes))
		for range maxLong {
			if _, err := f.BeginLong(t.Context(), 5000, time.Minute); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := f.BeginLong(t.Context(), 5000, time.Minute); err == nil {
			t.Errorf("more than %d long queries were admitted", maxLong)
		}
		for range maxFull {
			begin(t, f, 5000)
		}
	})
}
