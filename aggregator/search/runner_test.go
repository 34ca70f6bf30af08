package search

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

const every = time.Minute

// A fleet counts the searches outside a round. Each takes two seconds.
type fleet struct {
	searches atomic.Int64
	err      error
}

func (f *fleet) results() []promql.BatchResult {
	return []promql.BatchResult{{Result: &promql.Result{}, Err: f.err}}
}

func (f *fleet) runner() *Runner[Gaps] {
	batch := func(context.Context, []promql.Query) []promql.BatchResult {
		f.searches.Add(1)
		time.Sleep(2 * time.Second)
		return f.results()
	}
	return NewRunner(Env{Batch: batch}, every, func(time.Time, *Gaps) Plan[Gaps] {
		return Plan[Gaps]{Queries: []Query{{Text: "up"}}, Conclude: func(results []Result) *Gaps { return &results[0].Gaps }}
	})
}

func TestCallersShareOnlyFullSearches(t *testing.T) {
	for name, tt := range map[string]struct {
		share    bool
		err      error
		searches int64
	}{
		"shared":     {true, nil, 1},
		"not shared": {false, nil, 2},
		"failed":     {true, errors.New("no time"), 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &fleet{err: tt.err}
			r := f.runner()
			get := func(timeout time.Duration) (*Gaps, error) {
				return r.Get(t.Context(), time.Now().Add(timeout), tt.share)
			}
			go func() { _, _ = get(time.Minute) }()
			synctest.Wait()
			if _, err := get(time.Second); !errors.Is(err, ErrLate) {
				t.Errorf("%s: an impatient caller gets %v", name, err)
			}
			gaps, err := get(time.Minute)
			if err != nil || gaps.HasFailed() != (tt.err != nil) || f.searches.Load() != tt.searches {
				t.Errorf("%s: got %v and %v after %d searches", name, gaps, err, f.searches.Load())
			}
		})
	}
}

func TestRoundsOfABackfillDoNotSearch(t *testing.T) {
	if _, accept := new(fleet).runner().Due(time.Now().Add(-time.Hour)); accept != nil {
		t.Error("a search is due")
	}
}

func TestSlowRoundCausesNoFurtherSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(fleet)
		r := f.runner()
		var reports atomic.Int64
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go r.Follow(ctx, func(*Gaps) { reports.Add(1) })
		time.Sleep(every / 2)
		_, accept := r.Due(time.Now())
		time.Sleep(timeout)
		accept(f.results())
		time.Sleep(every)
		if f.searches.Load() != 1 || reports.Load() != 2 {
			t.Errorf("got %d searches outside the round and %d reports, want 1 and 2", f.searches.Load(), reports.Load())
		}
		time.Sleep(every)
		if got := f.searches.Load(); got != 2 {
			t.Errorf("got %d searches after the rounds have stopped, want 2", got)
		}
	})
}
