package usage

import (
	"fmt"
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// exact is the smallest of the values that a share of them do not exceed.
func exact(values []uint64, share float64) uint64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[int(math.Ceil(share*float64(len(sorted))))-1]
}

// near reports whether a quantile is the exact one, or up to a 64th more.
func near(got, want uint64) bool { return got >= want && got-want <= want/64 }

func TestQuantile(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	for name, draw := range map[string]func() uint64{
		"few values": func() uint64 { return dice.Uint64N(5) },
		"small":      func() uint64 { return dice.Uint64N(300) },
		"memory":     func() uint64 { return 100<<20 + dice.Uint64N(30<<20) },
		"any":        func() uint64 { return dice.Uint64() >> dice.UintN(64) },
		"highest":    func() uint64 { return math.MaxUint64 },
	} {
		t.Run(name, func(t *testing.T) {
			for _, n := range []int{1, 2, 19, 20, 21, 5760} {
				// Of two, one after the other, and in the order of a merge that goes down.
				var all []uint64
				var parts [2]Distribution
				for i := range n {
					v := draw()
					all = append(all, v)
					parts[i%2].Add(v)
				}
				var d Distribution
				d.Merge(&parts[1])
				d.Merge(&parts[0])
				if d.Len() != uint64(n) || d.Highest != slices.Max(all) {
					t.Fatalf("%d values up to %d, want %d up to %d", d.Len(), d.Highest, n, slices.Max(all))
				}
				for _, share := range []float64{0.01, 0.5, 0.95, 1} {
					if got, want := d.Quantile(share), exact(all, share); !near(got, want) {
						t.Errorf("%v of %d values: %d, want %d", share, n, got, want)
					}
				}
			}
		})
	}
}

// history is a node's stored chunks of two hours, block by block, and what its containers used.
type history struct {
	chunks      [][]byte
	cpu, memory map[Container][]uint64
}

const t0 = 1795230000 // a block's start

// record adds what a pod's containers use in a slot, counted from t0.
func (h *history) record(t *testing.T, pod model.PodRef, block int, dice *rand.Rand, containers ...string) {
	t.Helper()
	b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: t0 + int64(block)*model.BlockSeconds, Resolution: 15 * time.Second})
	for slot := range int64(60) {
		samples := make([]model.Sample, 1+len(containers))
		samples[0].Set(model.CPU, 1<<40) // of the pod itself, which does not count
		for i, name := range containers {
			of := Container{pod.Namespace, pod.Name, name}
			s := &samples[1+i]
			s.Name = name
			if dice.UintN(10) > 0 { // sometimes it is not known
				millicores := dice.Uint64N(2000)
				s.Set(model.CPU, millicores*1_000_000-min(millicores, 1)*dice.Uint64N(500_000))
				h.cpu[of] = append(h.cpu[of], millicores)
			}
			s.Set(model.WorkingSet, dice.Uint64N(1<<30))
			memory, _ := s.Get(model.WorkingSet)
			h.memory[of] = append(h.memory[of], memory)
		}
		if err := b.Append(t0+int64(block)*model.BlockSeconds+slot*15, samples); err != nil {
			t.Fatal(err)
		}
	}
	h.chunks = append(h.chunks, b.AppendChunk(nil))
}

func stored(chunks ...[]byte) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		shared := make([]byte, 0, 1<<16) // a ring uses its memory again
		for _, b := range chunks {
			if !yield(append(shared[:0], b...), nil) {
				return
			}
		}
	}
}

// read returns the use of each container, after encoding and decoding it.
func read(t testing.TB, q model.Query, chunks iter.Seq2[[]byte, error]) (map[Container]*Use, error) {
	t.Helper()
	all := map[Container]*Use{}
	_, failed := Blocks(q).Read(chunks, func(s *query.RunSeries) {
		container := Container{s.Namespace, s.Pod, s.Container}
		if all[container] == nil {
			all[container] = &Use{}
		}
		for i := range s.Runs {
			all[container].Add(&q, &s.Runs[i])
		}
	})
	for container, u := range all {
		decoded := &Use{}
		if got, err := decoded.Read(u.Append(nil, container)); err != nil || got != container {
			t.Fatal(got, err)
		}
		all[container] = decoded
	}
	return all, failed
}

func TestRead(t *testing.T) {
	h := &history{cpu: map[Container][]uint64{}, memory: map[Container][]uint64{}}
	dice := rand.New(rand.NewPCG(3, 4))
	for block := range 8 {
		h.record(t, model.PodRef{Namespace: "shop", Name: "cart", UID: "1"}, block, dice, "app", "proxy")
		if block >= 6 { // a quarter of the time
			h.record(t, model.PodRef{Namespace: "batch", Name: "job", UID: "2"}, block, dice, "main")
		}
	}
	// What was stored twice counts once.
	q := Query("", t0, t0+2*3600-1)
	all, err := read(t, q, stored(append(h.chunks, h.chunks[len(h.chunks)-1])...))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := len(all), len(h.memory); got != want {
		t.Fatalf("%d containers, want %d: %v", got, want, slices.Collect(maps.Keys(all)))
	}
	for of, u := range all {
		for what, of := range map[string]struct {
			got  *Distribution
			want []uint64
		}{"CPU": {&u.CPU, h.cpu[of]}, "memory": {&u.Memory, h.memory[of]}} {
			if of.got.Len() != uint64(len(of.want)) || of.got.Highest != slices.Max(of.want) || !near(of.got.Quantile(0.95), exact(of.want, 0.95)) {
				t.Errorf("%s: %d values, %d at 95 %%, at most %d; want %d, %d, %d", what, of.got.Len(), of.got.Quantile(0.95), of.got.Highest,
					len(of.want), exact(of.want, 0.95), slices.Max(of.want))
			}
		}
		if got, want := u.Covered(&q), map[string]float64{"cart": 1, "job": 0.25}[of.Pod]; got != want {
			t.Errorf("%v: covered %v, want %v", of, got, want)
		}
	}
}

// Of a time that is shorter than a chunk, only its slots count.
func TestPartOfBlock(t *testing.T) {
	h := &history{cpu: map[Container][]uint64{}, memory: map[Container][]uint64{}}
	h.record(t, model.PodRef{Namespace: "shop", Name: "cart"}, 0, rand.New(rand.NewPCG(5, 6)), "app")
	of := Container{"shop", "cart", "app"}
	for _, c := range []struct {
		from, to int64 // slots
		covered  float64
	}{{10, 13, 1}, {10, 10, 1}, {40, 79, 0.5}} {
		q := Query("", t0+15*c.from, t0+15*c.to+14)
		all, err := read(t, q, stored(h.chunks...))
		if err != nil || all[of] == nil {
			t.Fatal(all, err)
		}
		if got, want := all[of].Memory.Highest, slices.Max(h.memory[of][c.from:min(c.to+1, 60)]); got != want {
			t.Errorf("%+v: at most %d, want %d", c, got, want)
		}
		if got := all[of].Covered(&q); got != c.covered {
			t.Errorf("%+v: covered %v", c, got)
		}
	}
}

func TestUnreadableChunk(t *testing.T) {
	h := &history{cpu: map[Container][]uint64{}, memory: map[Container][]uint64{}}
	dice := rand.New(rand.NewPCG(7, 8))
	h.record(t, model.PodRef{Namespace: "shop", Name: "cart"}, 0, dice, "app")
	h.record(t, model.PodRef{Namespace: "shop", Name: "web"}, 0, dice, "app")
	broken := append(slices.Clip(h.chunks[0]), 0) // a slot that comes after itself
	all, err := read(t, Query("", t0, t0+899), stored(broken, h.chunks[1]))
	if err == nil || !strings.Contains(err.Error(), "corrupt") {
		t.Errorf("error %v", err)
	}
	if u := all[Container{"shop", "web", "app"}]; u == nil || u.Memory.Len() != 60 {
		t.Errorf("the other pod: %+v", u)
	}
}

// Whatever a node sends is an error or a use, and what Append has written can be read.
func FuzzRead(f *testing.F) {
	u := &Use{seen: 5}
	for _, v := range []uint64{0, 7, 7, 1 << 40} {
		u.CPU.Add(v)
	}
	f.Add(u.Append(nil, Container{"shop", "cart", "app"}))
	f.Add([]byte(strings.Repeat("\xff", 30)))
	f.Fuzz(func(t *testing.T, b []byte) {
		var got, again Use
		of, err := got.Read(b)
		if err != nil {
			return
		}
		named, err := again.Read(got.Append(nil, of))
		if err != nil || named != of || fmt.Sprint(again.CPU.Len(), again.Memory.Quantile(0.5)) != fmt.Sprint(got.CPU.Len(), got.Memory.Quantile(0.5)) {
			t.Errorf("%v %+v, then %v %+v, %v", of, got, named, again, err)
		}
	})
}
