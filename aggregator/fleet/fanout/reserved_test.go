package fanout

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// However many questions others ask, and however much their answers hold, there is
// room in what was reserved.
func TestReserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := newFanout(t, Config{ProcessBudget: 800}, new(nodes))
		r := f.Reserve(Rules)
		var others []*Query
		for range maxFull {
			others = append(others, begin(t, f, 5000))
		}
		for _, q := range others {
			if err := q.reserve(150); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		if _, err := f.Begin(t.Context(), 5000, time.Second); err == nil {
			t.Fatal("there is room beside what was reserved")
		}
		refused := time.Now()
		var inside []*Query
		for range reservedFull {
			q, err := r.Begin(t.Context(), 5000, time.Second)
			if err != nil {
				t.Fatal(err)
			}
			inside = append(inside, q)
		}
		if waited := time.Since(refused); waited != 0 {
			t.Errorf("waited for %v", waited)
		}
		if err := inside[0].reserve(300); err != nil {
			t.Errorf("no bytes are left: %v", err)
		}
		if err := inside[1].reserve(1); err == nil {
			t.Error("the responses of reserved queries have no limit")
		}
		// It is bounded itself.
		var e *query.Error
		if _, err := r.Begin(t.Context(), 5000, time.Second); !errors.As(err, &e) || e.Code != query.TooManyRequests {
			t.Errorf("one more: %v", err)
		}
		if _, err := r.Begin(t.Context(), DefaultFewNodes, time.Second); err != nil {
			t.Errorf("one to few nodes: %v", err)
		}
		inside[0].End()
		if _, err := r.Begin(t.Context(), 5000, time.Second); err != nil {
			t.Errorf("after the end of another: %v", err)
		}
		if s := f.Status(); s.Full != maxFull || time.Since(began) > 2*time.Second {
			t.Errorf("%d are being answered, after %v", s.Full, time.Since(began))
		}
	})
}
