package ring_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// These tests compare a ring of packs, which skips data, with a ring of rows.

func mustAppend(t *testing.T, slot int64, s *model.Scrape, agents ...*agent) {
	t.Helper()
	for _, a := range agents {
		if err := a.ring.Append(slot, s); err != nil {
			t.Fatal(err)
		}
	}
}

// sizeOfChunks returns the bytes that a ring yields for a query.
func sizeOfChunks(t *testing.T, r *ring.Ring, q model.Query) (size int) {
	t.Helper()
	for b, err := range r.Chunks(t.Context(), q) {
		if err != nil {
			t.Fatal(err)
		}
		size += len(b)
	}
	return size
}

func TestSkippingChangesNoResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds = 3 * model.BlockSeconds
		atBase()
		rng := rand.New(rand.NewPCG(3, 125))
		load := newWorkload(rng, 8)
		rows, columns := newAgent(t, "n"), newAgent(t, "n")
		rows.restartWith(chunk.Rows)
		for _, from := range []int64{base, base + seconds - 1200} { // The clock jumps back, so that blocks overlap.
			for slot := from; slot <= base+seconds; slot += 60 {
				mustAppend(t, slot, manyPods(load.next(slot)), rows, columns)
			}
		}
		holder := newAgent(t, "holder") // Copies have no index.
		holder.fetch(t, rows)()
		for i := range 60 {
			if i == 30 {
				columns.restartWith(chunk.Columns)
			}
			q := randomQuery(rng, seconds)
			switch i % 3 {
			case 0:
				q.Where = q.Where.And(model.NamespaceLabel, []string{pick(rng, namespaces), pick(rng, namespaces)})
			case 1:
				q.Where = q.Where.With(model.Equal(model.ContainerLabel, ""))
			case 2:
				q = model.Query{From: q.From, To: q.To, Metrics: model.MetricsOf(model.Measured)}
			}
			if !slices.Equal(transcriptOf(t, columns.history().Reader, q), transcriptOf(t, holder.history().Reader, q)) {
				t.Fatalf("another result for %+v", q)
			}
		}
	})
}

// sampleOf returns a sample with CPU and a working set.
func sampleOf(name string, start int64, value uint64) model.Sample {
	s := model.Sample{Name: name, Start: start}
	s.Set(model.CPU, value)
	s.Set(model.WorkingSet, 2*value)
	return s
}

// withoutCPU returns the sample of a container that has just started.
func withoutCPU(name string, start int64) model.Sample {
	s := sampleOf(name, start, 5)
	s.Unset(model.CPU)
	return s
}

func TestSumsSkipOnlyCoveredColumns(t *testing.T) {
	const old, middle = base - 100, base + 300
	own, app := sampleOf("", old, 1000), sampleOf("app", old+2, 10)
	pod := func(uid string, samples ...model.Sample) model.PodSamples {
		return model.PodSamples{Pod: model.PodRef{Namespace: "shop", Name: "web", UID: uid}, Samples: samples}
	}
	usual := pod("1", own, app)
	namesake := pod("2", withoutCPU("app", middle))
	for _, c := range []struct {
		name string
		// inMiddle replaces the usual pod in one slot.
		inMiddle []model.PodSamples
		// again, if not nil, is stored for that slot in another block.
		again []model.PodSamples
		// others is the number of pods that precede it.
		others int
		where  *model.Selector
		skips  bool
	}{
		{name: "a steady pod", inMiddle: []model.PodSamples{usual}, skips: true},
		{name: "an absent pod", skips: true},
		{name: "a brief container", inMiddle: []model.PodSamples{pod("1", own, withoutCPU("agent", middle), app)}, skips: true},
		{name: "an absent container", inMiddle: []model.PodSamples{pod("1", own)}},
		{name: "an absent value", inMiddle: []model.PodSamples{pod("1", own, withoutCPU("app", app.Start))}},
		{name: "a restart", inMiddle: []model.PodSamples{pod("1", own, app, withoutCPU("app", middle))}},
		{name: "a pod younger than its container", inMiddle: []model.PodSamples{pod("1", sampleOf("", middle, 7), app)}},
		{name: "a namesake", inMiddle: []model.PodSamples{usual, namesake}},
		{name: "a namesake in the next pack", inMiddle: []model.PodSamples{usual, namesake}, others: chunk.PackSize - 1},
		{name: "overlapping blocks", inMiddle: []model.PodSamples{usual}, again: []model.PodSamples{namesake}},
		{name: "an excluded container", inMiddle: []model.PodSamples{usual}, where: model.Select(model.Not(model.Equal(model.ContainerLabel, "app")))},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				atBase()
				rows, columns := newAgent(t, "n"), newAgent(t, "n")
				rows.restartWith(chunk.Rows)
				others := []model.PodSamples{{Samples: []model.Sample{own}}}
				for i := range c.others {
					others = append(others, model.PodSamples{Pod: model.PodRef{Namespace: "bank", Name: fmt.Sprint("pod-", 10+i)}, Samples: usual.Samples})
				}
				for slot := int64(base); slot <= base+model.BlockSeconds; slot += 60 {
					pods := []model.PodSamples{usual}
					if slot == middle {
						pods = c.inMiddle
					}
					mustAppend(t, slot, &model.Scrape{Groups: slices.Concat(others, pods)}, rows, columns)
				}
				if c.again != nil {
					mustAppend(t, middle, &model.Scrape{Groups: c.again}, rows, columns)
				}

				all := model.Query{Pods: true, Where: c.where, From: base, To: base + model.BlockSeconds - 1, Metrics: model.MetricsOf(model.CPU, model.WorkingSet)}
				sum, hinted := all, all
				sum.Sum = true
				hinted.WillSum = true
				if !slices.Equal(transcriptOf(t, columns.history().Reader, sum), transcriptOf(t, rows.history().Reader, sum)) {
					t.Error("the sums differ")
				}
				for _, q := range []model.Query{sum, hinted} {
					if skips := sizeOfChunks(t, columns.ring, q) < sizeOfChunks(t, columns.ring, all); skips != c.skips {
						t.Errorf("%+v skips columns: %v, want %v", q, skips, c.skips)
					}
				}
			})
		})
	}
}
