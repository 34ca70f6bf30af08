package agents

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A released agent rejects sums. Its slots are fetched instead, in pages that fit the budget.
func TestSumOfReleasedAgent(t *testing.T) {
	const day = 24 * 60 * 60
	f := newFleet(t)
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
		q, err := wire.ParseQuery(r.URL.Query())
		if err != nil || q.Sum {
			http.Error(w, "rejected", http.StatusBadRequest)
			return
		}
		if q.Step != 0 || q.NoOwn {
			t.Errorf("a sum needs all slots and rows, not %+v", q)
		}
		out := begin(w, node)
		for block := model.BlockOf(q.From); block <= q.To; block += model.BlockSeconds {
			b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: "cart"}, Block: block, Resolution: 15 * time.Second})
			for slot := block; slot < block+model.BlockSeconds; slot += 15 {
				var s model.Sample
				s.Set(model.CPU, 7)
				_ = b.Append(slot, []model.Sample{s})
			}
			_ = out.Chunk(b.AppendChunk(nil))
		}
		_ = out.End(true, nil)
	})
	c := f.client(Config{NodeBudget: 4 << 10})
	q := model.Query{Pods: true, Sum: true, From: 9030, To: 9029 + day, Metrics: model.MetricsOf(model.CPU), Step: 300, Agg: model.Max}
	totals := sum.NewTotals(q)
	if _, err := c.Sum(t.Context(), node, q, nil, func(b []byte) error { _, err := totals.Add(b); return err }); err != nil {
		t.Fatal(err)
	}
	got := totals.Sorted()[0].Slots()
	if got.Len() != day/15 || slices.ContainsFunc(got.Points(), func(p columnar.Point) bool { return got.Values(&p)[0] != 7 }) {
		t.Errorf("%d slots, want %d with the value 7", got.Len(), day/15)
	}

	q.To = q.From + 900
	if reply, err := c.Select(t.Context(), node, q, nil); err != nil || len(reply.Chunks) != 2 {
		t.Errorf("a select with a sum returned %d chunks, %v", len(reply.Chunks), err)
	}
}
