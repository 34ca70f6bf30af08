package simulated

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
)

// A processor is shared by agents, which get it in turn.
type processor struct {
	turn   chan struct{}
	chunks atomic.Int64 // read so far
}

// A busyRing needs 2 ms of a processor for each chunk.
type busyRing struct {
	peer.Ring
	*processor
}

func (r busyRing) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for c, err := range r.Ring.Chunks(ctx, q) {
			r.turn <- struct{}{}
			time.Sleep(2 * time.Millisecond)
			<-r.turn
			r.chunks.Add(1)
			if !yield(c, err) {
				return
			}
		}
	}
}

// Each rule takes an agent more than half a second, and all of them take most of a batch's time.
func TestRulesOnAgentsThatShareAProcessor(t *testing.T) {
	t.Parallel()
	const nodes, pods, rules = 65, 6, 36 // queries to at most 64 nodes never wait
	inFleet(t, nil, func(f *fleet) {
		f.apis = f.apis[:1]
		for i := range nodes {
			n := f.join(fmt.Sprint("node-", i))
			for j := range pods {
				n.add(fmt.Sprintf("shop/web-%d-%d/%[1]d-%[2]d", i, j), "app", schedule{10, 0})
			}
		}
		f.begin()
		f.until(45)
		cpu := &processor{turn: make(chan struct{}, 1)}
		for name, n := range f.nodes {
			cfg := peer.Config{Node: name, Resolution: resolution, Retention: retention}
			n.answering(peer.Handler(cfg, busyRing{n.ring, cpu}, http.NotFoundHandler(), silent, prometheus.NewRegistry()).ServeHTTP)
		}
		var queries []promql.Query
		for i := range rules {
			text := fmt.Sprintf(`count(container_memory_working_set_bytes{container="app"} > %d)`, i)
			queries = append(queries, promql.Query{Text: text, Time: time.Unix(f.epoch+30, 0)})
		}
		e := f.all[0].app.Evaluator()
		alone, err := e.Instant(f.t.Context(), queries[0].Text, queries[0].Time, promql.Options{Strict: true})
		if err != nil {
			f.t.Fatal(err)
		}
		needed := rules * cpu.chunks.Swap(0)

		ctx, cancel := context.WithTimeout(f.t.Context(), 45*time.Second)
		defer cancel()
		for i, r := range e.Batch(ctx, queries) {
			if got, want := describeResult(r.Result, r.Err), describeResult(alone, nil); got != want {
				f.t.Errorf("rule %d: got %.200s, want %s", i, got, want)
			}
		}
		if got := cpu.chunks.Load(); got != needed {
			f.t.Errorf("the agents read %d chunks, want %d", got, needed)
		}
	})
}
