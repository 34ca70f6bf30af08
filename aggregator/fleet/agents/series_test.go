package agents

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// An emptyHistory covers some periods without samples. It implements [peer.Ring] and [peer.Copy].
type emptyHistory struct {
	peer.Ring
	periods period.Set
}

func (h emptyHistory) Periods() period.Set { return h.periods }

func (emptyHistory) Resolution(context.Context) time.Duration { return 0 }

func (emptyHistory) Chunks(context.Context, model.Query) iter.Seq2[[]byte, error] {
	return func(func([]byte, error) bool) {}
}

// serveSeries runs an agent that has a period of node's history. Its counter rises by one each second.
func (f *fleet) serveSeries(agent string, p period.Period, announces roster.Capabilities, requests *atomic.Int32) {
	var m eval.Memory
	s := labelled.Series{Labels: labels.FromStrings("__name__", "node_intr_total"), Source: labelled.Proc, Interval: 15 * time.Second}
	for t := p.From; t < p.To; t += 15 {
		s.Points = append(s.Points, aggregate.Point{T: t * 1000, V: float64(t)})
	}
	history := emptyHistory{periods: period.Of(p)}
	m.AddSeries(s)
	m.AddCollection(labelled.Collection{Source: s.Source, Interval: s.Interval, Enabled: history.periods, Stored: history.periods})
	h := peer.Handler(peer.Config{
		Node: agent, Resolution: s.Interval, Periods: history.Periods,
		Copy:   func(string) (peer.Copy, bool) { return history, true },
		Series: func(string) labelled.Reader { return &m },
	}, history, nil, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	server := f.serve(f.agentTLS(agent), func(w http.ResponseWriter, r *http.Request) { requests.Add(1); h.ServeHTTP(w, r) })
	f.put(agent, server.Listener.Addr(), roster.Alive)
	member := f.known[agent]
	member.Capabilities = announces
	f.known[agent] = member
}

func TestSeries(t *testing.T) {
	whole, early, late := period.Period{From: 3000, To: 6000}, period.Period{From: 3000, To: 4500}, period.Period{From: 4500, To: 6000}
	for name, c := range map[string]struct {
		pieces      []Piece
		holder      roster.Capabilities
		requests    int32
		points      float64
		uncollected string
		seconds     int64
	}{
		"own agent":       {pieces: []Piece{{node, whole}}, requests: 1, points: 40},
		"two agents":      {pieces: []Piece{{"holder", early}, {node, late}}, holder: roster.CanServeSeries, requests: 2, points: 40},
		"outdated holder": {pieces: []Piece{{"holder", early}, {node, late}}, requests: 1, points: 21, uncollected: "too old", seconds: 300},
		"outdated agent":  {pieces: []Piece{{"holder", whole}}, uncollected: "too old", seconds: 601},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t)
			var requests atomic.Int32
			f.serveSeries("holder", period.Period{From: early.From, To: early.To + 60}, c.holder, &requests) // overlaps the next piece
			f.serveSeries(node, c.pieces[len(c.pieces)-1].Period, roster.CanServeSeries, &requests)
			o := eval.Operation{
				Kind: eval.Aggregate, Start: 4800_000, End: 4800_000, Function: "count_over_time", Window: 10 * time.Minute,
				Scope: eval.Scope{Nodes: true}, Sources: []labelled.Source{labelled.Proc},
			}
			mergers := []*eval.Merger{eval.NewMerger(o, 10), eval.NewMerger(o, 10)}
			reply, err := f.client(Config{}).Via(ReadPlan{Pieces: c.pieces}).Series(t.Context(), node, &eval.Request{Operations: []eval.Operation{o, o}}, nil, nil,
				func(i int, records [][]byte) error { return mergers[i].Add(records...) })
			if err != nil || requests.Load() != c.requests {
				t.Fatalf("%d requests, want %d: %v", requests.Load(), c.requests, err)
			}
			for _, m := range mergers {
				if g := m.Groups(); len(g) != min(1, int(c.points)) || len(g) > 0 && g[0].Values[0] != c.points {
					t.Errorf("got %v, want %v", g, c.points)
				}
			}
			got := reply.Uncollected(&o, node, period.Of(whole), reply.Unable)
			if len(got) != min(1, len(c.uncollected)) || len(got) > 0 && (!strings.Contains(got[0].Why, c.uncollected) || got[0].To-got[0].From != c.seconds) {
				t.Errorf("uncollected %v, want %d s of %q", got, c.seconds, c.uncollected)
			}
		})
	}
}

// A podHistory has one sample of each of three pods.
type podHistory struct {
	emptyHistory
	chunks [][]byte
}

func (h podHistory) Chunks(_ context.Context, q model.Query) iter.Seq2[[]byte, error] {
	return labelledtest.Summary(node, func(model.Query) [][]byte {
		if !q.Pods {
			return nil
		}
		return h.chunks
	}).Chunks(q)
}

// The result is the same whether the agent or the client computes it.
func TestSummary(t *testing.T) {
	const block = 1795230000
	var history podHistory
	for i, pod := range []model.PodRef{{Namespace: "batch", Name: "a"}, {Namespace: "shop", Name: "b"}, {Namespace: "shop", Name: "c"}} {
		b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: block, Resolution: 15 * time.Second})
		s := model.Sample{Name: "app"}
		s.Set(model.WorkingSet, uint64(i+1))
		if err := b.Append(block, []model.Sample{s}); err != nil {
			t.Fatal(err)
		}
		history.chunks = append(history.chunks, b.AppendChunk(nil))
	}
	o := labelledtest.OfSummary("container_memory_working_set_bytes", block*1000, model.Present("container"))
	o.Grouping = []string{"namespace"}
	for _, announces := range []roster.Capabilities{0, roster.CanFilter | roster.CanServeSeries, peer.Capabilities} {
		f := newFleet(t)
		h := peer.Handler(peer.Config{Node: node, Resolution: 15 * time.Second}, history, nil, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		f.serve(f.agentTLS(node), h.ServeHTTP)
		member := f.known[node]
		member.Capabilities = announces
		f.known[node] = member
		m := eval.NewMerger(o, 10)
		_, err := f.client(Config{}).Series(t.Context(), node, &eval.Request{Operations: []eval.Operation{o}}, nil, nil,
			func(_ int, records [][]byte) error { return m.Add(records...) })
		if got, want := fmt.Sprint(m.Groups()), `[{{namespace="batch"} [1] []} {{namespace="shop"} [5] []}]`; err != nil || got != want {
			t.Errorf("with the capabilities %b: got %s, %v; want %s", announces, got, err, want)
		}
	}
}

func TestBundleCountsAgainstTheLimits(t *testing.T) {
	var b eval.Bundle
	b.Add(make([]byte, 1000))
	for name, c := range map[string]struct {
		request request
		want    coverage.Outcome
	}{
		"enough room":        {request{limit: 2000}, coverage.OK},
		"the node's limit":   {request{limit: 500}, coverage.OverBudget},
		"the query's budget": {request{limit: 2000, reserve: func(bytes int) bool { return bytes < 500 }}, coverage.OverBudget},
	} {
		c.request.unbundled = new([]byte)
		if _, err := unbundle(b.Encode(), &c.request); Outcome(err) != c.want {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestMalformedSeriesResponses(t *testing.T) {
	for name, frames := range map[string][]string{
		"empty":             nil,
		"no report":         {"\x00record"},
		"unknown operation": {"\x01record", "{}"},
		"skipped operation": {"\x00record", `{"skipped":[0]}`},
		"negative interval": {`{"collections":[{"interval":-1}]}`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t)
			f.serve(f.agentTLS(node), func(w http.ResponseWriter, _ *http.Request) {
				out := begin(w, node)
				for _, frame := range frames {
					_ = out.Group([]byte(frame))
				}
				_ = out.End(true, nil)
			})
			member := f.known[node]
			member.Capabilities = roster.CanServeSeries
			f.known[node] = member
			_, err := f.client(Config{}).Series(t.Context(), node, &eval.Request{Operations: []eval.Operation{{Kind: eval.List}}}, nil, nil, func(int, [][]byte) error {
				t.Error("a record was delivered")
				return nil
			})
			if Outcome(err) != coverage.Truncated {
				t.Errorf("got %v", err)
			}
		})
	}
}
