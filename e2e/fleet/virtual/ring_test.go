package virtual

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// An id is of one entity in one slot, a row what it has there.
type id struct {
	slot      int64
	ref       model.PodRef
	container string
}

type row struct {
	start   int64
	present uint32
	values  [model.NumMetrics]uint64
}

func rowOf(s *model.Sample) row {
	r := row{start: s.Start, present: s.Present()}
	for m := range model.NumMetrics {
		if x, ok := s.Get(m); ok {
			r.values[m] = x
		}
	}
	return r
}

// decoded are the rows of all chunks that a query yields, by key.
func decoded(t *testing.T, r *ring, q model.Query) map[id]row {
	t.Helper()
	rows := map[id]row{}
	var d chunk.Decoder
	before := int64(0)
	for b, err := range r.Chunks(t.Context(), q) {
		if err != nil {
			t.Fatal(err)
		}
		c, err := chunk.Parse(b)
		if err != nil {
			t.Fatal(err)
		}
		if c.Block < before {
			t.Fatalf("block %d after %d", c.Block, before)
		}
		before = c.Block
		for d.Reset(c); d.Next(); {
			s := d.Row()
			k := id{s.Slot, c.Pod, s.Name}
			if _, twice := rows[k]; twice {
				t.Fatalf("%+v comes twice", k)
			}
			rows[k] = rowOf(&s.Sample)
		}
		if d.Err() != nil {
			t.Fatal(d.Err())
		}
	}
	return rows
}

// truthRows are the rows of a truth, of the node or of pods.
func truthRows(t *testing.T, r *ring, from, to int64, pods bool) map[id]row {
	t.Helper()
	truth := r.truth(from, to)
	rows := map[id]row{}
	for _, s := range truth.Slots {
		for _, e := range s.Entities {
			if (e.Pod != "") != pods {
				continue
			}
			if (s.Form == "full") != hasStorage(&e) {
				t.Fatalf("slot %d is %s, and has %v", s.Slot, s.Form, e.Values)
			}
			got := row{start: e.Start}
			for name, x := range e.Values {
				m, err := model.ParseMetric(name)
				if err != nil {
					t.Fatal(err)
				}
				got.present |= 1 << m
				got.values[m] = x
			}
			rows[id{s.Slot, model.PodRef{Namespace: e.Namespace, Name: e.Pod, UID: e.UID}, e.Container}] = got
		}
	}
	return rows
}

func hasStorage(e *standin.TruthEntity) bool {
	for _, m := range []string{"rootfs", "logs", "ephemeral"} {
		if _, ok := e.Values[m]; ok {
			return true
		}
	}
	return false
}

// Chunks say what was measured: for random nodes and times, in blocks that are
// closed and in the one that is open, slot by slot.
func TestChunksAreTrue(t *testing.T) {
	t.Parallel()
	minutely := configOf(100)
	minutely.Resolution, minutely.life = time.Minute, shortLife
	minutes := castOf(t, minutely)
	if err := minutes.play(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []*cast{playedCast(t), minutes} {
		cfg := c.cfg
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			compared := 0
			for range 12 {
				time.Sleep(time.Duration(rng.Int64N(int64(5 * time.Hour))))
				r := newRing(c, rng.IntN(cfg.Nodes))
				newest := r.newest()
				// Up to the newest slot, or earlier.
				to := newest - rng.Int64N(2)*rng.Int64N(86000)
				from := to - rng.Int64N(3000)
				for _, pods := range []bool{false, true} {
					want := truthRows(t, r, from, to, pods)
					got := decoded(t, r, model.Query{Pods: pods, From: from, To: to})
					maps.DeleteFunc(got, func(k id, _ row) bool { return k.slot < from || k.slot > to })
					if !maps.Equal(got, want) {
						t.Fatalf("%s at %d, slots %d to %d: %d rows, want %d: %s", nodeName(r.node), newest, from, to, len(got), len(want), difference(got, want))
					}
					compared += len(got)
				}
			}
			if compared < 10000 {
				t.Errorf("compared %d rows", compared)
			}
		})
	}
}

func difference(got, want map[id]row) string {
	for k := range want {
		if got[k] != want[k] {
			return fmt.Sprintf("%+v is %+v, want %+v", k, got[k], want[k])
		}
	}
	for k := range got {
		if _, ok := want[k]; !ok {
			return fmt.Sprintf("%+v is %+v, which is not true", k, got[k])
		}
	}
	return "none"
}
