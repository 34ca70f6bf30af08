package ring

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// sent is what a ring sends.
func sent(t *testing.T, r *Ring, after uint64) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := r.Send(t.Context(), &b, after, chunk.Columns); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func inherit(t *testing.T, r *Ring) *Inheritance {
	t.Helper()
	if !r.Fresh() {
		t.Fatal("the ring is not fresh")
	}
	h, err := r.Inherit()
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// A ring takes over all that another one has, in two steps between which that one goes
// on: over a block's end or not.
func TestInheritance(t *testing.T) {
	for name, more := range map[string]int{"nothing more": 0, "a slot more": 1, "a block more": 70, "several blocks more": 200} {
		t.Run(name, func(t *testing.T) {
			old, cfg := open(t, config(vfs.NewMem())), config(vfs.NewMem())
			all := slots(t0+30, 150)
			mustAppend(t, old, all...)
			r := open(t, cfg)
			mustAppend(t, r, slots(t0+7777*15, 3)...) // its own, which the other has, too

			h := inherit(t, r)
			first := sent(t, old, h.After())
			if err := h.Receive(bytes.NewReader(first)); err != nil {
				t.Fatal(err)
			}
			later := slots(all[len(all)-1]+15, more)
			mustAppend(t, old, later...)
			all = append(all, later...)
			second := sent(t, old, h.After())
			if more < 2 && len(second) > len(first)/2 {
				t.Errorf("%d bytes at first, then %d", len(first), len(second))
			}
			if err := h.Receive(bytes.NewReader(second)); err != nil {
				t.Fatal(err)
			}
			if err := h.Commit(); err != nil {
				t.Fatal(err)
			}
			checkHolds(t, r, all...)
			checkHolds(t, old, all...)
			if r.Fresh() {
				t.Error("it would take over again")
			}
			if slot, s, ok := r.Latest(); !ok || slot != all[len(all)-1] || s.Entities() != 7 {
				t.Errorf("Latest = %d, %d entities, %v", slot, s.Entities(), ok)
			}
			all = append(all, all[len(all)-1]+15)
			mustAppend(t, r, all[len(all)-1])
			checkHolds(t, r, all...)
			if s := r.Status(); s.State != OnDisk || s.Lost != 0 || s.Unstored != 0 || len(s.SetAside) != 0 {
				t.Errorf("status %+v", s)
			}
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
			checkHolds(t, open(t, cfg), all...)
		})
	}
}

// What a disk that is full has kept in memory is handed over as well.
func TestInheritMemory(t *testing.T) {
	disk := newFaultyDisk(vfs.NewMem(), syscall.ENOSPC, func(string) bool { return true })
	old := open(t, config(disk))
	all := slots(t0, 100)
	mustAppend(t, old, all...)
	disk.free.Store(0)
	for _, slot := range slots(t0+1500, 100) {
		if err := old.Append(slot, at(slot, 3)); !errors.Is(err, ErrNotStored) {
			t.Fatal(err)
		}
		all = append(all, slot)
	}
	r := open(t, config(vfs.NewMem()))
	h := inherit(t, r)
	if err := errors.Join(h.Receive(bytes.NewReader(sent(t, old, 0))), h.Commit()); err != nil {
		t.Fatal(err)
	}
	checkHolds(t, r, all...)
}

// Whatever goes wrong, the ring has what it had, and goes on.
func TestInheritanceFails(t *testing.T) {
	old := open(t, config(vfs.NewMem()))
	mustAppend(t, old, slots(t0, 130)...)
	good := sent(t, old, 0)
	foreign := config(vfs.NewMem())
	foreign.Node = "node-2"
	other := open(t, foreign)
	mustAppend(t, other, slots(t0, 130)...)

	type attempt struct {
		data []byte
		want string
		full bool // the disk
	}
	tests := map[string]attempt{
		"another node's": {sent(t, other, 0), "another node", false},
		"disk full":      {good, "no room", true},
		"nothing":        {nil, "EOF", false},
		"no ring":        {[]byte(strings.Repeat("<html>", 1000)), "damaged in transit", false},
	}
	for _, at := range []int{1, 100, len(good) / 2, len(good) - 5, len(good) - 1} {
		tests["cut at "+time.Duration(at).String()] = attempt{good[:at], "damaged in transit", false}
		flipped := slices.Clone(good)
		flipped[at] ^= 4
		tests["flipped at "+time.Duration(at).String()] = attempt{flipped, "damaged in transit", false}
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			disk := newFaultyDisk(vfs.NewMem(), syscall.ENOSPC, func(string) bool { return true })
			cfg := config(disk)
			r := open(t, cfg)
			own := slots(t0+9000, 3)
			mustAppend(t, r, own...)
			h := inherit(t, r)
			if tt.full {
				disk.free.Store(1 << 20)
			}
			if err := h.Receive(bytes.NewReader(tt.data)); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %v, want %q", err, tt.want)
			}
			h.Abort()
			disk.free.Store(1 << 40)
			own = append(own, own[2]+15)
			mustAppend(t, r, own[3])
			checkHolds(t, r, own...)
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
			if names, err := disk.List("data"); err != nil || slices.Contains(names, newName) {
				t.Errorf("left behind: %v, %v", names, err)
			}
			checkHolds(t, open(t, cfg), own...)
		})
	}
}

// Writes that fail while the history is being kept are noticed before it counts.
func TestInheritOnABrokenDisk(t *testing.T) {
	old := open(t, config(vfs.NewMem()))
	mustAppend(t, old, slots(t0, 130)...)
	disk := newFaultyDisk(vfs.NewMem(), syscall.EIO, func(string) bool { return true })
	r := open(t, config(disk))
	own := slots(t0+9000, 3)
	mustAppend(t, r, own...)
	h := inherit(t, r)
	if err := h.Receive(bytes.NewReader(sent(t, old, 0))); err != nil {
		t.Fatal(err)
	}
	disk.toggle.On()
	if err := h.Commit(); err == nil {
		t.Error("no error")
	}
	disk.toggle.Off()
	checkHolds(t, r, appendUntilStored(t, r, own)...)
}

// Two agents may have the same directory, as in an update where it is the node's: the next
// one keeps its samples in memory, and has all history with the first slot after the old
// one's end.
func TestSharedDirectory(t *testing.T) {
	cfg := config(vfs.Default)
	cfg.Dir = t.TempDir()
	old := open(t, cfg)
	all := slots(t0, 130)
	mustAppend(t, old, all...)
	r := open(t, cfg)
	if err := r.Err(); !errors.Is(err, ErrInUse) || r.Fresh() {
		t.Fatalf("error %v", err)
	}
	for _, slot := range slots(t0+130*15, 6) {
		if err := r.Append(slot, at(slot, 3)); !errors.Is(err, ErrNotStored) {
			t.Fatal(err)
		}
		all = append(all, slot)
	}
	if err := old.Close(); err != nil {
		t.Fatal(err)
	}
	all = append(all, all[len(all)-1]+15)
	mustAppend(t, r, all[len(all)-1])
	checkHolds(t, r, all...)
}
