package promql_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query/states"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// twoNodes is a fleet of two nodes, of which the second is down. The first uses 1 GiB of memory.
type twoNodes struct{}

func (twoNodes) Revision() uint64 { return 0 }

func (twoNodes) Unrecorded(state.Kind) error { return errors.New("there is no API server") }

func (twoNodes) States(context.Context, states.Query, time.Duration, func(string, []byte) error) (coverage.Coverage, error) {
	return coverage.Coverage{}, nil
}

// Series reports that the first node has never had the source proc.
func (twoNodes) Series(_ context.Context, all []*eval.Merger, _ time.Duration) ([]eval.Outcome, error) {
	off := map[labelled.Source]period.Set{labelled.Proc: {{From: 0, To: math.MaxInt64}}}
	return slices.Repeat([]eval.Outcome{{Disabled: map[string]map[labelled.Source]period.Set{"node-1": off}}}, len(all)), nil
}

func (twoNodes) Policy() query.Policy { return query.Policy{Anonymous: true} }

func (twoNodes) Select(_ context.Context, q query.Request) (*query.Result, error) {
	slot := (q.From + q.To) / 2 / 15 * 15 // one sample, in the middle of the range
	var sample model.Sample
	sample.Set(model.Measured, uint64(slot))
	sample.Set(model.WorkingSet, 1<<30)
	b := chunk.NewBuilder(chunk.Header{Block: model.BlockOf(slot), Resolution: 15 * time.Second})
	if err := b.Append(slot, []model.Sample{sample}); err != nil {
		return nil, err
	}
	covered := coverage.Coverage{Expected: 2, Asked: 2, Answered: 1, Missing: []coverage.Missing{{Node: "node-2", Outcome: coverage.Timeout}}}
	return query.Collect(&q, []query.Reply{{Node: "node-1", Chunks: [][]byte{b.AppendChunk(nil)}}}, covered), nil
}

func newEvaluator(memory *budget.Memory) *promql.Evaluator {
	return promql.New(promql.Config{Resolution: 15 * time.Second, Timeout: time.Minute, Memory: memory}, twoNodes{}, slog.New(slog.DiscardHandler))
}

func ExampleEvaluator_Instant() {
	e := newEvaluator(budget.NewMemory(64<<20, 64<<20))
	result, err := e.Instant(context.Background(), "node_memory_working_set_bytes / 2^20", time.Unix(1_700_000_010, 0), promql.Options{})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer result.Close()
	vector, _ := result.Value.(engine.Vector)
	for _, s := range vector {
		fmt.Println(s.Metric.Get("node"), s.F, "MiB")
	}
	fmt.Println("missing:", result.Coverage.Missing[0].Node)
	// Output:
	// node-1 1024 MiB
	// missing: node-2
}
