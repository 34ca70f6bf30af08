package filestore

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const ample = 1 << 20

func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder, next := newAgent(t, "n", ample).sample(0, 4), newAgent(t, "holder", ample), newAgent(t, "next", ample)
		stop := holder.follow(node)
		for i := int64(4); i < 11; i++ {
			node.sample(i, i+1)
			holder.has("n", 0, i+1)
			next.mustFetch("n", holder)
			next.has("n", 0, i+1)
		}
		must(t, stop())
		holder.has("n", 0, 11)
		if a, b := holder.disk.list("copies/n"), next.disk.list("copies/n"); len(a) != 5 || !slices.Equal(a, b) {
			t.Errorf("the holders have the files %v and %v, want four blocks and the state", a, b)
		}
		if n := holder.mustFetch("n", node); n != headerSize {
			t.Errorf("%d bytes were sent to a holder that lacks nothing", n)
		}
		holder.restart(func() {})
		holder.has("n", 0, 11)
		if c := holder.report("n"); c.Grant != "grant" || !slices.Equal(c.Namespaces, []string{"ns0", "ns1", "ns2", "ns3"}) || c.Bytes != 4*pageSize {
			t.Errorf("after a restart: %+v", c)
		}
	})
}

func TestRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holder, late := newAgent(t, "holder", ample), newAgent(t, "late", ample)
		holder.mustFetch("n", newAgent(t, "n", ample).sample(0, 7))
		node := newAgent(t, "n", ample).sample(7, 10) // in the same block, with a lower sequence number
		stop := late.follow(node)
		holder.mustFetch("n", node)
		node.mustFetch("n", holder)
		if got, want := node.report("n").Periods, period.Of(period.Period{From: start, To: start + 7*step}); !slices.Equal(got, want) {
			t.Errorf("restored %v, want %v", got, want)
		}
		node.sample(10, 11)
		node.has("n", 0, 11)
		late.has("n", 0, 11)
		must(t, stop())
		if h, _ := node.History("n"); !scrapes(h, start+10*step) || scrapes(h, start+step) {
			t.Error("Scrape does not come from the ring alone")
		}
	})
}

func scrapes(h *History, slot int64) bool {
	_, _, ok := h.Scrape(slot)
	return ok
}

func TestDrop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 4), newAgent(t, "holder", ample)
		stop := holder.follow(node)
		h, _ := holder.History("n")
		holder.Drop("n")
		node.sample(4, 5)
		if err := stop(); !errors.Is(err, ErrNotHeld) {
			t.Errorf("the transfer ended with %v", err)
		}
		if _, err := h.Pods(t.Context(), model.Query{Pods: true, To: 1 << 40}); !errors.Is(err, ErrNotHeld) {
			t.Errorf("a query of the dropped copy returned %v", err)
		}
		if err := holder.Send(t.Context(), io.Discard, "n", Want{}, false); !errors.Is(err, ErrNotHeld) {
			t.Errorf("Send returned %v", err)
		}
		if names := holder.disk.list("copies"); !slices.Equal(names, []string{lockName}) {
			t.Errorf("files are left: %v", names)
		}
		holder.mustFetch("n", node)
		holder.has("n", 0, 5)
	})
}

func TestHoldRejectsPaths(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgent(t, "holder", ample)
		for _, name := range []string{"", ".", "..", "../ring", "a/b", "a\x00", lockName, strings.Repeat("a", 254)} {
			if a.Hold(name, "grant") == nil {
				t.Errorf("%q is accepted", name)
			}
		}
		must(t, a.Hold("ip-10-0-0-1.ec2.internal", "grant"))
	})
}

func TestDirectoryInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgent(t, "holder", ample)
		a.mustFetch("n", newAgent(t, "n", ample).sample(0, 4))
		successor := Open(a.cfg, a.log)
		if successor.Err() == nil || successor.Budget() != 0 || successor.Hold("m", "grant") == nil {
			t.Error("two stores use one directory")
		}
		must(t, a.Close())
		a.Store = successor
		time.Sleep(retryEvery)
		a.has("n", 0, 4)
	})
}

func TestUnknownKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holder, next := newAgent(t, "holder", ample), newAgent(t, "next", ample)
		id := ID{"events", ring.BlockID{Seq: 1, Period: period.Period{From: start, To: start + 3600}}}
		frame := newFrame(id, []byte("anything"))
		must(t, holder.Hold("n", "grant"))
		must(t, holder.Receive(t.Context(), "n", bytes.NewReader(slices.Concat(frame, newFrame(ID{Kind: kindCurrent}, nil))), nil))
		holder.restart(func() {})
		next.mustFetch("n", holder)
		next.has("n", 0, 0)
		if got := next.disk.read(t, "copies/n/"+id.fileName()); !bytes.Equal(got, frame) {
			t.Errorf("passed on as %q", got)
		}
		next.Expire(id.To)
		synctest.Wait()
		if names := next.disk.list("copies/n"); len(names) > 0 {
			t.Errorf("after the expiry: %v", names)
		}
	})
}

func TestQueryOpensOnlyItsBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holder, opened := newAgent(t, "holder", ample), 0
		holder.mustFetch("n", newAgent(t, "n", ample).sample(0, 12))
		holder.disk.inject(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpOpen {
				opened++
			}
			return nil
		})
		h, _ := holder.History("n")
		for _, err := range h.Chunks(t.Context(), model.Query{From: start + block, To: start + 2*block - 1}) {
			must(t, err)
		}
		if opened != 1 {
			t.Errorf("%d files were opened", opened)
		}
	})
}

// A query selects the log, which is closed and deleted before the query reaches it.
func TestQueryWhileBlockCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 5), newAgent(t, "holder", ample)
		stop := holder.follow(node)
		h, _ := holder.History("n")
		chunks := 0
		for _, err := range h.Chunks(t.Context(), model.Query{To: 1 << 40}) {
			must(t, err)
			if chunks++; chunks == 1 {
				node.sample(5, 7)
				synctest.Wait()
			}
		}
		if must(t, stop()); chunks != 2 {
			t.Errorf("%d chunks, want 2", chunks)
		}
	})
}
