package sum

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

const t0, day = 1795230000, 24 * 60 * 60

// records returns the records of a day of one pod, which uses 0 and 2 cores in turn.
func records(t testing.TB, q model.Query, resolution int64) (all [][]byte) {
	_, err := Node(q, func(yield func([]byte, error) bool) {
		for block := int64(t0); block < t0+day; block += model.BlockSeconds {
			b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: "cart", UID: "1"}, Block: block, Resolution: time.Duration(resolution) * time.Second})
			for slot := block; slot < block+model.BlockSeconds; slot += resolution {
				s := model.Sample{Name: "app"}
				s.Set(model.CPU, uint64(slot/resolution%2)*2e9)
				if err := b.Append(slot, []model.Sample{s}); err != nil {
					t.Fatal(err)
				}
			}
			yield(b.AppendChunk(nil), nil)
		}
	}, func(b []byte) { all = append(all, slices.Clone(b)) })
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func meansOfADay() model.Query {
	return model.Query{Pods: true, Sum: true, From: t0, To: t0 + day - 1, Metrics: model.MetricsOf(model.CPU), Step: 300, Agg: model.Mean}
}

// For means, the size of a record and the memory of the totals depend only on the steps.
func TestDayOfManyNodes(t *testing.T) {
	const nodes, steps = 20, day / 300
	q := meansOfADay()
	for resolution, want := range map[int64]int{15: 1, 1: 2} { // Node sends 86,400 points in parts
		sent := records(t, q, resolution)
		if size := len(slices.Concat(sent...)); len(sent) != want || size > 8*steps {
			t.Errorf("at %d s: %d records of %d bytes", resolution, len(sent), size)
		}
		totals := NewTotals(q)
		for node := range nodes {
			for _, record := range sent {
				if grown, err := totals.Add(record); err != nil || (grown > 0) != (node == 0) || grown > 50*steps {
					t.Fatalf("node %d added %d bytes: %v", node, grown, err)
				}
			}
		}
		var bins columnar.Bins
		var means columnar.Series
		bins.Reset("", q.Step, q.Agg, q.Metrics.List())
		totals.Sorted()[0].Downsample(&bins)
		bins.Points(&means)
		if means.Len() != steps || slices.ContainsFunc(means.Points(), func(p columnar.Point) bool { return means.Values(&p)[0] != nodes*1e9 }) {
			t.Errorf("at %d s: %d steps, want %d with one core per node", resolution, means.Len(), steps)
		}
	}
}

func TestPresenceHasExactlyItsSlots(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	present := presence{}
	var want [2][]int64 // by column
	for _, gap := range []int64{15, 15, 10, 60} {
		var spans []span
		for slot := int64(t0); slot < t0+day/10; {
			s := span{first: slot, gap: gap, slots: 1 + random.IntN(5), has: min(3, random.Uint32N(6))}
			spans = append(spans, s)
			for ; slot <= s.last(); slot += gap {
				for column := range want {
					if s.has>>column&1 != 0 {
						want[column] = append(want[column], slot)
					}
				}
			}
		}
		present.add(spans, len(want))
	}
	for column, slots := range want {
		slices.Sort(slots)
		if got := present.slotsOf(nil, column); !slices.Equal(got, slices.Compact(slots)) {
			t.Errorf("the %d slots of column %d are not those that were added", len(got), column)
		}
	}
}

func FuzzAdd(f *testing.F) {
	q := meansOfADay()
	record := records(f, q, 15)[0]
	for _, n := range []int{0, 3, 8, 13, 20, len(record) - 1, len(record)} {
		f.Add(record[:n])
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		totals := NewTotals(q)
		if _, err := totals.Add(record); err != nil && len(totals.Sorted()) > 0 {
			t.Errorf("a record with the error %v was added", err)
		}
		for _, total := range totals.Sorted() {
			if slices.ContainsFunc(total.present.slotsOf(nil, 0), func(slot int64) bool { return slot < q.From || slot > q.To }) {
				t.Error("a slot is outside the range")
			}
		}
	})
}
