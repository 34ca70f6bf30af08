package promql

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestSeriesOfDepartedNode(t *testing.T) {
	const slot = 10_000
	s := &kubestate.Sample{Value: 4, Since: 95, Periods: period.Set{{From: 95, To: 120}, {From: 201, To: 205}, {From: 300, To: 311}}}
	for _, c := range []struct {
		from, to int64
		want     []string
	}{
		{0, 1000, []string{"100", "110", "120 stale", "300", "310", "320 stale"}},
		{105, 310, []string{"110", "120 stale", "300", "310"}},
		{120, 299, nil},
	} {
		var got []string
		all := flat(labels.EmptyLabels(), s, &storage.SelectHints{Start: c.from * 1000, End: c.to * 1000}, slot)
		for i := range all.len {
			p, text := all.at(i), ""
			if p.IsStale() {
				text = " stale"
			}
			got = append(got, fmt.Sprint(p.T/1000, text))
			plan := objectPlan{lookback: 300_000}
			if v := plan.valueAt(s, p.T+1, math.MaxInt64, slot); math.IsNaN(v) != p.IsStale() {
				t.Errorf("an aggregation has %v at %d", v, p.T)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("from %d to %d: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}
