package eval

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// randomNode returns a node with series that have jitter, gaps, resets, ends, NaN and infinities.
func randomNode(r *rand.Rand, name string) *Node {
	var m Memory
	for i := range 6 {
		s := labelled.Series{
			Labels:   labels.FromStrings(model.NameLabel, counter, "node", name, "namespace", strconv.Itoa(i%2), "pod", strconv.Itoa(i)),
			Interval: []time.Duration{slot, time.Minute}[r.IntN(2)],
		}
		v, odd := r.Float64()*100, r.IntN(3) == 0
		for t := begin + r.Int64N(200_000); t < begin+1800_000; t += s.Interval.Milliseconds() {
			v += float64(r.IntN(3)) * r.Float64() * 20
			p := aggregate.Point{T: t + r.Int64N(s.Interval.Milliseconds()/3), V: v}
			switch n := r.IntN(40); {
			case n < 4:
				t += int64(n) * s.Interval.Milliseconds()
				continue
			case n == 4:
				v = 0
			case n == 5:
				p.V = Absent()
			case n < 12 && odd:
				p.V = []float64{math.NaN(), math.Inf(1), math.Inf(-1)}[n%3]
			}
			s.Points = append(s.Points, p)
		}
		m.AddSeries(s)
	}
	return &Node{Sources: &m, Resolution: slot}
}

type seriesSet struct {
	all  []labelled.Series
	next int
}

func (s *seriesSet) Next() bool { s.next++; return s.next <= len(s.all) }

func (s *seriesSet) At() storage.Series {
	series := promql.Series{Metric: s.all[s.next-1].Labels}
	for _, p := range s.all[s.next-1].Points {
		series.Floats = append(series.Floats, promql.FPoint{T: p.T, F: p.V})
	}
	return promql.NewStorageSeries(series)
}

func (*seriesSet) Err() error { return nil }

func (*seriesSet) Warnings() annotations.Annotations { return nil }

// The engine reads the result of Select, so the test also shows that both operations add the same points.
func TestAggregateEqualsTheEngine(t *testing.T) {
	const lookback = time.Minute
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1e6, Timeout: time.Hour, LookbackDelta: lookback, Parser: parser.NewParser(parser.Options{})})
	functions := []aggregate.Function{
		"", "rate", "increase", "delta", "irate", "avg_over_time", "sum_over_time", "min_over_time", "max_over_time",
		"count_over_time", "present_over_time", "last_over_time", "changes", "resets", "deriv", "predict_linear", aggregate.Quantile,
	}
	compared := 0
	for seed := range 20 * len(functions) {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		nodes := []*Node{randomNode(r, "a"), randomNode(r, "b")}
		o := Operation{
			Kind: Aggregate, Matchers: matching(counter), Scope: []Scope{everything, {Namespaces: []string{"0", "1"}}}[r.IntN(2)],
			Start: begin + r.Int64N(600_000), End: begin + 2100_000, Step: 47 * time.Second, Function: functions[seed%len(functions)],
		}
		expr := counter
		if o.Function == "" {
			o.Lookback = lookback
		} else {
			o.Window = []time.Duration{30 * time.Second, time.Minute, 5 * time.Minute}[r.IntN(3)]
			if expr = fmt.Sprintf("%s(%s[%ds])", o.Function, counter, seconds(o.Window)); o.Function == "predict_linear" {
				o.Horizon, expr = 600, strings.TrimSuffix(expr, ")")+", 600)"
			}
			if o.Function == aggregate.Quantile {
				o.Quantile = []float64{0, 0.1, 0.5, 0.95, 1}[seed%5]
				expr = strings.Replace(expr, "(", fmt.Sprintf("(%v, ", o.Quantile), 1)
			}
			if r.IntN(4) == 0 {
				o.Lookback, expr = lookback, expr+" and "+counter
			}
		}
		if r.IntN(2) == 0 {
			o.Compare = aggregate.Comparison{Op: []string{"==", "!=", "<", "<=", ">", ">="}[r.IntN(6)], Number: []float64{0, 1, 77.7}[r.IntN(3)], Bool: r.IntN(2) == 0}
			expr = fmt.Sprintf("(%s) %s", expr, o.Compare)
		}
		if n := r.IntN(len(aggregate.Operators) + 1); n > 0 {
			o.Operator, o.Without, o.Grouping = aggregate.Operators[n-1], r.IntN(2) == 0, []string{[]string{"node", "namespace", "pod", "other"}[r.IntN(4)]}
			expr = fmt.Sprintf("%s %s (%s) (%s)", o.Operator, map[bool]string{false: "by", true: "without"}[o.Without], o.Grouping[0], expr)
		}
		querier := &storage.MockQuerier{SelectMockFunction: func(_ bool, h *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
			points := Operation{Kind: Select, Matchers: matchers, Scope: everything, Start: h.Start, End: h.End, Window: time.Duration(h.Range) * time.Millisecond}
			if h.Range == 0 {
				points.Lookback = lookback
			}
			return &seriesSet{all: run(t, points, nodes...).Series()}
		}}
		q, err := engine.NewRangeQuery(t.Context(), &storage.MockQueryable{MockQuerier: querier}, nil, expr, time.UnixMilli(o.Start), time.UnixMilli(o.End), o.Step)
		if err != nil {
			t.Fatal(err)
		}
		matrix, err := q.Exec(t.Context()).Matrix()
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]float64{}
		for _, s := range matrix {
			for _, p := range s.Floats {
				want[fmt.Sprint(labels.NewBuilder(s.Metric).Del(model.NameLabel).Labels(), p.T)] = p.F
			}
		}
		q.Close()
		for _, g := range run(t, o, nodes...).Groups() {
			for i, got := range g.Values {
				key := fmt.Sprint(labels.NewBuilder(g.Labels).Del(model.NameLabel).Labels(), o.Start+int64(i)*o.Step.Milliseconds())
				v, ok := want[key]
				equal := got == v || math.IsNaN(got) && math.IsNaN(v) || !math.IsInf(v, 0) && math.Abs(got-v) <= 1e-10*max(1, math.Abs(v))
				if ok == IsAbsent(got) || ok && !equal {
					t.Fatalf("seed %d, %s, %s: got %v (absent: %t), want %v (absent: %t)", seed, expr, key, got, IsAbsent(got), v, !ok)
				}
				delete(want, key)
				compared++
			}
		}
		if len(want) > 0 {
			t.Fatalf("seed %d, %s: the result lacks %v", seed, expr, want)
		}
	}
	if compared < 20_000 {
		t.Errorf("only %d values were compared", compared)
	}
}
