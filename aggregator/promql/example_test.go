package promql_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// twoNodes is a fleet of two nodes, of which the second is down. The first uses 1 GiB of memory.
type twoNodes struct{}

func (twoNodes) Revision() uint64 { return 0 }

func (twoNodes) StatesRevision() uint64 { return 0 }

func (twoNodes) CachedCoverage(context.Context, eval.Operation, coverage.Holes, time.Duration) (*coverage.Coverage, error) {
	return new(coverage.Coverage), nil
}

func (twoNodes) KnownSince(int64) int64 { return 0 }

func (twoNodes) Unrecorded(state.Kind) error { return errors.New("there is no API server") }

func (twoNodes) States(context.Context, states.Query, time.Duration, func(string, []byte) error) (coverage.Coverage, error) {
	return coverage.Coverage{}, nil
}

// Series runs the operations on the first node, which has never had the source proc.
func (twoNodes) Series(ctx context.Context, all []*eval.Merger, _ time.Duration) (outcomes []eval.Outcome, _ error) {
	off := map[labelled.Source]period.Set{labelled.Proc: {{From: 0, To: math.MaxInt64}}}
	node := eval.Node{Name: "node-1", Resolution: 15 * time.Second, Summary: labelledtest.Summary("node-1", chunksOf)}
	for _, m := range all {
		op := m.Operation()
		if !op.Summary {
			outcomes = append(outcomes, eval.Outcome{Disabled: map[string]map[labelled.Source]period.Set{"node-1": off}})
			continue
		}
		op.Scope.Nodes = true
		_, err := node.Run(ctx, &eval.Request{Operations: []eval.Operation{op}}, func(_ int, record []byte) error { return m.Add(record) })
		if err != nil {
			return nil, err
		}
		outcomes = append(outcomes, eval.Outcome{Coverage: oneOfTwo()})
	}
	return outcomes, nil
}

func (twoNodes) Policy() query.Policy { return query.Policy{Anonymous: true} }

func (twoNodes) Select(_ context.Context, q query.Request) (*query.Result, error) {
	return query.Collect(&q, []query.Reply{{Node: "node-1", Chunks: chunksOf(q.Query)}}, oneOfTwo()), nil
}

// chunksOf returns one sample of the node, in the middle of the range.
func chunksOf(q model.Query) [][]byte {
	if q.Pods {
		return nil
	}
	slot := (q.From + q.To) / 2 / 15 * 15
	var sample model.Sample
	sample.Set(model.Measured, uint64(slot))
	sample.Set(model.WorkingSet, 1<<30)
	b := chunk.NewBuilder(chunk.Header{Block: model.BlockOf(slot), Resolution: 15 * time.Second})
	_ = b.Append(slot, []model.Sample{sample}) // The first slot of a block is always valid.
	return [][]byte{b.AppendChunk(nil)}
}

func oneOfTwo() coverage.Coverage {
	return coverage.Coverage{Expected: 2, Asked: 2, Answered: 1, Missing: []coverage.Missing{{Node: "node-2", Outcome: coverage.Timeout}}}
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
