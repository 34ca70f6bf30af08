package filestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
)

func TestFollowLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, KindSeries)
		holder := newHolder(t, "holder", ample)
		own.write(0, 1, "a")
		stop := holder.follow(node)
		own.write(0, 2, "b")
		holder.expect("a,b")
		must(t, own.Put(t.Context(), own.version(0, 2), []byte("not sent again")))
		own.write(1, 1, "c")
		holder.expect("a+b", "c")
		must(t, own.Begin(t.Context(), own.version(1, 2), []byte("cd")))
		own.write(1, 3, "e")
		holder.expect("a+b", "cd,e")

		third := newHolder(t, "third", ample)
		third.mustFetch("n", holder)
		third.expect("a+b", "cd+e")

		_ = stop()
		holder.expect("a+b", "cd+e")
		stop = holder.follow(node)
		own.write(1, 4, "f")
		own.write(1, 5, "g")
		holder.expect("a+b", "cd,e,f,g")
		_ = stop()
	})
}

func TestTwoTransfersOfALog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, kindStates)
		holder := newHolder(t, "holder", ample)
		stopFirst, stopSecond := holder.follow(node), holder.follow(node)
		own.write(0, 1, "a")
		own.write(0, 2, "b")
		_ = stopFirst()
		own.write(0, 3, "c")
		holder.expect("a,b,c")
		_ = stopSecond()
		holder.expect("a+b+c")
	})
}

// A holder without Want.Entries gets the whole block, and only once per slot.
func TestOldHolderFollowsLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, kindStates)
		holder := newAgent(t, "holder", ample)
		stop := holder.follow(node)
		own.write(0, 1, "a")
		own.write(0, 2, "b")
		holder.expect()
		node.sample(0, 1)
		holder.expect("a+b")
		_ = stop()
	})
}

func TestLargeLogIsSentWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, KindSeries)
		own.restart(func() { own.cfg.Budget = 4 * maxFollowedLog })
		node.restart(func() { node.cfg.Own = []*Store{own.Store} })
		holder, large := newHolder(t, "holder", 4*maxFollowedLog), strings.Repeat("x", maxFollowedLog)
		stop := holder.follow(node)
		own.write(0, 1, "a")
		own.write(0, 2, large)
		own.write(1, 1, "b")
		holder.expect("a+"+large, "b")
		_ = stop()
	})
}

func TestSeriesLogWithoutRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, KindSeries)
		holder := newHolder(t, "holder", copyOverhead+2*pageSize)
		stop := holder.follow(node.sample(3, 4))
		own.write(0, 1, "a")
		holder.expect("a")
		own.write(0, 2, strings.Repeat("x", pageSize))
		own.write(0, 3, "c")
		holder.expect()
		node.sample(4, 5)
		holder.has("n", 3, 5)
		if c := holder.report("n"); c.Kinds["series"].EvictedBefore != start+3 || c.EvictedBefore != 0 {
			t.Errorf("reported %+v", c)
		}
		_ = stop()
	})
}

func TestChangeLogWithoutRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, kindStates)
		holder := newHolder(t, "holder", copyOverhead+pageSize)
		stop := holder.follow(node.sample(3, 4))
		own.write(0, 1, "a")
		holder.expect()
		node.sample(4, 5)
		holder.has("n", 3, 5)
		if c := holder.report("n"); c.EvictedBefore != start+1 {
			t.Errorf("reported %+v", c)
		}
		_ = stop()
	})
}

func TestHolderLosesALog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, kindStates)
		holder := newHolder(t, "holder", ample)
		stop := holder.follow(node)
		own.write(0, 1, "a")
		must(t, holder.disk.Remove(holder.logPath()))
		own.write(0, 2, "b")
		if err := stop(); !errors.Is(err, ErrNoLog) {
			t.Errorf("the transfer ended with %v", err)
		}
		stop = holder.follow(node)
		holder.expect("a,b")
		_ = stop()
	})
}

func TestInvalidEntries(t *testing.T) {
	entries := func(offset uint64, frames ...[]byte) []byte {
		return newFrame(ID{Kind: kindEntries}, append(binary.BigEndian.AppendUint64(nil, offset), slices.Concat(frames...)...))
	}
	entry := func(kind string, i int64) []byte { return newFrame(blockID(kind, i), []byte("a")) }
	valid := entry(KindSeries, 0)
	for name, tt := range map[string]struct {
		stream []byte
		want   error
	}{
		"no offset":    {newFrame(ID{Kind: kindEntries}, nil), ring.ErrDamaged},
		"no entry":     {entries(0), ring.ErrDamaged},
		"cut short":    {entries(0, valid[:headerSize]), ring.ErrDamaged},
		"unknown kind": {entries(0, entry("later", 0)), ring.ErrDamaged},
		"samples":      {entries(0, entry(kindSamples, 0)), ring.ErrDamaged},
		"two blocks":   {entries(0, valid, entry(KindSeries, 1)), ring.ErrDamaged},
		"too large":    {entries(0, make([]byte, maxFollowedLog+1))[:headerSize], errEntries},
		"too long":     {entries(maxFollowedLog, valid), ring.ErrDamaged},
		"no log":       {entries(1, valid), ErrNoLog},
		"negative":     {entries(1<<63, valid), ErrNoLog},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				holder := newHolder(t, "holder", ample)
				must(t, holder.Hold("n", "grant"))
				if err := holder.Receive(t.Context(), "n", bytes.NewReader(tt.stream), nil); !errors.Is(err, tt.want) {
					t.Errorf("got %v, want %v", err, tt.want)
				}
				holder.expect()
			})
		})
	}
}

func TestClosedLogOfACopyIsSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, own := newSource(t, KindSeries)
		holder := newHolder(t, "holder", ample)
		var synced atomic.Bool
		holder.disk.inject(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSync {
				synced.Store(true)
			}
			return nil
		})
		stop := holder.follow(node)
		own.write(0, 1, "a")
		own.write(0, 2, "b")
		holder.expect("a,b")
		if synced.Load() {
			t.Error("the log is synced")
		}
		_ = stop()
		holder.expect("a+b")
		if !synced.Load() {
			t.Error("the block is not synced")
		}
	})
}
