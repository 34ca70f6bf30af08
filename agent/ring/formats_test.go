package ring_test

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

func (a *agent) restartWith(format chunk.Format) {
	a.stop()
	a.cfg.Format = format
	a.start()
}

// formats returns those of the chunks of pods, in the order of time.
func (a *agent) formats(t *testing.T) (all []chunk.Format) {
	for b, err := range a.history().Chunks(t.Context(), model.Query{Pods: true, To: 1 << 40}) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, chunk.Format(b[0]))
	}
	return slices.Compact(all)
}

// manyPods repeats the pods of a scrape under other names, so that they fill several packs.
func manyPods(s *model.Scrape) *model.Scrape {
	for _, g := range slices.Clone(s.Groups) {
		for i := 0; i < 8 && g.Pod.Name != ""; i++ {
			twin := g
			twin.Pod.Name = fmt.Sprint("twin-", i, "-", g.Pod.Name)
			s.Groups = append(s.Groups, twin)
		}
	}
	slices.SortStableFunc(s.Groups, func(a, b model.PodSamples) int { return a.Pod.Compare(b.Pod) })
	return s
}

func randomQuery(rng *rand.Rand, seconds int64) model.Query {
	q := model.Query{Pods: true, From: base + rng.Int64N(seconds)}
	q.To = q.From + rng.Int64N(seconds)
	q.Metrics = model.MetricsOf(model.Metric(rng.IntN(6)), pick(rng, model.Metrics(stored).List()))
	if rng.IntN(2) == 0 {
		q.Namespace = pick(rng, namespaces)
		q.Pod = pick(rng, append([]string{"", "", ""}, podNames...))
	}
	switch rng.IntN(6) {
	case 0:
		q.Sum = true
	case 1:
		q.NoOwn = true
	case 2:
		q.Where = model.Select(model.Present(model.ContainerLabel))
	case 3:
		q.Where = q.Where.And(model.PodLabel, []string{pick(rng, podNames)})
	}
	return q
}

// A transcript lists the results of a query.
type transcript []string

func (r *transcript) Chunk(b []byte) error { return r.Binned(b, nil) }

func (r *transcript) Binned(values, weights []byte) error {
	*r = append(*r, string(values), string(weights))
	return nil
}

func (r *transcript) addSeries(s *query.Series) {
	for _, p := range s.Points() {
		*r = append(*r, fmt.Sprint(s.Namespace, s.Pod, s.Container, p.Slot, p.Start(), p.Has, s.Values(&p)))
	}
}

func (r *transcript) addRuns(s *query.RunSeries, columns []model.Metric) {
	var points columnar.Series
	points.Reset("", columns)
	points.AddRuns(s.Runs)
	r.addSeries(&query.Series{Entity: s.Entity, Series: &points})
}

// transcriptOf runs a query in each way in which an agent reads samples.
func transcriptOf(t *testing.T, from ring.Reader, q model.Query) (r transcript) {
	check := func(err error) {
		if err != nil {
			t.Fatalf("%+v: %v", q, err)
		}
	}
	chunks := func(q model.Query) iter.Seq2[[]byte, error] { return from.Chunks(t.Context(), q) }
	blocks := query.Blocks{Query: q, Columns: q.Metrics.List()}
	_, err := blocks.Read(chunks(q), func(s *query.RunSeries) { r.addRuns(s, blocks.Columns) })
	check(err)
	check(new(query.Stored{Chunks: chunks}).Read(query.Request{Query: q}, q.Metrics.List(), func(series *query.Reader) error {
		for s := range series.Series() {
			r.addSeries(s)
		}
		return nil
	}))
	q.Agg = model.Max
	for _, q.Step = range []int64{0, 300} {
		sent := columnar.NewPushdown(q, &r)
		for b, err := range chunks(q) {
			check(err)
			check(sent.Add(b))
		}
		check(sent.End())
	}
	return r
}

func TestFormatsGiveTheSameResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds = 4*model.BlockSeconds + 120
		atBase()
		rng := rand.New(rand.NewPCG(1, 98))
		load := newWorkload(rng, 6)
		rows, columns, mixed := newAgent(t, "n"), newAgent(t, "n"), newAgent(t, "n")
		holder, oldHolder := newAgent(t, "holder"), newAgent(t, "old")
		for _, a := range []*agent{rows, mixed, oldHolder} {
			a.restartWith(chunk.Rows)
		}
		for slot := int64(base); slot < base+seconds; slot += 60 {
			if slot == base+2*model.BlockSeconds {
				mixed.restartWith(chunk.Columns)
			}
			scrape := manyPods(load.next(slot))
			for _, a := range []*agent{rows, columns, mixed} {
				if err := a.ring.Append(slot, scrape); err != nil {
					t.Fatal(err)
				}
			}
		}
		compare := func(name string, a *agent, formats ...chunk.Format) {
			if got := a.formats(t); !slices.Equal(got, formats) {
				t.Errorf("%s has the formats %v, want %v", name, got, formats)
			}
			for range 30 {
				q := randomQuery(rng, seconds)
				if !slices.Equal(transcriptOf(t, a.history().Reader, q), transcriptOf(t, rows.history().Reader, q)) {
					t.Fatalf("%s has another result for %+v", name, q)
				}
			}
		}
		compare("a new ring", columns, chunk.Columns, chunk.Rows)
		compare("an updated ring", mixed, chunk.Rows, chunk.Columns, chunk.Rows)
		stop := holder.fetch(t, mixed)
		compare("its copy", holder, chunk.Rows, chunk.Columns, chunk.Rows)
		stop()
		oldHolder.fetch(t, holder)()
		compare("a holder that needs rows", oldHolder, chunk.Rows)
		for _, a := range []*agent{mixed, holder} {
			a.restartWith(chunk.Rows)
			compare(a.cfg.Node+" before a rollback", a, chunk.Rows)
		}
	})
}

func TestSpanSkipsOtherPods(t *testing.T) {
	for _, format := range []chunk.Format{chunk.Rows, chunk.Columns} {
		synctest.Test(t, func(t *testing.T) {
			a := newAgent(t, "n")
			a.restartWith(format)
			load := newWorkload(rand.New(rand.NewPCG(2, 98)), 6)
			for slot := int64(base); slot <= base+model.BlockSeconds; slot += 60 {
				if err := a.ring.Append(slot, manyPods(load.next(slot))); err != nil {
					t.Fatal(err)
				}
			}
			q := model.Query{Pods: true, To: 1 << 40}
			all, _ := a.ring.Pods(t.Context(), q)
			q.Span = model.PodSpan{First: all[len(all)/4], Last: all[len(all)/2]}
			q.Span.First.UID, q.Span.Last.UID = "", ""
			want := slices.DeleteFunc(all, func(p model.PodRef) bool { return !q.Span.Has(p.Namespace, p.Name) })
			if got, err := a.ring.Pods(t.Context(), q); err != nil || !slices.Equal(got, want) {
				t.Errorf("format %d: got %v, %v; want %v", format, got, err, want)
			}
		})
	}
}
