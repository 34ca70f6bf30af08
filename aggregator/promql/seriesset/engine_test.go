package seriesset

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// one is a storage that has one series.
type one struct {
	storage.LabelQuerier
	series *Series
}

func (o one) Querier(int64, int64) (storage.Querier, error) { return o, nil }

func (one) Close() error { return nil }

func (o one) Select(context.Context, bool, *storage.SelectHints, ...*labels.Matcher) storage.SeriesSet {
	return &Set{Series: []*Series{o.series}}
}

// walk is a counter or a gauge with gaps, new beginnings and odd times.
func walk(r *rand.Rand) []aggregate.Point {
	var points []aggregate.Point
	p := aggregate.Point{T: 1_000_000 + r.Int64N(1000)*1000, V: r.Float64() * 1e6}
	for range 200 {
		points = append(points, p)
		p.T += []int64{1000, 10_000, 14_000, 15_000, 16_000, 90_000}[r.IntN(6)]
		if p.V += r.ExpFloat64() * 10; r.IntN(30) == 0 {
			p.V = r.Float64() * 5
		}
	}
	return points
}

// Nodes compute the same as Prometheus' engine.
func TestFunctionsAsTheEngine(t *testing.T) {
	engine := promql.NewEngine(promql.EngineOpts{
		Logger: slog.New(slog.DiscardHandler), MaxSamples: 1e6, Timeout: time.Minute, LookbackDelta: time.Minute, Parser: parser.NewParser(parser.Options{}),
	})
	r := rand.New(rand.NewPCG(1, 2))
	compared := 0
	for round := range 300 {
		points := walk(r)
		start, step, n := points[0].T-r.Int64N(100_000), 1000+r.Int64N(60_000), 50+r.IntN(100)
		for _, name := range []string{
			"", "last_over_time", "rate", "increase", "delta", "irate", "avg_over_time", "sum_over_time", "min_over_time", "max_over_time", "count_over_time", "present_over_time",
			"changes", "resets", "deriv",
		} {
			window, text := time.Minute, "x"
			if name != "" {
				window = time.Duration(1+r.IntN(600)) * time.Second
				text = fmt.Sprintf("%s(x[%ds])", name, window/time.Second)
			}
			f, err := aggregate.ParseFunction(name)
			if err != nil {
				t.Fatal(err)
			}
			got := map[int64]float64{}
			steps := make([]float64, n)
			f.Steps(steps, points, start, step, window.Milliseconds(), 0)
			for i, v := range steps {
				if !math.IsNaN(v) {
					got[start+int64(i)*step] = v
				}
			}
			q, err := engine.NewRangeQuery(t.Context(), one{series: Sampled(labels.FromStrings("a", "b"), points)}, nil, text,
				time.UnixMilli(start), time.UnixMilli(start+int64(n-1)*step), time.Duration(step)*time.Millisecond)
			if err != nil {
				t.Fatal(err)
			}
			result := q.Exec(t.Context())
			want, err := result.Matrix()
			if err != nil {
				t.Fatal(err)
			}
			if len(want) > 0 {
				for _, p := range want[0].Floats {
					v, ok := got[p.T]
					if !ok || math.Abs(v-p.F) > 1e-9*max(1, math.Abs(p.F)) {
						t.Fatalf("round %d, %s at %d: %v, %v, want %v", round, text, p.T, v, ok, p.F)
					}
					delete(got, p.T)
					compared++
				}
			}
			if len(got) > 0 {
				t.Fatalf("round %d, %s: the engine has no values where there are %v", round, text, got)
			}
			q.Close()
		}
	}
	if compared < 100_000 {
		t.Errorf("only %d values were compared", compared)
	}
}
