package register

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// run runs r until the test ends or stop is called.
func run(t *testing.T, r *Register) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); r.Run(ctx) }()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	synctest.Wait()
	return stop
}

func TestQuietClusterAndRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(sharedstate.Memory)
		a, b := newRegister(store), newRegister(store)
		stopA, stopB := run(t, a), run(t, b)
		const end = 2 * day
		for now := int64(60); now <= end; now += 60 {
			sample(a, now, 0, max(0, now-day), now)
			sample(b, now, 0, max(0, now-day), now)
		}
		stopA()
		stopB()
		if store.Writes() != 1 {
			t.Errorf("got %d writes, want 1", store.Writes())
		}
		// The node dies while no aggregator runs. Its stored periods have all expired.
		at(end + 1000)
		c := newRegister(store)
		run(t, c)
		gone(c, end+1000)
		hold(c, end-day, end+500)
		at(end + 1000 + 3)
		d := newRegister(store)
		run(t, d)
		if got, want := d.View().Node("n").Within(period.Period{To: Forever}), set(end+1003-day, end+500); !reflect.DeepEqual(got, want) || d.View().Since() != epoch {
			t.Errorf("got %v since %d, want %v", got, d.View().Since(), want)
		}
	})
}

func TestRegisterReadLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(sharedstate.Memory)
		a, b := newRegister(store), newRegister(store)
		stop := run(t, a)
		sample(a, 60, 0, 0, 60)
		stop() // writes the change
		sample(b, 900, 800, 810, 900)
		run(t, b)
		expect(t, b, 0, Forever)
	})
}

func TestPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(sharedstate.Memory)
		a, b := newRegister(store), newRegister(store)
		run(t, a)
		run(t, b)
		sample(a, 60, 0, 0, 60)
		for now := int64(120); now < 1500; now += 60 {
			sample(b, now, 0, 0, now)
			a.Gone("n", time.Unix(epoch+120, 0))
		}
		expect(t, a, 0, Forever)
		expect(t, b, 0, Forever)
		if store.Writes() > 5 {
			t.Errorf("got %d writes", store.Writes())
		}
	})
}

// A racing store lets another register write before the first Save.
type racing struct {
	sharedstate.Memory
	before func()
}

func (s *racing) Save(ctx context.Context, content []byte, version string) error {
	if before := s.before; before != nil {
		s.before = nil
		before()
	}
	return s.Memory.Save(ctx, content, version)
}

func TestConflictAndWriteRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(racing)
		store.before = func() {
			other := newRegister(&store.Memory)
			other.Running("other", epoch)
			if err := (&syncer{Register: other}).exchange(t.Context()); err != nil {
				t.Error(err)
			}
		}
		r := newRegister(store)
		run(t, r)
		for now := range int64(600) {
			at(now)
			r.Running(fmt.Sprint(now), epoch)
		}
		at(700)
		synctest.Wait()
		later := newRegister(store)
		run(t, later)
		if got := len(later.View().Nodes()); got != 601 || store.Writes() > 1+burst+11 {
			t.Errorf("got %d nodes in %d writes", got, store.Writes())
		}
	})
}

type absent struct{ sharedstate.Memory }

func (*absent) Load(context.Context) ([]byte, string, error) { return nil, "", sharedstate.ErrNoStore }

func storeWith(content []byte) *sharedstate.Memory {
	store := new(sharedstate.Memory)
	_ = store.Save(context.Background(), content, "0") // An empty store has this version.
	return store
}

func holding(text string) *sharedstate.Memory {
	return storeWith(sharedstate.Compress([]byte(text)))
}

func TestUnusableStore(t *testing.T) {
	for name, c := range map[string]struct {
		store interface {
			sharedstate.Store
			Writes() int
		}
		writes int // including the one that stored the first content
	}{
		"absent":       {new(absent), 0},
		"newer format": {holding(`{"format":2,"names":{}}`), 1},
		"not gzip":     {storeWith([]byte("text")), 2},
		"short row":    {holding(`{"format":1,"machines":[""],"names":["x"],"addresses":[""],"facts":[[0,0,0]],"times":[[5,1,1,1,999999999999]]}`), 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				r := newRegister(c.store)
				r.log = slog.New(slog.NewTextHandler(&log, nil))
				stop := run(t, r)
				<-r.Loaded()
				sample(r, 60, 0, 0, 60)
				at(3600)
				stop()
				expect(t, r, 0, Forever)
				if c.store.Writes() != c.writes || strings.Count(log.String(), "\n") != 1 {
					t.Errorf("got %d writes and the log %q", c.store.Writes(), &log)
				}
			})
		})
	}
}

// departed returns a state with nodes that ran for four hours each, during a day.
func departed(nodes int) *state {
	random := rand.New(rand.NewPCG(1, 2))
	s := &state{entries: map[string]entry{}, since: epoch, unnamed: map[int64]int{}}
	for len(s.entries) < nodes {
		a, b, end := random.IntN(256), random.IntN(256), random.Int64N(day/15)*15
		noticed := end + 5 + random.Int64N(40)
		s.entries[fmt.Sprintf("ip-10-0-%d-%d.eu-west-1.compute.internal", a, b)] = entry{
			sampled: set(end-4*3600+random.Int64N(200)*15, end), presumed: set(end, noticed), idle: set(end, noticed),
			seen: epoch + end - random.Int64N(60), gone: epoch + noticed, retention: day, copied: true,
			machine: fmt.Sprintf(`{"Zone":"%d"}`, random.IntN(12)), address: fmt.Sprintf("10.0.%d.%d", a, b),
		}
	}
	return s
}

func TestFormat(t *testing.T) { testFormat(t, 700) }

func TestFormat_Slow(t *testing.T) {
	testenv.Slow(t, "encodes a full register")
	testFormat(t, 35_000)
}

func testFormat(t *testing.T, nodes int) {
	s := departed(nodes)
	content, err := encode(s, sharedstate.MaxContent)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d nodes take %d bytes", len(s.entries), len(content))
	if got, err := decode(content); err != nil || len(got.entries) != nodes || !reflect.DeepEqual(got.entries, s.entries) {
		t.Errorf("the entries have changed, or: %v", err)
	}
}

func TestOldestEntriesBecomeCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at(day)
		store, all := new(sharedstate.Memory), departed(700)
		a, b := newRegister(store), newRegister(store)
		a.maxSize = 8000
		a.absorb(all)
		b.absorb(all)
		before := a.View()
		run(t, a)
		run(t, b)
		content, _, _ := store.Load(t.Context())
		if len(content) > a.maxSize || store.Writes() != 1 || len(b.View().Nodes()) == 700 {
			t.Fatalf("got %d bytes in %d writes, and %d names", len(content), store.Writes(), len(b.View().Nodes()))
		}
		for from := int64(epoch); from < epoch+day; from += block {
			p := period.Period{From: from, To: from + block}
			count := func(v *View) (n int) {
				for range v.Overlapping(p) {
					n++
				}
				for _, c := range v.Unnamed(p) {
					n += c.Nodes
				}
				return n
			}
			if want := count(before); count(a.View()) != want || count(b.View()) != want {
				t.Errorf("%v: got %d and %d nodes, want %d", p, count(a.View()), count(b.View()), want)
			}
		}
	})
}
