package catalog

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

func runsOf(s *columnar.Series) *query.RunSeries {
	return &query.RunSeries{Runs: s.AppendRuns(nil, new(chunk.RunBuffer))}
}

// A core that is always busy never idles, though its seconds are measured in whole ones.
func TestBusyCores(t *testing.T) {
	account, err := budget.NewMemory(1<<30, 1<<30).Open(t.Context(), 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer account.Close()
	idle := derivedFamilies()[0]
	s := &columnar.Series{}
	s.Reset("", summary.Columns(model.CPUTotal))
	var points []aggregate.Point
	for i := range int64(40) {
		measured := 1000 + i*15 + i%3%2 // a second late at times
		var v model.Values
		v.Set(model.CPUTotal, uint64(i*15*2e9))
		v.Set(model.Measured, uint64(measured))
		s.Add(1000+i*15, 100, &v)
		points = append(points, aggregate.Point{T: measured * 1000, V: float64(i * 15 * 2)})
	}
	set := &seriesset.Set{Memory: account}
	if err := idle.Derived.Derive(labels.EmptyLabels(), nil, runsOf(s), points, Cores{{Cores: 2}}, aggregate.Intervals{{Length: 15 * time.Second}}, &storage.SelectHints{End: 1600_000}, set); err != nil {
		t.Fatal(err)
	}
	if len(set.Series) != 2 {
		t.Fatalf("%d series", len(set.Series))
	}
	for it := set.Series[0].Iterator(nil); it.Next() != chunkenc.ValNone; {
		if _, v := it.At(); v < 900 || v > 901 {
			t.Errorf("idle for %v s", v)
		}
	}
}

// A node that uses one core gains cores without a reboot, and loses them again.
func TestCoresChangeWithinOneBoot(t *testing.T) {
	account, err := budget.NewMemory(1<<30, 1<<30).Open(t.Context(), 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer account.Close()
	const boot, first = 100, 900_000 // Unix seconds
	s := &columnar.Series{}
	s.Reset("", summary.Columns(model.CPUTotal))
	var points []aggregate.Point
	for at := int64(first); at < first+450; at += 15 {
		var v model.Values
		v.Set(model.CPUTotal, uint64((at-boot)*1e9))
		v.Set(model.Measured, uint64(at))
		s.Add(at, boot, &v)
		points = append(points, aggregate.Point{T: at * 1000, V: float64(at - boot)})
	}
	cores := Cores{{Cores: 2}, {From: (first + 150) * 1000, Cores: 4}, {From: (first + 300) * 1000, Cores: 2}}
	for mode, busy := range []bool{false, true} {
		set := &seriesset.Set{Memory: account}
		hints := &storage.SelectHints{End: points[len(points)-1].T}
		err := derivedFamilies()[mode].Derived.Derive(labels.EmptyLabels(), nil, runsOf(s), points, cores, nil, hints, set)
		if err != nil || len(set.Series) != 4 {
			t.Fatalf("got %d series: %v", len(set.Series), err)
		}
		got := set.Series[0].Points()
		for i := 1; i < len(got); i++ {
			want := 15 / float64(cores.At(got[i].T))
			if !busy {
				want = 15 - want
			}
			if increase := got[i].V - got[i-1].V; increase != want {
				t.Errorf("busy=%t: at %d, the time grows by %v s, want %v", busy, got[i].T, increase, want)
			}
		}
		added := set.Series[3].Points()
		if last := added[len(added)-1]; added[0].T != cores[1].From || !last.IsStale() || last.T != cores[2].From {
			t.Errorf("the fourth core has the points %v", added)
		}
	}
}

// A store scrapes the idle time of a node that is saturated for an hour, and idle before and after.
func TestStoredIdleTimeNeverFalls(t *testing.T) {
	const slot, hour = 15_000, 3_600_000
	var estimates []aggregate.Point
	for at := int64(0); at < 3*hour; at += slot {
		idle := float64(min(at, hour)+max(0, at-2*hour)) / 1000
		estimates = append(estimates, aggregate.Point{T: at, V: idle - float64(at/slot%97)/100}) // up to a second low
	}
	var stored aggregate.Point
	for i, now := range estimates {
		start := now.T - 4*slot
		points := slices.DeleteFunc(slices.Clone(estimates[:i+1]), func(p aggregate.Point) bool { return p.T < start-IdleHistory.Milliseconds() })
		for j := 1; j < len(points); j++ {
			points[j].V = max(points[j].V, points[j-1].V) // as derive does
		}
		if points = storable(points, start); len(points) == 0 {
			if now.T < hour+IdleHistory.Milliseconds() || now.T > 2*hour {
				t.Fatalf("no sample at %d s, although the node was idle shortly before", now.T/1000)
			}
			continue
		}
		if newest := points[len(points)-1]; i > 0 && newest.V < stored.V {
			t.Fatalf("the idle time fell from %v to %v", stored, newest)
		}
		stored = points[len(points)-1]
	}
}
