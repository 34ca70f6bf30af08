package summary

import (
	"iter"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A steadyHistory is a node that has a sample in every slot. It returns exactly the slots that a query
// selects, and counts the queries.
type steadyHistory struct {
	t        *testing.T
	interval time.Duration
	queries  int
}

func (h *steadyHistory) chunks(q model.Query) iter.Seq2[[]byte, error] {
	h.queries++
	every := int64(h.interval / time.Second)
	return func(yield func([]byte, error) bool) {
		for slot := (q.From + every - 1) / every * every; slot <= q.To; slot += every {
			b := chunk.NewBuilder(chunk.Header{Block: model.BlockOf(slot), Resolution: h.interval})
			var s model.Sample
			s.Set(model.Measured, uint64(slot+every/2))
			s.Set(model.WorkingSet, uint64(slot))
			if slot/every%4 == 0 {
				s.Set(model.NetworkRx, uint64(slot))
			}
			if err := b.Append(slot, []model.Sample{s}); err != nil {
				h.t.Fatal(err)
			}
			if !yield(b.AppendChunk(nil), nil) {
				return
			}
		}
	}
}

func TestReaderUsesStoredInterval(t *testing.T) {
	intervals := []time.Duration{5 * time.Second, 15 * time.Second, 45 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute}
	for _, name := range []string{memory + `{id="/"}`, "node_network_receive_bytes_total"} {
		matchers := parseSelector(t, name)
		for _, stored := range intervals {
			for end := int64(90_000); end < 91_000; end += 77 {
				// read returns the value that a plain selector finds, and the number of queries.
				read := func(current time.Duration) (float64, int) {
					h := &steadyHistory{t: t, interval: stored}
					r := &Reader{History: &query.Stored{Chunks: h.chunks}, Resolution: current, Lookback: Lookback(current)}
					all := readSeries(t, r, end-int64(r.Lookback/time.Second)+1, end, matchers)
					if len(all) != 1 {
						t.Fatalf("%s at %d, stored at %v and read at %v: %d series", name, end, stored, current, len(all))
					}
					points := all[0].Points
					return points[len(points)-1].V, h.queries
				}
				want, queries := read(stored)
				if queries != 1 {
					t.Errorf("%s at an unchanged interval of %v takes %d queries", name, stored, queries)
				}
				for _, current := range intervals {
					if got, _ := read(current); got != want {
						t.Errorf("%s at %d, stored at %v and read at %v: got %v, want %v", name, end, stored, current, got, want)
					}
				}
			}
		}
	}
}
