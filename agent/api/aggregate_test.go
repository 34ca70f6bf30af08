package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// One request holds three aggregations, of which the second has no group.
func TestAggregateSeveral(t *testing.T) {
	b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: "cart"}, Resolution: 15 * time.Second})
	s := model.Sample{Name: "app"}
	s.Set(model.WorkingSet, 4096)
	if err := b.Append(15, []model.Sample{s}); err != nil {
		t.Fatal(err)
	}
	sum := aggregate.Request{Of: model.Containers, Metric: model.WorkingSet, Window: time.Minute, Start: 30e3, End: 30e3, Operator: aggregate.Sum}
	none, count := sum, sum
	none.Metric, count.Operator = model.RSS, aggregate.Count
	requests := []aggregate.Request{sum, none, count}
	var encoded []string
	for _, q := range requests {
		encoded = append(encoded, aggregate.Values(q).Encode())
	}
	w := get(newPeer(&fakeRing{chunks: []string{string(b.AppendChunk(nil))}}), aggregate.Path+"?"+strings.Join(encoded, wire.Separator))
	in, err := wire.NewReader(w.Body, -1)
	if err != nil {
		t.Fatal(err)
	}
	got, i := make([]float64, len(requests)), 0
	for item, err := in.Next(); err == nil; item, err = in.Next() {
		if len(item.Group) == 0 {
			i++
			continue
		}
		m := aggregate.NewMerger(&requests[i], false, 10)
		if err := m.Add("node-1", item.Group); err != nil {
			t.Fatal(err)
		}
		got[i] = m.Groups()[aggregate.Key{}][0]
	}
	if want := []float64{4096, 0, 1}; !slices.Equal(got, want) || in.End == nil || in.End.GetError() != "" {
		t.Errorf("got %v and end %v, want %v", got, in.End, want)
	}
}
