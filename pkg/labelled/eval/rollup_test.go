package eval

import (
	"context"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const firstDay, daySeconds = 900_000_000, 24 * 3600

// A countedStore has counters that were scraped once a minute in some periods. It counts its selections and their points.
type countedStore struct {
	source  labelled.Source
	stored  period.Set
	series  []labelled.Series
	read    int
	selects int
}

func newCountedStore(series int, seconds int64) *countedStore {
	r := rand.New(rand.NewPCG(1, 2))
	s := &countedStore{source: labelled.Scrape, stored: period.Set{{From: firstDay, To: firstDay + seconds}}}
	for i := range series {
		one := labelled.Series{Labels: labels.FromStrings("__name__", "orders", "namespace", "shop", "pod", fmt.Sprint(i))}
		value := 0.0
		for at := int64(i%3) * seconds / 3; at < seconds; at += 60 {
			value += float64(r.IntN(3))
			p := aggregate.Point{T: (firstDay + at) * 1000, V: value}
			if r.IntN(50) == 0 {
				value = 0
				p = aggregate.Stale(p.T)
			}
			one.Points = append(one.Points, p)
		}
		s.series = append(s.series, one)
	}
	return s
}

func (s *countedStore) Collections(_ context.Context, p period.Period) ([]labelled.Collection, error) {
	return []labelled.Collection{{Source: s.source, Interval: labelled.ScrapeSlot, Enabled: s.stored.Within(p), Stored: s.stored.Within(p)}}, nil
}

func (s *countedStore) Select(_ context.Context, start, end int64, _ []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		s.selects++
		for _, whole := range s.series {
			part := whole
			part.Source = s.source
			part.Points = nil
			for _, p := range s.stored {
				part.Points = append(part.Points, aggregate.Between(aggregate.Between(whole.Points, start, end), p.From*1000, p.To*1000-1)...)
			}
			s.read += len(part.Points)
			if len(part.Points) > 0 && !yield(part, nil) {
				return
			}
		}
	}
}

// compare checks that rollups do not change a result, and returns the share of the points that is still read.
func (s *countedStore) compare(t *testing.T, rollups *RollupCache, o Operation) float64 {
	t.Helper()
	o.Kind = Aggregate
	o.Scraped = s.source == labelled.Scrape
	o.Matchers = matching("orders")
	o.Scope = Scope{AllNamespaces: true}
	o.Sources = []labelled.Source{s.source}
	s.read = 0
	got := run(t, o, &Node{Sources: s, Rollups: rollups}).Groups()
	read := s.read
	want := run(t, o, &Node{Sources: s}).Groups()
	isClose := func(a, b float64) bool { return IsAbsent(a) && IsAbsent(b) || math.Abs(a-b) <= 1e-12*math.Abs(b) }
	isEqual := func(a, b Group) bool { return a.Labels == b.Labels && slices.EqualFunc(a.Values, b.Values, isClose) }
	if len(want) == 0 || !slices.EqualFunc(got, want, isEqual) {
		t.Errorf("%s at %d: got %v, want %v", o.Function, o.End, got, want)
	}
	return float64(read) / float64(s.read-read)
}

func TestLongWindowsAreIncremental(t *testing.T) {
	for _, f := range []aggregate.Function{
		"rate", "increase", "delta", "last_over_time", "avg_over_time", "sum_over_time", "min_over_time", "max_over_time",
		"count_over_time", "present_over_time", "changes", "resets",
	} {
		s := newCountedStore(3, 6*daySeconds)
		rollups := NewRollupCache()
		at := func(second int64) Operation {
			return Operation{Function: f, Window: 4 * 24 * time.Hour, Start: (firstDay + second) * 1000, End: (firstDay + second) * 1000}
		}
		whole := s.stored
		lost := whole.Subtract(period.Set{{From: firstDay + 200_000, To: firstDay + 210_000}})
		for i, stored := range []period.Set{lost, whole, lost} {
			s.stored = stored
			now := int64(3+i)*daySeconds + 1800*int64(i)
			s.compare(t, rollups, at(now))
			if share := s.compare(t, rollups, at(now+60)); share > 0.1 {
				t.Errorf("%s: the next evaluation read %.2f of its window", f, share)
			}
		}
		graph := at(4 * daySeconds)
		graph.Step = time.Hour
		graph.End += 3 * graph.Step.Milliseconds()
		graph.Operator = aggregate.Avg
		s.compare(t, rollups, graph)
	}
}

func TestLongWindowOfTooManySeries(t *testing.T) {
	const end = (firstDay + 600) * 1000
	newCountedStore(maxRollupSeries+1, 600).compare(t, NewRollupCache(), Operation{Function: "increase", Window: minRollupWindow, Start: end, End: end, Operator: aggregate.Sum})
}

// increaseOver returns the increase over the first days of a store.
func increaseOver(days int64) Operation {
	end := (firstDay + days*daySeconds) * 1000
	return Operation{Function: "increase", Window: time.Duration(days) * 24 * time.Hour, Start: end, End: end}
}

func TestIncreaseOfSourceIsIncremental(t *testing.T) {
	rollups := NewRollupCache()
	newCountedStore(2, 6*daySeconds).compare(t, rollups, increaseOver(4)) // Scraped series with the same labels have other values.

	s := newCountedStore(3, 5*daySeconds)
	s.source = labelled.Cadvisor
	if share := s.compare(t, rollups, increaseOver(4)); share > 1 {
		t.Errorf("the first evaluation read %.2f of its window", share)
	}
	spans := spansOf(span{from: firstDay * 1000, to: increaseOver(4).End}, period.Set{{From: firstDay, To: firstDay + 4*daySeconds}})
	if limit := len(spans)/maxSpansPerRead + 2; s.selects > limit { // One selection is without rollups.
		t.Errorf("%d spans took %d selections, want at most %d", len(spans), s.selects, limit)
	}
	if share := s.compare(t, rollups, increaseOver(4)); share > 0.1 {
		t.Errorf("the next evaluation read %.2f of its window", share)
	}
}

func TestSourcesWithoutRollups(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Node, *Operation)
		ended  int64
	}{
		{name: "another function", change: func(_ *Node, o *Operation) { o.Function = "sum_over_time" }},
		{name: "a join", change: func(_ *Node, o *Operation) { o.Join = new(Join) }},
		{name: "the summary", change: func(_ *Node, o *Operation) { o.Summary = true }},
		{name: "two sources", change: func(_ *Node, o *Operation) { o.Sources = append(o.Sources, labelled.Kubelet) }},
		{name: "a rare source", change: func(n *Node, o *Operation) { n.storedReach = 2 * o.Window }},
		{name: "a vacancy", change: func(n *Node, _ *Operation) { n.vacancies = period.Set{{From: firstDay, To: firstDay + 60}} }},
		{name: "a departed node", change: func(*Node, *Operation) {}, ended: firstDay + 60},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := &Node{Rollups: NewRollupCache()}
			o := increaseOver(1)
			o.Sources = []labelled.Source{labelled.Cadvisor}
			if !n.usesRollups(&o, 0) {
				t.Fatal("a plain increase has no rollups")
			}
			c.change(n, &o)
			if n.usesRollups(&o, c.ended) {
				t.Error("the operation uses rollups")
			}
		})
	}
}
