package top

import (
	"encoding/json"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A scrape has the chunks of one slot of a node.
type scrape struct {
	slot      int64
	own, pods [][]byte
}

func slotChunk(t testing.TB, pod model.PodRef, slot, interval int64, s model.Sample) []byte {
	b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: model.BlockOf(slot), Resolution: time.Duration(interval) * time.Second})
	if err := b.Append(slot, []model.Sample{s}); err != nil {
		t.Fatal(err)
	}
	return b.AppendChunk(nil)
}

// randomScrapes returns the scrapes of a node that joins, pauses and leaves, and whose pods come and go.
func randomScrapes(t *testing.T, random *rand.Rand, interval, end int64) (all []scrape) {
	sample := func(name string, start int64) (s model.Sample) {
		s.Name, s.Start = name, start
		s.Set(model.WorkingSet, uint64(1+random.IntN(1000))<<20)
		if random.IntN(20) > 0 {
			s.Set(model.CPU, uint64(random.IntN(1000))*nanocores)
		}
		return s
	}
	isUp := random.IntN(2) == 0
	var booted int64 = t0
	started := make([]int64, 4) // of each pod, or 0
	namespaces := random.Perm(8)
	for slot := int64(t0); slot <= end; slot += interval {
		if random.IntN(60) == 0 {
			isUp = !isUp
			booted = slot
		}
		s := scrape{slot: slot, own: [][]byte{slotChunk(t, model.PodRef{}, slot, interval, sample("", booted))}}
		for i := range started {
			if random.IntN(80) == 0 {
				started[i] = slot * int64(random.IntN(2))
			}
			if started[i] != 0 {
				pod := model.PodRef{Namespace: fmt.Sprint("team-", namespaces[i/2]), Name: fmt.Sprint("pod-", i), UID: "1"}
				s.pods = append(s.pods, slotChunk(t, pod, slot, interval, sample("app", started[i])))
			}
		}
		if isUp {
			all = append(all, s)
		}
	}
	return all
}

func sourceOfScrapes(node string, scrapes []scrape) *state.Source {
	return &state.Source{Node: node, Chunks: func(q model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			for _, s := range scrapes {
				if s.slot < q.From || s.slot > q.To {
					continue
				}
				chunks := s.own
				if q.Pods {
					chunks = s.pods
				}
				for _, b := range chunks {
					if !yield(b, nil) {
						return
					}
				}
			}
		}
	}}
}

// rankWith returns a ranking as JSON. The cache serves the nodes in cached.
func rankWith(t testing.TB, r Request, c *Cache, cached []string, nodes map[string][]scrape) (_ string, overlap *Overlap) {
	ranking, err := Rank(r, func(o *Operation, _ []string, add func(string, []byte) error) (err error) {
		if len(o.Probes) > 0 {
			return ErrIncomplete
		}
		if len(cached) > 0 {
			run := c.Run(o, &state.Filter{}, add)
			for _, node := range cached {
				if err := run.Add(&state.Source{Node: node}); err != nil {
					return err
				}
			}
			if overlap, err = run.End(); err != nil {
				return err
			}
		}
		for node, scrapes := range nodes {
			if slices.Contains(cached, node) {
				continue
			}
			for _, record := range records(t, o, sourceOfScrapes(node, scrapes)) {
				if overlap != nil {
					record, _ = overlap.Subtract(node, record)
				}
				if err := add(node, record); err != nil {
					return err
				}
			}
		}
		return nil
	}, func(int64) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	ranking.Items = slices.Collect(ranking.All())
	text, err := json.Marshal(ranking.Result)
	if err != nil {
		t.Fatal(err)
	}
	return string(text), overlap
}

// The cache has all slots of two nodes, which arrive partly late and repeatedly, and some slots of two others.
func TestCacheEqualsTheNodes(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		interval := []int64{15, 15, 60}[seed%3]
		end := t0 + interval*random.Int64N(2*CacheSeconds/interval)
		cached, nodes := []string{"a", "b"}, map[string][]scrape{}
		for _, node := range []string{"a", "b", "c", "d"} {
			nodes[node] = randomScrapes(t, random, interval, end)
		}
		c := NewCache(interval)
		add := func(node string, wants func(slot int64) bool) {
			for _, s := range nodes[node] {
				if !wants(s.slot) {
					continue
				}
				if err := c.Add(node, period.Period{From: s.slot, To: s.slot + interval}, s.own, s.pods); err != nil {
					t.Fatal(err)
				}
			}
		}
		for slot := int64(t0); slot <= end; slot += interval {
			c.Advance(slot)
			for _, node := range []string{"a", "b", "c"} {
				add(node, func(at int64) bool { return at == slot && random.IntN(10) > 0 })
			}
		}
		for _, node := range cached {
			add(node, func(int64) bool { return true })
		}
		if n := c.nodes["c"]; n != nil { // The node has lost a part of its tail.
			lostFrom := c.tailOf(n).From + interval*random.Int64N(tailSlots+1)
			nodes["c"] = slices.DeleteFunc(nodes["c"], func(s scrape) bool { return s.slot >= lostFrom })
		}
		for _, of := range []Level{Nodes, Namespaces} {
			from := end - 3600 + random.Int64N(60)
			r := Request{Period: period.Period{From: from, To: end + 10}, End: end, Resolution: interval, Of: of, Sort: Memory, By: Change, Step: 60, P95OfSlots: seed%2 == 0}
			want, _ := rankWith(t, r, nil, nil, nodes)
			got, overlap := rankWith(t, r, c, cached, nodes)
			if got != want {
				t.Fatalf("seed %d, %s:\ngot  %s\nwant %s", seed, of, got, want)
			}
			if overlap != nil && (overlap.Overcounts() || overlap.NeedsProbes()) {
				t.Errorf("seed %d: the ranking counts as unusable", seed)
			}
		}
	}
}

func steadyScrape(t testing.TB, slot, interval int64, pods int, namespace func(pod int) int) scrape {
	var sample model.Sample
	sample.Set(model.CPU, uint64(slot%97)*nanocores)
	sample.Set(model.WorkingSet, 1<<20)
	s := scrape{slot: slot, own: [][]byte{slotChunk(t, model.PodRef{}, slot, interval, sample)}}
	sample.Name = "app"
	for i := range pods {
		pod := model.PodRef{Namespace: fmt.Sprint("team-", namespace(i)), Name: fmt.Sprint("checkout-5dc9c6f44c-", i), UID: "1"}
		s.pods = append(s.pods, slotChunk(t, pod, slot, interval, sample))
	}
	return s
}

func TestCacheReportsWhatItCannotServe(t *testing.T) {
	first := func(int) int { return 0 }
	usual := steadyScrape(t, t0, 15, 1, first)
	finer := []scrape{steadyScrape(t, t0, 5, 1, first), steadyScrape(t, t0+5, 5, 1, first)}
	slot := period.Period{From: t0, To: t0 + 15}
	c := NewCache(15)
	c.Advance(t0)
	for name, s := range map[string]scrape{
		"another interval": finer[0],
		"too many pods":    steadyScrape(t, t0, 15, maxCachedPodsPerNode+1, first),
		"a corrupt chunk":  {own: usual.own, pods: [][]byte{usual.pods[0], {1}}},
	} {
		if err := c.Add("a", slot, s.own, s.pods); err == nil || len(c.Sampled("a", slot)) > 0 {
			t.Errorf("%s: got the error %v and the slots %v", name, err, c.Sampled("a", slot))
		}
	}
	const end = t0 + tailSlots*15
	for at := int64(t0); at <= end; at += 15 {
		c.Advance(at)
		s := steadyScrape(t, at, 15, 1, first)
		if err := c.Add("lost", period.Period{From: at, To: at + 15}, s.own, s.pods); err != nil {
			t.Fatal(err)
		}
	}
	r := request(Namespaces, 15, 0)
	r.To = end + 1
	r.End = end
	if _, overlap := rankWith(t, r, c, []string{"a"}, map[string][]scrape{"lost": nil}); !overlap.Overcounts() {
		t.Error("the samples of a node that has lost them go unnoticed")
	}
	if _, overlap := rankWith(t, r, c, []string{"a"}, map[string][]scrape{"finer": finer}); !overlap.NeedsProbes() {
		t.Error("a shorter interval goes unnoticed")
	}
}

// BenchmarkCache has 5000 nodes with 30 pods each, in 1000 namespaces.
func BenchmarkCache(b *testing.B) {
	const nodes = 5000
	c := NewCache(15)
	end := int64(t0)
	addSlot := func(b *testing.B) {
		b.StopTimer()
		end += 15
		var scrapes []scrape
		for i := range 50 {
			scrapes = append(scrapes, steadyScrape(b, end, 15, 30, func(pod int) int { return (20*i + pod) % 1000 }))
		}
		b.StartTimer()
		c.Advance(end)
		for i := range nodes {
			s := scrapes[i%len(scrapes)]
			if err := c.Add(fmt.Sprint("node-", i), period.Period{From: end, To: end + 15}, s.own, s.pods); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.Run("slot", func(b *testing.B) {
		for b.Loop() {
			addSlot(b)
		}
	})
	b.Run("namespaces", func(b *testing.B) {
		o := &Operation{Request: Request{Period: period.Period{From: end - 3600, To: end + 1}, End: end, Resolution: 15, Weighted: true, Of: Namespaces, Step: 30}, Bounds: true}
		for b.Loop() {
			run := c.Run(o, &state.Filter{}, func(string, []byte) error { return nil })
			for i := range nodes {
				if err := run.Add(&state.Source{Node: fmt.Sprint("node-", i)}); err != nil {
					b.Fatal(err)
				}
			}
			if _, err := run.End(); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkCachedNodes ranks an hour of 5000 nodes, with the step that the page has for them.
func BenchmarkCachedNodes(b *testing.B) {
	const end = t0 + 3600
	var nodes []string
	for i := range 5000 {
		nodes = append(nodes, fmt.Sprint("node-", i))
	}
	c := NewCache(15)
	for slot := int64(t0); slot <= end; slot += 15 {
		c.Advance(slot)
		s := steadyScrape(b, slot, 15, 0, nil)
		for _, node := range nodes {
			if err := c.Add(node, period.Period{From: slot, To: slot + 15}, s.own, nil); err != nil {
				b.Fatal(err)
			}
		}
	}
	r := Request{Period: period.Period{From: t0, To: end + 1}, End: end, Resolution: 15, Of: Nodes, Sort: CPU, By: Last, Step: 300}
	b.ReportAllocs()
	for b.Loop() {
		rankWith(b, r, c, nodes, nil)
	}
}
