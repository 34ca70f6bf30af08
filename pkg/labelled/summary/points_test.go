package summary

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestStaleMarkers(t *testing.T) {
	// encode returns a chunk with a metric in the given slots, which are mapped to the time of
	// their measurement, or to 0 if it is unknown.
	encode := func(pod model.PodRef, m model.Metric, measured map[int64]uint64) query.Reply {
		b := chunk.NewBuilder(chunk.Header{Pod: pod, Resolution: 15 * time.Second})
		for slot := int64(0); slot < model.BlockSeconds; slot += 15 {
			if at, ok := measured[slot]; ok {
				var s model.Sample
				if s.Set(m, 0); at != 0 {
					s.Set(model.Measured, at)
				}
				if err := b.Append(slot, []model.Sample{s}); err != nil {
					t.Fatal(err)
				}
			}
		}
		return query.Reply{Chunks: [][]byte{b.AppendChunk(nil)}}
	}
	for name, tt := range map[string]struct {
		metric   model.Metric
		measured map[int64]uint64
		want     string
	}{
		"running":                  {model.WorkingSet, map[int64]uint64{45: 40, 60: 55}, "[{40000 0} {55000 0}]"},
		"ended":                    {model.WorkingSet, map[int64]uint64{15: 10}, "[{10000 0} {30000 NaN}]"},
		"measured after its slot":  {model.WorkingSet, map[int64]uint64{15: 31}, "[{31000 0} {31001 NaN}]"},
		"a gauge returns at once":  {model.WorkingSet, map[int64]uint64{15: 10, 45: 25, 60: 55}, "[{10000 0} {30000 NaN} {30001 0} {55000 0}]"},
		"a counter waits":          {model.CPUTotal, map[int64]uint64{15: 10, 45: 25, 60: 55}, "[{10000 0} {30000 NaN} {55000 0}]"},
		"rare, filled to its end":  {model.RootFS, map[int64]uint64{15: 10}, "[{10000 0} {25000 0} {30000 NaN}]"},
		"rare, without time stamp": {model.NetworkRx, map[int64]uint64{15: 0}, "[{15000 0}]"},
	} {
		t.Run(name, func(t *testing.T) {
			q := query.Request{Query: model.Query{Pods: true, To: 899}, Ends: true}
			reply, err := q.Fetch(q.Query, nil, func(q model.Query, _ func(int) bool) (query.Reply, error) {
				if q.Pods {
					return encode(model.PodRef{Namespace: "shop", Name: "cart"}, tt.metric, tt.measured), nil
				}
				return encode(model.PodRef{}, model.CPU, map[int64]uint64{15: 15, 30: 30, 45: 45, 60: 60}), nil
			})
			var points []aggregate.Point
			for s := range query.NewReader(q, query.Collect(&q, []query.Reply{reply}, coverage.Coverage{}), Columns(tt.metric)).Runs() {
				points = Points(points, s, tt.metric)
			}
			if got := fmt.Sprint(points); err != nil || got != tt.want {
				t.Errorf("got %s, %v; want %s", got, err, tt.want)
			}
		})
	}
}
