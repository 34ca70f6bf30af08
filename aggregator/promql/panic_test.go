package promql

import (
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// The counter depends on the text of the engine's log record.
func TestPanicInEngineIsCounted(t *testing.T) {
	reg := prometheus.NewRegistry()
	cfg := Config{Resolution: 15 * time.Second, Timeout: time.Minute, Memory: budget.NewMemory(1<<20, 1<<20)}
	e := New(cfg, nil, obs.CountPanics(slog.New(slog.DiscardHandler), reg))
	broken := &storage.MockQuerier{SelectMockFunction: func(bool, *storage.SelectHints, ...*labels.Matcher) storage.SeriesSet {
		return struct{ storage.SeriesSet }{}
	}}
	q, err := e.engine.NewInstantQuery(t.Context(), &storage.MockQueryable{MockQuerier: broken}, nil, "up", time.Unix(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	if q.Exec(t.Context()).Err == nil {
		t.Error("the query succeeded")
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	if n := families[0].GetMetric()[0].GetCounter().GetValue(); n != 1 {
		t.Errorf("%v panics, want 1", n)
	}
}
