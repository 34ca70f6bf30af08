package promql

import (
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

import stored "github.com/rollcall-metrics/rollcall/pkg/query/series"

// A core that is always busy never idles, though its seconds are measured in whole ones.
func TestBusyCores(t *testing.T) {
	account, err := budget.NewMemory(1<<30, 1<<30).Open(t.Context(), 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer account.Close()
	idle := derivedFamilies()[0]
	s := &stored.Series{}
	s.Reset("", aggregate.Columns(model.CPUTotal))
	var points []aggregate.Point
	for i := range int64(40) {
		measured := 1000 + i*15 + i%3%2 // a second late at times
		var v model.Values
		v.Set(model.CPUTotal, uint64(i*15*2e9))
		v.Set(model.Measured, uint64(measured))
		s.Add(1000+i*15, 100, &v)
		points = append(points, aggregate.Point{T: measured * 1000, V: float64(i * 15 * 2)})
	}
	set := &seriesSet{memory: account}
	if err := idle.derived.derive(labels.EmptyLabels(), nil, &query.Series{Node: "node-1", Series: s}, points, map[string]int{"node-1": 2}, 15_000, 1600_000, set); err != nil {
		t.Fatal(err)
	}
	if len(set.series) != 2 {
		t.Fatalf("%d series", len(set.series))
	}
	for it := set.series[0].Iterator(nil); it.Next() != chunkenc.ValNone; {
		if _, v := it.At(); v < 900 || v > 901 {
			t.Errorf("idle for %v s", v)
		}
	}
}
