package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	// start is the time at which simulated clocks begin. It is the start of a block.
	start = 946684800
	// step is the resolution, in seconds: three slots per block.
	step  = 300
	block = model.BlockSeconds
)

// A disk is a file system with injectable faults and a capacity for the copies.
type disk struct {
	vfs.FS
	mem      *vfs.MemFS
	fault    atomic.Pointer[func(errorfs.Op) error]
	capacity atomic.Int64 // 0: unknown
}

func newDisk() *disk {
	d := &disk{mem: vfs.NewMem()}
	d.FS = errorfs.Wrap(d.mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f := d.fault.Load(); f != nil {
			return (*f)(op)
		}
		return nil
	}))
	return d
}

func (d *disk) inject(f func(errorfs.Op) error) { d.fault.Store(&f) }
func (d *disk) heal()                           { d.fault.Store(nil) }

func (d *disk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if d.capacity.Load() == 0 {
		return vfs.DiskUsage{}, vfs.ErrUnsupported
	}
	return vfs.DiskUsage{AvailBytes: uint64(max(0, d.capacity.Load()-d.used("copies")))}, nil
}

// used returns the disk space of a file or a directory.
func (d *disk) used(path string) int64 {
	info, err := d.mem.Stat(path)
	if err != nil {
		return 0
	}
	if !info.IsDir() {
		return diskSpace(info.Size())
	}
	var total int64
	for _, name := range d.list(path) {
		total += d.used(path + "/" + name)
	}
	return total
}

func (d *disk) list(dir string) []string {
	names, _ := d.mem.List(dir)
	slices.Sort(names)
	return names
}

func (d *disk) read(t testing.TB, path string) []byte {
	t.Helper()
	f, err := d.mem.Open(path)
	must(t, err)
	b, err := io.ReadAll(f)
	must(t, errors.Join(err, f.Close()))
	return b
}

func (d *disk) write(t testing.TB, path string, b []byte) {
	t.Helper()
	must(t, d.mem.MkdirAll(d.PathDir(path), 0o700))
	f, err := d.mem.Create(path, vfs.WriteCategoryUnspecified)
	must(t, err)
	_, err = f.Write(slices.Clone(b))
	must(t, errors.Join(err, f.Close()))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// An agent is a store and a ring. The ring is on another disk, which has no faults.
type agent struct {
	*Store
	t    testing.TB
	disk *disk
}

func newAgent(t testing.TB, node string, budget int64) *agent {
	log := slog.New(slog.DiscardHandler)
	r := ring.Open(ring.Config{
		Dir: "ring", FS: vfs.NewMem(), Resolution: step * time.Second, Retention: 24 * time.Hour, DiskTimeout: time.Minute,
	}, log, prometheus.NewRegistry())
	a := &agent{t: t, disk: newDisk()}
	a.Store = Open(Config{Dir: "copies", FS: a.disk, Node: node, Ring: r, Budget: budget, Retention: 24 * time.Hour}, log)
	t.Cleanup(func() { must(t, errors.Join(a.Close(), r.Close())) })
	return a
}

// restart closes the store, calls meanwhile, and opens it again.
func (a *agent) restart(meanwhile func()) {
	must(a.t, a.Close())
	meanwhile()
	a.Store = Open(a.cfg, a.log)
}

// sample appends the slots [from, to), counted from start. Each block has its own namespace.
func (a *agent) sample(from, to int64) *agent {
	for i := from; i < to; i++ {
		pod := model.PodRef{Namespace: fmt.Sprint("ns", i*step/block), Name: "pod", UID: "uid"}
		samples := make([]model.Sample, 1)
		samples[0].Set(0, uint64(i))
		must(a.t, a.cfg.Ring.Append(start+i*step, &model.Scrape{Groups: []model.PodSamples{{Samples: samples}, {Pod: pod, Samples: samples}}}))
	}
	return a
}

// fetch copies a node from another agent, and returns the bytes transferred.
func (a *agent) fetch(node string, from *agent) (int, error) {
	var stream bytes.Buffer
	if err := errors.Join(a.Hold(node, "grant"), from.Send(a.t.Context(), &stream, node, a.Want(node), false)); err != nil {
		return 0, err
	}
	defer synctest.Wait()
	return stream.Len(), a.Receive(a.t.Context(), node, &stream, nil)
}

func (a *agent) mustFetch(node string, from *agent) int {
	a.t.Helper()
	n, err := a.fetch(node, from)
	must(a.t, err)
	return n
}

// follow follows another agent's node. stop returns the error of Receive.
func (a *agent) follow(from *agent) (stop func() error) {
	node := from.cfg.Node
	must(a.t, a.Hold(node, "grant"))
	ctx, cancel := context.WithCancel(a.t.Context())
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		_ = from.Send(ctx, w, node, a.Want(node), true)
		_ = w.Close()
	}()
	go func() {
		done <- a.Receive(ctx, node, r, nil)
		_ = r.Close()
	}()
	synctest.Wait()
	return func() error {
		synctest.Wait()
		cancel()
		defer synctest.Wait()
		return <-done
	}
}

func (a *agent) report(node string) copies.Copy {
	for _, c := range a.Copies() {
		if c.Node == node {
			return c
		}
	}
	return copies.Copy{}
}

// slots returns the slots that a query about the pods of a node returns, counted from start.
func (a *agent) slots(node string) (all []int64, failed error) {
	h, ok := a.History(node)
	if !ok {
		return nil, nil
	}
	var rows chunk.Decoder
	for b, err := range h.Chunks(a.t.Context(), model.Query{Pods: true, To: 1 << 40}) {
		if failed = errors.Join(failed, err); err == nil {
			c, err := chunk.Parse(b)
			must(a.t, err)
			for rows.Reset(c); rows.Next(); {
				all = append(all, (rows.Row().Slot-start)/step)
			}
		}
	}
	return all, failed
}

// has checks that both the periods and a query show the slots [from, to), once each and in order.
func (a *agent) has(node string, from, to int64) {
	a.t.Helper()
	synctest.Wait()
	var want []int64
	for i := from; i < to; i++ {
		want = append(want, i)
	}
	if got, err := a.slots(node); err != nil || !slices.Equal(got, want) {
		a.t.Fatalf("%s has the slots %v of %s, %v; want %v", a.cfg.Node, got, node, err, want)
	}
	if got := a.claimed(node); !slices.Equal(got, want) {
		a.t.Fatalf("%s reports the slots %v of %s, want %v", a.cfg.Node, got, node, want)
	}
}

// claimed returns the slots in the periods of a node.
func (a *agent) claimed(node string) (all []int64) {
	if h, ok := a.History(node); ok {
		for _, p := range h.Periods() {
			for slot := p.From; slot < p.To; slot += step {
				all = append(all, (slot-start)/step)
			}
		}
	}
	return all
}
