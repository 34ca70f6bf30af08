package columnar

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Tables that overlap, as those of a restarted container may, give what their samples give.
func TestAddTable(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	columns := []model.Metric{model.CPU, model.RSS}
	for range 1000 {
		var got, want Series
		got.Reset("app", columns)
		want.Reset("app", columns)
		for range 4 {
			table := chunk.Table{Start: r.Int64N(3)}
			for slot, last := r.Int64N(10), r.Int64N(15); slot <= last; slot += 1 + r.Int64N(2) {
				var v model.Values
				rss := r.Uint64()
				v.Set(model.RSS, rss)
				want.Add(slot, table.Start, &v)
				table.Lines, table.Values = append(table.Lines, chunk.Line{Slot: slot, Has: 2}), append(table.Values, 0, rss)
			}
			got.AddTable(&table)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}
