package ring_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A source is a ring or a copy.
type source interface {
	peer.Ring
	Periods() period.Set
}

// conforms checks that got returns the same chunks as want, for every kind of query.
func conforms(t *testing.T, name string, rng *rand.Rand, got, want source) {
	t.Helper()
	if !slices.Equal(got.Periods(), want.Periods()) {
		t.Fatalf("%s: periods %v, want %v", name, got.Periods(), want.Periods())
	}
	results := func(s source, q model.Query) (all []string) {
		for c, err := range s.Chunks(t.Context(), q) {
			all = append(all, fmt.Sprint(asRows(t, c), err))
		}
		q.Volumes = false // Pods does not list volumes
		pods, err := s.Pods(t.Context(), q)
		known, failed := s.HasSamples(q.Namespace, q.Pod)
		return append(all, fmt.Sprint(pods, err, known, failed))
	}
	span := want.Periods().Bounds()
	for i := range 40 {
		q := everything(i%4 > 0)
		q.Volumes, q.Metrics = i%4 == 3, pick(rng, []model.Metrics{0, stored, model.Extended})
		if i >= 4 {
			q.From = span.From - 100 + rng.Int64N(span.To-span.From+200)
			q.To = q.From + rng.Int64N(2000)
			if q.Pods && rng.IntN(3) > 0 {
				q.Namespace, q.Pod = pick(rng, namespaces), pick(rng, append([]string{"", ""}, podNames...))
			}
		}
		if a, b := results(got, q), results(want, q); !slices.Equal(a, b) {
			t.Fatalf("%s: %+v returns %d results that differ from the expected %d", name, q, len(a), len(b))
		}
	}
}

// asRows returns a chunk in format 1.
func asRows(t *testing.T, b []byte) string {
	if !chunk.IsByColumn(b) {
		return string(b)
	}
	c, _ := chunk.Parse(b)
	rows, err := new(chunk.Converter).Rows(c)
	if err != nil {
		t.Fatal(err)
	}
	return string(rows)
}

// An agent is a ring and a store of copies, on a disk of their own.
type agent struct {
	cfg    ring.Config
	ring   *ring.Ring
	copies *filestore.Store
}

func newAgent(t *testing.T, node string) *agent {
	a := &agent{cfg: ring.Config{Dir: "data", Node: node, FS: vfs.NewMem(), Resolution: time.Minute, Retention: 24 * time.Hour}}
	a.start()
	t.Cleanup(a.stop)
	return a
}

func (a *agent) start() {
	a.ring = quiet(a.cfg)
	a.copies = filestore.Open(filestore.Config{
		Dir: "data/copies", FS: a.cfg.FS, Node: a.cfg.Node, Ring: a.ring, Budget: 64 << 20, Retention: a.cfg.Retention,
	}, slog.New(slog.DiscardHandler))
}

func (a *agent) stop() { _ = errors.Join(a.copies.Close(), a.ring.Close()) }

// fetch copies the node "n" from another agent, and follows it until stop is called.
func (a *agent) fetch(t *testing.T, from *agent) (stop func()) {
	t.Helper()
	if err := a.copies.Hold("n", "grant"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	go func() {
		_ = from.copies.Send(ctx, w, "n", a.copies.Want("n"), true)
		_ = w.Close()
	}()
	go func() {
		if err := a.copies.Receive(ctx, "n", r, nil); err != nil {
			t.Error(err)
		}
		_ = r.Close()
	}()
	synctest.Wait()
	return func() {
		cancel()
		synctest.Wait()
	}
}

func (a *agent) history() *filestore.History {
	h, _ := a.copies.History("n")
	return h
}

// atBase sets the simulated clock to the tests' base.
func atBase() { time.Sleep(time.Until(time.Unix(base, 0))) }

func TestCopiesConform(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			atBase()
			rng := rand.New(rand.NewPCG(seed, 3))
			node, follower, load := newAgent(t, "n"), newAgent(t, "follower"), newWorkload(rng, 6)
			clock, stop := int64(base), follower.fetch(t, node)
			for range 12 {
				for range 1 + rng.IntN(20) {
					slot := model.SlotOf(time.Unix(clock, 0), node.cfg.Resolution)
					if err := node.ring.Append(slot, load.next(slot)); err != nil {
						t.Fatal(err)
					}
					clock += int64(node.cfg.Resolution/time.Second) * pick(rng, []int64{1, 1, 1, 3})
					synctest.Wait()
				}
				conforms(t, "the follower", rng, follower.history(), node.ring)
				switch rng.IntN(4) {
				case 0:
					clock -= pick(rng, []int64{120, 900, 3600})
				case 1, 2:
					stop()
					restarted := pick(rng, []*agent{node, follower})
					restarted.stop()
					restarted.cfg.Resolution = seconds(pick(rng, []int64{30, 60}))
					restarted.cfg.Format = pick(rng, []chunk.Format{chunk.Rows, chunk.Columns})
					restarted.start()
					conforms(t, "after a restart", rng, follower.history(), node.ring)
					stop = follower.fetch(t, node)
				}
			}
			second, successor := newAgent(t, "second"), newAgent(t, "n")
			second.fetch(t, follower)()
			conforms(t, "a copy of a copy", rng, second.history(), node.ring)
			successor.fetch(t, second)()
			conforms(t, "the restored node", rng, successor.history(), node.ring)
			node.fetch(t, second)()
			if got := node.copies.Copies()[0]; got.Bytes != 0 {
				t.Errorf("the node has restored %d bytes that its ring has", got.Bytes)
			}
			stop()
		})
	}
}

func TestTableOfEqualsExport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, load := newAgent(t, "n").ring, newWorkload(rand.New(rand.NewPCG(1, 1)), 6)
		follower := r.Follow()
		var records [][]byte
		for slot := int64(base); slot <= base+model.BlockSeconds; slot += 60 {
			if err := r.Append(slot, load.next(slot)); err != nil {
				t.Fatal(err)
			}
			record, _, _, _ := follower.Next()
			records = append(records, record)
		}
		got, err := ring.TableOf(records[:len(records)-1])
		if err == nil {
			got, err = ring.ConvertTable(got, chunk.Columns)
		}
		want, _, failed := r.Export(r.Blocks()[0])
		if err != nil || failed != nil || !bytes.Equal(got, want) {
			t.Errorf("the tables differ: %d bytes, %v; want %d bytes, %v", len(got), err, len(want), failed)
		}
		if _, err := ring.TableOf(slices.Delete(records, 3, 4)); !errors.Is(err, ring.ErrDamaged) {
			t.Errorf("with a record missing: %v", err)
		}
	})
}

func TestSlowFollowerIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, load := newAgent(t, "n").ring, newWorkload(rand.New(rand.NewPCG(1, 1)), 1)
		follower := r.Follow()
		for _, slot := range []int64{base, base + model.BlockSeconds} {
			if err := r.Append(slot, load.next(slot)); err != nil {
				t.Fatal(err)
			}
		}
		if _, _, _, err := follower.Next(); !errors.Is(err, ring.ErrCutOff) {
			t.Errorf("after a whole block: %v", err)
		}
	})
}

// The holder has slots that never reached the node's disk.
func TestUnstoredSlotsAreRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		atBase()
		node, holder, load := newAgent(t, "n"), newAgent(t, "holder"), newWorkload(rand.New(rand.NewPCG(1, 1)), 2)
		mem := vfs.NewCrashableMem()
		sample := func(slots ...int64) {
			for _, i := range slots {
				if err := node.ring.Append(base+60*i, load.next(base+60*i)); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
		}
		restartOn := func(fs vfs.FS) (stop func()) {
			node.stop()
			node.cfg.FS = fs
			node.start()
			return holder.fetch(t, node)
		}
		stop := restartOn(mem)
		sample(0, 1)
		earlier := mem.CrashClone(vfs.CrashCloneCfg{})
		sample(2, 3)
		stop()
		stop = restartOn(earlier)
		sample(5)
		stop()
		node.fetch(t, holder)()
		want := period.Set{{From: base, To: base + 240}, {From: base + 300, To: base + 360}}
		for _, a := range []*agent{holder, node} {
			if got := a.history().Periods(); !slices.Equal(got, want) {
				t.Errorf("%s has %v, want %v", a.cfg.Node, got, want)
			}
		}
		conforms(t, "the restored node", load.rng, node.history(), holder.history())
	})
}
