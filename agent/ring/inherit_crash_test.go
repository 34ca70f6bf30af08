package ring_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestCrashesInAHandOver_Slow crashes a ring at every change of its disk while it takes over
// another one's history. Then it has its own or the other's, and never a part.
func TestCrashesInAHandOver_Slow(t *testing.T) {
	testenv.Slow(t, "opens a ring after each crash")
	rng := rand.New(rand.NewPCG(1, 1))
	cfg := ring.Config{Dir: "node/ring", Node: "node-1", Resolution: seconds(300), Retention: seconds(24 * 3600), Tune: small, SyncWrites: true}
	from := cfg
	from.FS = vfs.NewMem()
	old := quiet(from)
	defer func() { _ = old.Close() }()
	trap := newTrap(vfs.NewCrashableMem(), rng)
	cfg.FS = trap.fs
	r := quiet(cfg)
	defer func() { _ = r.Close() }()

	load := newWorkload(rng, 20)
	theirs, own := &history{retention: cfg.Retention}, &history{retention: cfg.Retention}
	for slot := int64(base); slot < base+100*300; slot += 300 {
		w := write{slot, 300, load.next(slot)}
		theirs.writes = append(theirs.writes, w)
		if err := old.Append(w.slot, w.scrape); err != nil {
			t.Fatal(err)
		}
	}
	w := write{base, 300, load.next(base)}
	own.writes = append(own.writes, w)
	if err := trap.append(r, w); err != nil {
		t.Fatal(err)
	}

	trap.when = func(int) bool { return true }
	var data bytes.Buffer
	h, err := r.Inherit()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(old.Send(t.Context(), &data, 0, chunk.Columns), h.Receive(&data), h.Commit()); err != nil {
		t.Fatal(err)
	}
	if err := theirs.checkAll(r); err != nil {
		t.Fatal(err)
	}
	kept := 0
	crashes := trap.caught()
	for _, c := range crashes {
		was, err := whose(c, cfg, own, theirs)
		if err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
		if was == theirs {
			kept++
		}
	}
	t.Logf("after %d of %d crashes it had the other's history", kept, len(crashes))
	if kept == 0 || kept == len(crashes) {
		t.Error("there were no crashes before, or none after it was kept")
	}
}

// TestCrashesInARewrite crashes a ring at every change of its disk while it converts its blocks to format 1.
func TestCrashesInARewrite(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	trap := newTrap(vfs.NewCrashableMem(), rng)
	cfg := ring.Config{Dir: "node/ring", Node: "node-1", FS: trap.fs, Resolution: seconds(300), Retention: seconds(24 * 3600), Tune: small}
	r := quiet(cfg)
	load := newWorkload(rng, 4)
	h := &history{retention: cfg.Retention}
	for slot := int64(base); slot < base+11*300; slot += 300 {
		w := write{slot, 300, load.next(slot)}
		h.writes = append(h.writes, w)
		if err := trap.append(r, w); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}

	trap.when = func(int) bool { return true }
	cfg.Format = chunk.Rows
	if err := quiet(cfg).Close(); err != nil {
		t.Fatal(err)
	}
	crashes := trap.caught()
	if len(crashes) == 0 {
		t.Fatal("the disk did not change")
	}
	for _, c := range crashes {
		if _, err := whose(c, cfg, h); err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

// whose opens what a crash left, and finds out which history it has; nil after an
// unordered crash.
func whose(c crash, cfg ring.Config, histories ...*history) (*history, error) {
	cfg.FS = c.fs
	r := quiet(cfg)
	defer func() { _ = r.Close() }()
	if s := r.Status(); s.State != ring.OnDisk || s.Error != "" {
		return nil, fmt.Errorf("status %+v", s)
	}
	if c.unordered(r.Status()) {
		return nil, nil
	}
	var errs []error
	for _, h := range histories {
		err := h.checkAll(r)
		if err == nil {
			return h, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}
