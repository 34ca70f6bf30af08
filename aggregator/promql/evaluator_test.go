package promql_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const nodeMemory = "node_memory_working_set_bytes"

func TestRange(t *testing.T) {
	memory := budget.NewMemory(64<<20, 4<<20)
	e, start := newEvaluator(memory), time.Unix(1_700_000_010, 0)
	run := func(text string, step time.Duration, opts promql.Options) (*promql.Result, error) {
		return e.Range(t.Context(), text, start, start.Add(10*time.Minute), step, opts)
	}
	result, err := run(nodeMemory, 30*time.Second, promql.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if matrix, _ := result.Value.(engine.Matrix); len(matrix) != 1 || len(result.Warnings) != 1 || result.Coverage.Share() != 0.5 {
		t.Errorf("got %+v, want one series, one warning and half of the nodes", result)
	}
	_, err = run(nodeMemory, 30*time.Second, promql.Options{Strict: true})
	if failed, ok := errors.AsType[*query.Error](err); !ok || failed.Code != query.Incomplete {
		t.Errorf("strict: %v", err)
	}
	if _, err = run(nodeMemory, 0, promql.Options{}); !errors.As(err, new(*promql.InvalidError)) {
		t.Errorf("no step: %v", err)
	}
	if _, err = run("max_over_time(vector(1)[1s:1ms])", time.Minute, promql.Options{}); !errors.As(err, new(*budget.TooLargeError)) {
		t.Errorf("over budget: %v", err)
	}
	if n := memory.Reserved(); n != 0 {
		t.Errorf("%d bytes are still reserved", n)
	}
}

func TestQueryable(t *testing.T) { synctest.Test(t, testQueryable) }

func testQueryable(t *testing.T) {
	err := newEvaluator(budget.NewMemory(64<<20, 64<<20)).Do(t.Context(), promql.Options{}, func(ctx context.Context, s *promql.Session) error {
		now := time.Now().UnixMilli()
		q, err := storage.Queryable(s).Querier(now-600_000, now)
		if err != nil {
			return err
		}
		defer q.Close()
		name := labels.MustNewMatcher(labels.MatchEqual, "__name__", nodeMemory)
		set := q.Select(ctx, true, nil, name)
		if !set.Next() || set.At().Labels().Get("node") != "node-1" || set.Next() || len(set.Warnings()) != 1 {
			t.Errorf("Select: want one series of node-1 and one warning, got warnings %v", set.Warnings())
		}
		names, _, namesErr := q.LabelNames(ctx, &storage.LabelHints{Limit: 3}, name)
		if !slices.Equal(names, []string{"__name__", "instance", "job"}) {
			t.Errorf("LabelNames: %v", names)
		}
		values, warnings, valuesErr := q.LabelValues(ctx, "node", nil, name)
		if !slices.Equal(values, []string{"node-1"}) || len(warnings) != 1 {
			t.Errorf("LabelValues: %v, %v", values, warnings)
		}
		values, _, recordedErr := q.LabelValues(ctx, "instance", nil, labels.MustNewMatcher(labels.MatchEqual, "__name__", "kubelet_node_name"))
		if !slices.Equal(values, []string{"node-1"}) {
			t.Errorf("LabelValues of a recorded series: %v", values)
		}
		return errors.Join(set.Err(), namesErr, valuesErr, recordedErr)
	})
	if err != nil {
		t.Error(err)
	}
}
