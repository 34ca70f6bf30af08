package changelog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const ample = 32 << 20

var noTail state.Update

// Two aggregators send the same changes at random times. They restart, and so does the node.
func TestTwoAggregators(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			n, random := newNode(t, ample), rand.New(rand.NewPCG(seed, 0))
			var changes []state.History
			var now int64
			// The aggregators have watched since a time, and the agent has confirmed up to another.
			aggregators := [2]struct{ since, confirmed int64 }{}
			send := func(i int) {
				a := &aggregators[i]
				all := whole(0, now+1, changes...)
				u := state.Update{Log: during(&all.Log, span(a.since, now+1))}
				if a.confirmed > 0 {
					var recent []state.History
					for _, h := range changes {
						if h.Versions[0].At >= start+a.confirmed {
							recent = append(recent, h)
						}
					}
					u = partial(a.confirmed, now+1, recent...)
				}
				n.apply(u)
				a.confirmed = now
			}
			for step := range int64(40) {
				for range 6 {
					now += 1 + random.Int64N(400)
					changes = append(changes, version(fmt.Sprint("pod", step+random.Int64N(3)), now, fmt.Sprint("phase", now)))
				}
				now++
				changes = append(changes, version(fmt.Sprint("pod", step), now, ""))
				switch random.IntN(10) {
				case 0:
					aggregators[1].since, aggregators[1].confirmed = now, 0
				case 1:
					n.powerLoss()
				}
				send(random.IntN(2))
			}
			send(0)
			truth := whole(0, now+1, changes...).Log
			for range 10 {
				from := random.Int64N(now)
				to := from + 1 + random.Int64N(now/2)
				expect(t, n.read(from, to, noTail), describe(during(&truth, span(from, to)))...)
			}
			if expect(t, n.read(0, now+1, noTail), describe(truth)...); len(n.ids()) < 3 {
				t.Errorf("only %d blocks", len(n.ids()))
			}
		})
	}
}

// threeBlocks returns a node with one pod, whose blocks begin at 0, 4 and 8 hours.
func threeBlocks(t *testing.T) *node {
	n := newNode(t, ample)
	n.apply(whole(0, 4*hour+1, version("cart", -5, "Running")))
	n.apply(partial(4*hour, 8*hour+1))
	n.apply(partial(8*hour, 12*hour))
	if ids := n.ids(); len(ids) != 3 {
		t.Fatalf("blocks %v, want 3", ids)
	}
	return n
}

func TestTail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, end := threeBlocks(t), int64(12*hour)
		tail := partial(end-1, end+90, version("cart", end+10, "Failed"))
		expect(t, n.read(end+5, end+60, tail), "watched 43205-43260", "cart Running 43205-43210", "cart Failed 43210-43260")
		expect(t, n.read(0, 10, tail), "watched 0-10", "cart Running 0-10")
		expect(t, n.read(end+20, end+30, partial(end-1, end+90, version("cart", end+10, ""))), "watched 43220-43230")
		expect(t, n.read(end-5, end+60, whole(end+20, end+30)), "watched 43195-43200", "watched 43220-43230", "cart Running 43195-43200")
		expect(t, n.read(end-5, end+60, noTail), "watched 43195-43200", "cart Running 43195-43200")
		if !n.Watched("a", start) || !n.Watched("a", start+end-1) || n.Watched("a", start+end) || n.Watched("b", start) {
			t.Error("Watched is wrong")
		}
		if err := n.Apply(t.Context(), partial(end, end+9)); !errors.Is(err, state.ErrGap) {
			t.Errorf("an update after a gap: %v", err)
		}
	})
}

func TestQueryReadsOnlyItsBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, steps := threeBlocks(t), 0
		_, err := n.Read(t.Context(), "a", &state.Filter{Period: span(5*hour, 6*hour)}, partial(12*hour-1, 13*hour), func() { steps++ })
		if err != nil || steps != 3 { // one block, the merge and the tail
			t.Errorf("took %d steps, %v", steps, err)
		}
	})
}

// An aggregator sends a change together with the version that it replaces, however old that is.
func TestUpdateReadsOnlyTheOpenBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := threeBlocks(t)
		synctest.Wait() // for the earlier logs to be closed
		var older atomic.Int32
		open := fmt.Sprint("states-", n.open.From)
		n.inject(func(op errorfs.Op) error {
			if strings.Contains(op.Path, "states-") && !strings.Contains(op.Path, open) {
				older.Add(1)
			}
			return nil
		})
		n.apply(partial(12*hour-1, 12*hour+20, version("cart", 0, "Running"), version("cart", 12*hour+10, "")))
		if older.Load() > 0 {
			t.Errorf("%d operations on older blocks", older.Load())
		}
		expect(t, n.read(0, 13*hour, noTail), "watched 0-43220", "cart Running 0-43210")
	})
}

func TestChangesBeforeTheOpenBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := threeBlocks(t)
		if n.apply(partial(hour, 12*hour)); len(n.ids()) != 3 {
			t.Errorf("a repetition began a block: %v", n.ids())
		}
		u := partial(100, 12*hour, version("job", 100, "Running"), version("job", 200, ""))
		u.Events = []state.Event{{UID: "1", Reason: "BackOff", First: start + 150, Last: start + 150}, {UID: "2", Reason: "Skewed", Last: 1 << 40}}
		u.Events[1].First = u.Events[1].Last
		n.apply(u)
		expect(t, n.read(0, 300, noTail), "watched 0-300", "cart Running 0-300", "job Running 100-200", "BackOff 150")
	})
}

func TestVersionsOfABlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, ample)
		n.apply(whole(0, 10))
		first := n.ids()[0]
		n.apply(partial(9, 10, version("cart", 9, "Running")))
		if ids := n.ids(); len(ids) != 1 || !ids[0].Covers(first.BlockID) || ids[0] == first {
			t.Fatalf("%v does not replace %v", ids, first)
		}
		var many []state.History
		for i := range int64(minChanges) {
			many = append(many, version("cart", 10+i, fmt.Sprint(i)))
		}
		n.apply(partial(9, 200, many...))
		if n.apply(partial(199, 210)); len(n.ids()) != 2 {
			t.Errorf("a full block was extended: %v", n.ids())
		}
	})
}

func TestDamagedBlockIsUnwatched(t *testing.T) {
	for name, damage := range map[string]func(*node){
		"checksum": func(n *node) {
			id := n.ids()[1]
			f, err := n.disk.OpenReadWrite(fmt.Sprintf("changes/a/states-%d-%d-%d", id.From, id.To, id.Seq), vfs.WriteCategoryUnspecified)
			must(t, err)
			_, err = f.WriteAt([]byte("xx"), 70)
			must(t, errors.Join(err, f.Close()))
		},
		"contents": func(n *node) {
			id := n.ids()[1]
			id.To++
			must(t, n.cfg.Own.Put(n.t.Context(), id, []byte("not gzip")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := threeBlocks(t)
				synctest.Wait() // for the logs to be closed
				damage(n)
				expect(t, n.read(0, 12*hour, noTail), "watched 0-14401", "watched 28800-43200", "cart Running 0-14401", "cart Running 28800-43200")
				if n.Watched("a", start+5*hour) {
					t.Error("the damaged time is watched")
				}
			})
		})
	}
}

// Whichever disk operation fails, the log keeps what was confirmed, and the update can be repeated.
func TestFailingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, failures := newNode(t, ample), 0
		n.apply(whole(0, 1, version("cart", 0, "Running")))
		for i := int64(1); i < 25; i++ {
			synctest.Wait()
			left := i
			n.inject(func(errorfs.Op) error {
				if left--; left == 0 {
					return syscall.EIO
				}
				return nil
			})
			err := n.Apply(t.Context(), partial(i-1, i+1))
			synctest.Wait()
			if n.fault.Store(nil); err != nil {
				failures++
				if p := n.page().(page); len(p.Problems) != 1 {
					t.Errorf("problems %q after %v", p.Problems, err)
				}
				n.apply(partial(i-1, i+1))
			}
			if i%2 == 0 {
				n.powerLoss()
			}
			expect(t, n.read(0, hour, noTail), fmt.Sprint("watched 0-", i+1), fmt.Sprint("cart Running 0-", i+1))
		}
		if failures < 5 {
			t.Errorf("only %d updates failed", failures)
		}
	})
}

func TestHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, release := newNode(t, ample), make(chan struct{})
		n.apply(whole(0, 1))
		n.inject(func(errorfs.Op) error {
			<-release
			return nil
		})
		for range 2 {
			began := time.Now()
			if err := n.Apply(t.Context(), partial(0, 9)); !errors.Is(err, errSlowDisk) || time.Since(began) != updateTimeout {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
		}
		close(release)
		n.apply(partial(0, 9))
		expect(t, n.read(0, hour, noTail), "watched 0-9")
	})
}

func TestExpiry(t *testing.T) {
	for name, tt := range map[string]struct {
		budget, sampled, oldest int64
	}{
		"retention":     {ample, 30 * hour, 20 * hour},
		"older samples": {ample, 9 * hour, 8 * hour},
		"budget":        {20 << 10, 30 * hour, 32 * hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, tt.budget)
				var sample model.Sample
				sample.Set(model.CPU, 1)
				must(t, n.ring.Append(start+tt.sampled, &model.Scrape{Groups: []model.PodSamples{{Samples: []model.Sample{sample}}}}))
				n.apply(whole(0, 4*hour+1, version("cart", 0, "Running")))
				for at := int64(4 * hour); at < 44*hour; at += 4 * hour {
					n.apply(partial(at, at+4*hour+1))
				}
				l := n.read(0, 44*hour, noTail)
				if want := period.Of(span(tt.oldest, 44*hour)); fmt.Sprint(l.Watched) != fmt.Sprint(want) || len(l.Histories) != 1 {
					t.Errorf("got %q, want the pod from %d", describe(l), tt.oldest)
				}
				if p := n.page().(page); p.UsedBytes > tt.budget || len(p.Problems) > 0 && tt.budget == ample {
					t.Errorf("page %+v", p)
				}
			})
		})
	}
}

func TestLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, u := newNode(t, ample), whole(0, 10)
		if err := n.Apply(t.Context(), whole(0, 100*hour)); err == nil || !strings.Contains(err.Error(), "after this node's time") {
			t.Errorf("an update from the future: %v", err)
		}
		for i := range maxEntries + 1 {
			u.Events = append(u.Events, state.Event{UID: fmt.Sprintf("%06d", i), First: start, Last: start})
		}
		payload, err := encode(u.Log)
		id := newID(start)
		id.To += 10
		must(t, errors.Join(err, n.cfg.Own.Put(t.Context(), id, payload)))
		if _, err := n.Read(t.Context(), "a", &state.Filter{Period: span(0, 9), Kinds: kinds()}, noTail, func() {}); !errors.Is(err, errTooMany) {
			t.Errorf("a query of too many events: %v", err)
		}
	})
}

// The log and its closed block have the same history. So has a block that is too large for a log.
func TestEntries(t *testing.T) {
	for name, tt := range map[string]struct{ padding, entries int }{
		"small":     {0, 4},
		"too large": {maxLogText / 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, ample)
				padded := func(at int64, phase string) state.History {
					h := version("job", at, phase)
					h.Versions[0].Object.Labels = state.Labels{{"padding", strings.Repeat("x", tt.padding)}}
					return h
				}
				n.apply(whole(0, 10, version("cart", 0, "Running")))
				n.apply(partial(9, 20, padded(12, "Pending")))
				n.apply(partial(19, 30, padded(12, "Pending"), padded(22, "Running")))
				n.apply(partial(29, 40, version("cart", 35, "")))
				entries, err := n.cfg.Own.Entries("a", n.open)
				if err != nil || len(entries) != tt.entries || len(n.ids()) != 1 {
					t.Errorf("%d entries in %d blocks, %v; want %d in one", len(entries), len(n.ids()), err, tt.entries)
				}
				want := []string{"watched 0-40", "cart Running 0-35", "job Pending 12-22", "job Running 22-40"}
				expect(t, n.read(0, hour, noTail), want...)
				n.powerLoss()
				synctest.Wait()
				expect(t, n.read(0, hour, noTail), want...)
				if closed, _ := n.cfg.Own.Entries("a", n.ids()[0]); len(closed) != 1 || isEntry(closed[0]) {
					t.Error("the log was not closed")
				}
			})
		})
	}
}

func TestWholeUpdateRewritesTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, ample)
		n.apply(whole(0, 10, version("cart", 0, "Running")))
		n.apply(partial(9, 20))
		n.apply(whole(30, 40, version("job", 30, "Running")))
		n.apply(partial(39, 50))
		expect(t, n.read(0, hour, noTail), "watched 0-20", "watched 30-50", "cart Running 0-20", "job Running 30-50")
		if entries, _ := n.cfg.Own.Entries("a", n.open); len(entries) != 2 || len(n.ids()) != 1 {
			t.Errorf("%d entries in the blocks %v", len(entries), n.ids())
		}
	})
}

func TestLostLogNeedsAWholeUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, ample)
		n.apply(whole(0, 10, version("cart", 0, "Running")))
		synctest.Wait()
		must(t, n.disk.RemoveAll("changes/a"))
		if err := n.Apply(t.Context(), partial(9, 20)); !errors.Is(err, state.ErrGap) {
			t.Errorf("got %v, want a gap", err)
		}
		n.apply(whole(0, 20, version("cart", 0, "Running")))
		expect(t, n.read(0, hour, noTail), "watched 0-20", "cart Running 0-20")
	})
}

func TestPowerLossTakesOnlyRecentChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, ample)
		n.skipsSyncs = true
		n.powerLoss()
		n.apply(whole(0, 1, version("cart", 0, "Pending")))
		n.apply(partial(0, 600, version("cart", 10, "Running"))) // The agent was unreachable.
		n.apply(partial(599, 615, version("cart", 610, "Failed")))
		n.powerLoss()
		expect(t, n.read(0, 999, state.Update{}), "watched 0-600", "cart Pending 0-10", "cart Running 10-600")
	})
}

func TestOldEventsAreABacklog(t *testing.T) {
	for last, want := range map[int64]bool{10: true, 590: false} {
		u := partial(0, 600)
		u.Events = []state.Event{{Last: start + last}}
		if got := hasBacklog(u); got != want {
			t.Errorf("an event at %d s of 600 is a backlog: %t", last, got)
		}
	}
}
