package agents

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// An agent that does not know the question is asked for its samples, with the same result.
func TestAggregate(t *testing.T) {
	const block, bytes = 1795230000, 4096
	var chunks []string
	want := map[string]float64{}
	for i, pod := range []model.PodRef{{Namespace: "batch", Name: "a"}, {Namespace: "shop", Name: "b"}, {Namespace: "shop", Name: "c"}} {
		b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: block, Resolution: 15 * time.Second})
		s := model.Sample{Name: "app"}
		s.Set(model.WorkingSet, uint64(bytes*(i+1)))
		if err := b.Append(block, []model.Sample{s}); err != nil {
			t.Fatal(err)
		}
		chunks = append(chunks, string(b.AppendChunk(nil)))
		want[pod.Namespace] += float64(bytes * (i + 1))
	}
	q := aggregate.Request{
		Of: model.Containers, Metric: model.WorkingSet, Window: time.Minute, Start: block * 1000, End: block * 1000,
		Operator: aggregate.Sum, By: aggregate.Labels{Namespace: true},
	}
	var sent [][]byte // by an agent that knows it
	f := newFleet(t)
	f.serve(f.agentTLS(node), frames(node, chunks...))
	client := f.client(Config{})
	for _, agent := range []string{"an older agent", "one of this version", "the same again"} {
		m := aggregate.NewMerger(&q, false, 100)
		var groups [][]byte
		_, err := client.Aggregate(t.Context(), node, []aggregate.Request{q}, nil, func(_ int, b []byte) error {
			groups = append(groups, append([]byte(nil), b...))
			return m.Add(node, b)
		})
		got := map[string]float64{}
		for key, values := range m.Groups() {
			got[key.Namespace] = values[0]
		}
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v", agent, got, err, want)
		}
		if sent == nil {
			sent = groups
			f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
				if asked, err := aggregate.ParseRequest(r.URL.Query()); r.URL.Path != aggregate.Path || err != nil || asked != q {
					http.Error(w, fmt.Sprint("not the question: ", err), http.StatusBadRequest)
					return
				}
				out := begin(w, node)
				for _, b := range sent {
					_ = out.Group(b)
				}
				_ = out.End(true, nil)
			})
		}
	}
}

// BenchmarkAggregate is what an answer of an hour costs both sides, without computing it: 25
// groups of 241 steps.
func BenchmarkAggregate(b *testing.B) {
	const block = 1795230000
	q := aggregate.Request{
		Of: model.Containers, Metric: model.CPUTotal, Function: "rate", Window: 5 * time.Minute, Start: block * 1000, End: (block + 3600) * 1000,
		Step: 15 * time.Second, Operator: aggregate.Sum, By: aggregate.Labels{Namespace: true},
	}
	r := rand.New(rand.NewPCG(1, 2))
	var chunks []string
	total := make([]uint64, 25)
	for start := int64(block - model.BlockSeconds); start <= block+3600; start += model.BlockSeconds {
		for i := range total {
			c := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: fmt.Sprint("team-", i), Name: "a"}, Block: start, Resolution: 15 * time.Second})
			for slot := start; slot < start+model.BlockSeconds; slot += 15 {
				total[i] += 1e9 + r.Uint64N(1e9)
				s := model.Sample{Name: "app"}
				s.Set(model.CPUTotal, total[i])
				if err := c.Append(slot, []model.Sample{s}); err != nil {
					b.Fatal(err)
				}
			}
			chunks = append(chunks, string(c.AppendChunk(nil)))
		}
	}
	f := newFleet(b)
	client := f.client(Config{})
	f.serve(f.agentTLS(node), frames(node, chunks...))
	groups, _, err := client.aggregateLocally(b.Context(), node, &q, nil)
	if err != nil || len(groups) != len(total) {
		b.Fatal(len(groups), err)
	}
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, _ *http.Request) {
		out := begin(w, node)
		for _, g := range groups {
			_ = out.Group(g)
		}
		_ = out.End(true, nil)
	})
	m := aggregate.NewMerger(&q, false, 1e6)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := client.Aggregate(b.Context(), node, []aggregate.Request{q}, nil, func(_ int, g []byte) error { return m.Add(node, g) }); err != nil {
			b.Fatal(err)
		}
	}
}
