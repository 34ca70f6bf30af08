package agents

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

func TestJoinedReadPlan(t *testing.T) {
	f, block := newFleet(t), period.Period{From: 9000, To: 9900}
	requests := make(chan string, 10)
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
		params := r.URL.Query()
		of := params.Get(copies.NodeParam)
		params.Del(copies.NodeParam)
		q, _ := wire.ParseQuery(params)
		requests <- fmt.Sprint(r.URL.Path, " ", of, " ", q.From, "-", q.To)
		w.Header().Set("Content-Type", wire.ContentType)
		out, _ := wire.NewWriter(w, &wire.Header{Node: of, Resolution: 15, Periods: wire.NewPeriods(period.Set{block})})
		b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: "cart"}, Block: block.From, Resolution: 15 * time.Second})
		for slot := q.From; slot <= q.To; slot += 15 {
			var s model.Sample
			s.Set(model.CPU, 7)
			_ = b.Append(slot, []model.Sample{s})
		}
		_ = out.Chunk(b.AppendChunk(nil))
		_ = out.End(true, nil)
	})
	c := f.client(Config{})
	q := model.Query{Pods: true, Sum: true, From: 9000, To: 9885, Metrics: model.MetricsOf(model.CPU)}
	first, second := period.Period{To: 9300}, period.Period{From: 9300, To: 20000}
	totals := sum.NewTotals(q)
	add := func(b []byte) error { _, err := totals.Add(b); return err }

	// A failure of any piece discards all of them, and names its agent.
	_, err := c.Via(ReadPlan{Pieces: []Piece{{node, first}, {"absent", second}}}).Sum(t.Context(), "gone", q, nil, add)
	if e, ok := errors.AsType[*Error](err); !ok || e.Node != "absent" {
		t.Errorf("error %v", err)
	}
	<-requests
	rejected := errors.New("rejected")
	plan := ReadPlan{Pieces: []Piece{{node, first}, {node, second}}, Check: func(agent string, stored period.Set) error {
		if agent != node || !slices.Equal(stored, period.Set{block}) {
			t.Errorf("Check(%s, %v)", agent, stored)
		}
		return rejected
	}}
	if _, err := c.Via(plan).Sum(t.Context(), "gone", q, nil, add); !errors.Is(err, rejected) || len(totals.Sorted()) > 0 {
		t.Errorf("error %v, totals %v", err, totals.Sorted())
	}
	<-requests

	plan.Check = nil
	if _, err := c.Via(plan).Sum(t.Context(), "gone", q, nil, add); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{" gone 9000-9299", " gone 9300-9885"} {
		if got := <-requests; got != wire.ChunksPath+want {
			t.Errorf("request %q, want%s", got, want)
		}
	}
	got := totals.Sorted()[0].Slots()
	if got.Len() != 60 || slices.ContainsFunc(got.Points(), func(p columnar.Point) bool { return got.Values(&p)[0] != 7 }) {
		t.Errorf("%d slots, want 60 with the value 7", got.Len())
	}
}
