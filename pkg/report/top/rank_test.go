package top

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const t0 = 1_500_000_300 // the start of a block

func request(of Level, seconds int64, limit int) Request {
	return Request{Period: period.Period{From: t0, To: t0 + seconds}, End: t0 + seconds - 15, Resolution: 15, Weighted: true, Of: of, Sort: CPU, By: Peak, Limit: limit}
}

// source returns a node with pods in ten namespaces. value returns the millicores and MiB of a pod, where
// pod 0 is the node itself, and 0 is no sample.
func source(t testing.TB, seconds int64, pods int, value func(pod int, slot int64) uint64) *state.Source {
	chunks := map[bool][][]byte{} // one for each block and pod
	for block := int64(t0); block < t0+seconds; block += model.BlockSeconds {
		for pod := range pods + 1 {
			h := chunk.Header{Block: block, Resolution: 15 * time.Second}
			s := model.Sample{Start: t0 - 1}
			if pod > 0 {
				h.Pod, s.Name = model.PodRef{Namespace: fmt.Sprint("team-", pod%10), Name: fmt.Sprintf("web%d-bcdfg", pod), UID: "1"}, "app"
			}
			b := chunk.NewBuilder(h)
			for slot := block; slot < min(block+model.BlockSeconds, t0+seconds); slot += 15 {
				if v := value(pod, (slot-t0)/15); v > 0 {
					s.Set(model.CPU, v*nanocores)
					s.Set(model.WorkingSet, v<<20)
					if err := b.Append(slot, []model.Sample{s}); err != nil {
						t.Fatal(err)
					}
				}
			}
			chunks[pod > 0] = append(chunks[pod > 0], b.AppendChunk(nil))
		}
	}
	return &state.Source{Node: "node", Chunks: func(q model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			perBlock := map[bool]int{false: 1, true: pods}[q.Pods]
			for i, b := range chunks[q.Pods] {
				block := t0 + int64(i/perBlock)*model.BlockSeconds
				if block <= q.To && block+model.BlockSeconds > q.From && !yield(b, nil) {
					return
				}
			}
		}
	}}
}

func records(t testing.TB, o *Operation, s *state.Source) (all [][]byte) {
	if err := o.Run(s, &state.Filter{}, func(b []byte) error { all = append(all, bytes.Clone(b)); return nil }); err != nil {
		t.Fatal(err)
	}
	return all
}

// rank ranks many nodes that send the same records. It also returns the highest memory that was taken.
func rank(t testing.TB, r Request, sent [][]byte, nodes int) (_ *Ranking, peak int64) {
	var used int64
	ranking, err := Rank(r, func(_ *Operation, only []string, add func(string, []byte) error) error {
		if only != nil && r.Of.grouped() {
			return ErrIncomplete
		}
		for i := range nodes {
			node := fmt.Sprint("node-", i)
			for _, b := range sent {
				if err := add(node, b); err != nil {
					return err
				}
			}
		}
		return nil
	}, func(n int64) error { used += n; peak = max(peak, used); return nil })
	if err != nil {
		t.Fatal(err)
	}
	return ranking, peak
}

func TestAbsence(t *testing.T) {
	for name, c := range map[string]struct {
		node, pod    string // a character for each slot
		change, last float64
	}{
		"steady":                {"11111", "22322", 1, 2},
		"the pod pauses":        {"11111", "22032", 3, 2},
		"the node pauses":       {"11011", "22032", 1, 2},
		"sampling starts later": {"00111", "00232", 1, 2},
		"the pod starts later":  {"11111", "00232", 3, 2},
		"the pod ends":          {"11111", "22320", 3, 0},
		"the node is late":      {"11000", "32000", 1, 2},
		"the node is dead":      {"10000", "30000", 3, 0},
	} {
		s := source(t, 75, 1, func(pod int, slot int64) uint64 { return uint64([]string{c.node, c.pod}[pod][slot] - '0') })
		for _, of := range []Level{Pods, Namespaces} {
			r := request(of, 75, 0)
			ranking, _ := rank(t, r, records(t, &Operation{Request: r}, s), 1)
			item, last := slices.Collect(ranking.All())[0], 0.0
			if item.CPU.Last != nil {
				last = *item.CPU.Last
			}
			if item.CPU.Change != c.change || last != c.last || item.Gone != (c.last == 0) {
				t.Errorf("%s, %s: change %v, last %v, gone %t; want %v and %v", name, of, item.CPU.Change, last, item.Gone, c.change, c.last)
			}
		}
	}
}

// Without bounds, as from a released agent, the peak of a group over two hours is that of means of two slots.
func TestPeakAndPercentile(t *testing.T) {
	s := source(t, 7200, 1, func(_ int, slot int64) uint64 { return 1 + uint64(slot%100) })
	for of, want := range map[Level][3]float64{Pods: {100, 94, 0}, Namespaces: {99.5, 93.5, 30}} {
		r := request(of, 7200, 0)
		ranking, _ := rank(t, r, records(t, &Operation{Request: r}, s), 1)
		stats := slices.Collect(ranking.All())[0].CPU
		if got := [3]float64{stats.Peak, stats.P95, float64(ranking.PeakStep)}; got != want {
			t.Errorf("%s: peak, p95 and their step are %v, want %v", of, got, want)
		}
	}
}

func TestMemoryFollowsTheLimit(t *testing.T) {
	r := request(Pods, 60, 5)
	sent := records(t, &Operation{Request: r}, source(t, 60, 30, func(pod int, _ int64) uint64 { return uint64(pod + 1) }))
	if len(sent) != r.Limit+1 {
		t.Errorf("a node sends %d records, want its %d best and its sum", len(sent), r.Limit)
	}
	ranking, peak := rank(t, r, sent, 5000)
	if first := slices.Collect(ranking.All())[0]; ranking.Total != 150_000 || first.CPU.Peak != 31 || peak > 10<<10 {
		t.Errorf("%d pods with a peak of %v take %d bytes", ranking.Total, first.CPU.Peak, peak)
	}
}

func TestDamagedRecords(t *testing.T) {
	s := source(t, 120, 1, func(_ int, slot int64) uint64 { return uint64(slot % 3) })
	for _, of := range []Level{Pods, Namespaces} {
		r, rejected := request(of, 120, 0), 0
		r.Step = 30
		sent := records(t, &Operation{Request: r, Curves: true, Bounds: true}, s)
		if of.grouped() {
			r.Shortlist = true
			r.Limit = 1
			sent = append(sent, records(t, &Operation{Request: r, Bounds: true, Synopses: true, MaximaOf: []int{cpu}}, s)...)
		}
		for _, b := range sent {
			for i := range b {
				for _, damaged := range [][]byte{b[:i], slices.Concat(b[:i], []byte{b[i] + 2}, b[i+1:]), slices.Concat(b[:i], []byte{0xff}, b[i:])} {
					ranking, err := Rank(r, func(_ *Operation, _ []string, add func(string, []byte) error) error { return add("node", damaged) }, func(int64) error { return nil })
					if err != nil {
						rejected++
					} else if items := slices.Collect(ranking.All()); len(items) > 1 {
						t.Fatalf("one record gives %d items", len(items))
					}
				}
			}
		}
		if rejected == 0 {
			t.Errorf("%s: no record was rejected", of)
		}
	}
}

func TestInvalidOperations(t *testing.T) {
	for name, edit := range map[string]func(*Request){
		"level": func(r *Request) { r.Of = "volumes" }, "resolution": func(r *Request) { r.Resolution = 0 }, "limit": func(r *Request) { r.Limit = -1 },
		"odd step": func(r *Request) { r.Step = 7 }, "many steps": func(r *Request) { r.Step, r.From = 15, 0 }, "period": func(r *Request) { r.From = -1 },
	} {
		o := Operation{Request: request(Pods, 60, 0)}
		if edit(&o.Request); o.Run(&state.Source{}, &state.Filter{}, nil) == nil {
			t.Errorf("%s: the operation is accepted", name)
		}
	}
}

// BenchmarkDay measures a node with 30 pods, and an aggregator with 5000 such nodes.
func BenchmarkDay(b *testing.B) {
	const day = 24 * 3600
	s := source(b, day, 30, func(pod int, _ int64) uint64 { return uint64(100+10*pod) + rand.Uint64N(50) })
	for _, r := range []Request{request(Pods, day, 100), request(Pods, day, 0), request(Namespaces, day, 100)} {
		name, sent := fmt.Sprintf("%s/limit=%d", r.Of, r.Limit), records(b, &Operation{Request: r, Bounds: true}, s)
		b.Run(name+"/node", func(b *testing.B) {
			for b.Loop() {
				b.ReportMetric(float64(len(slices.Concat(records(b, &Operation{Request: r, Bounds: true}, s)...))), "sent-B")
			}
		})
		b.Run(name+"/aggregator", func(b *testing.B) {
			for b.Loop() {
				_, peak := rank(b, r, sent, 5000)
				b.ReportMetric(float64(peak), "taken-B")
			}
		})
	}
}

// A slotRun is the slots of one interval from a second on, with their millicores.
type slotRun struct {
	from, interval int64
	values         []uint64
}

// sourceOf returns a node whose only pod has some runs of slots in the first block.
func sourceOf(t *testing.T, runs ...slotRun) *state.Source {
	chunks := map[bool][][]byte{}
	for _, run := range runs {
		for name, pod := range map[string]model.PodRef{"": {}, "app": {Namespace: "shop", Name: "web-bcdfg", UID: "1"}} {
			b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: t0, Resolution: time.Duration(run.interval) * time.Second})
			for i, v := range run.values {
				s := model.Sample{Name: name, Start: t0 - 1}
				s.Set(model.CPU, v*nanocores)
				if err := b.Append(t0+run.from+int64(i)*run.interval, []model.Sample{s}); err != nil {
					t.Fatal(err)
				}
			}
			chunks[name != ""] = append(chunks[name != ""], b.AppendChunk(nil))
		}
	}
	return &state.Source{Node: "node", Chunks: func(q model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			_ = slices.ContainsFunc(chunks[q.Pods], func(b []byte) bool { return !yield(b, nil) })
		}
	}}
}

func TestStoredIntervals(t *testing.T) {
	for name, c := range map[string]struct {
		runs       []slotRun
		mean, peak float64
		last       int64
	}{
		"15 s":         {[]slotRun{{0, 15, []uint64{1, 1, 9, 1, 1, 1, 1, 1}}}, 2, 9, 105},
		"60 s":         {[]slotRun{{0, 60, []uint64{1, 3}}}, 2, 3, 60},
		"5 min":        {[]slotRun{{0, 300, []uint64{4}}}, 4, 4, 0},
		"15 s to 60 s": {[]slotRun{{0, 15, []uint64{1, 1, 9, 1}}, {60, 60, []uint64{5}}}, 4, 9, 60},
		"60 s to 15 s": {[]slotRun{{0, 60, []uint64{5}}, {45, 15, []uint64{2, 1, 9, 1, 1}}}, 4, 9, 105},
	} {
		for _, of := range []Level{Nodes, Namespaces, Pods} {
			r := request(of, 120, 0)
			r.End = r.To - 1
			ranking, _ := rank(t, r, records(t, &Operation{Request: r, Bounds: true}, sourceOf(t, c.runs...)), 1)
			item := slices.Collect(ranking.All())[0]
			if item.CPU.Mean != c.mean || item.CPU.Peak != c.peak || item.Last != t0+c.last || item.Gone {
				t.Errorf("%s, %s: got %+v with %+v", name, of, item, item.CPU)
			}
		}
	}
}

func TestNodesWithDifferentIntervals(t *testing.T) {
	r := request(Namespaces, 60, 0)
	r.Step = 15
	o := &Operation{Request: r}
	fine := records(t, o, sourceOf(t, slotRun{0, 15, []uint64{1, 2, 3, 4}}))
	coarse := records(t, o, sourceOf(t, slotRun{0, 60, []uint64{10}}))
	ranking, _ := rank(t, r, slices.Concat(fine, coarse), 1)
	var got []float64
	for _, v := range ranking.Sum.CPU.Points {
		got = append(got, *v)
	}
	if mean := slices.Collect(ranking.All())[0].CPU.Mean; mean != 12.5 || !slices.Equal(got, []float64{11, 12, 13, 14}) {
		t.Errorf("got a mean of %v and the sums %v", mean, got)
	}
}

func TestLargeSumsSurviveTheRecord(t *testing.T) {
	const total = 1 << 70
	sent := summary{tracks: [2]track{memory: {total: total, curve: curve{values: []float64{total}}}}}
	r := request(Namespaces, 60, 0)
	got, err := r.read(r.appendRecord(nil, &sent))
	if err != nil || math.Abs(got.tracks[memory].total/total-1) > 1e-12 || math.Abs(got.tracks[memory].curve.at(0)/total-1) > 1e-12 {
		t.Errorf("got %+v, %v", got, err)
	}
}
