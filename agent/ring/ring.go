package ring

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// maxWaiting limits the closed blocks that wait in memory for the store: two hours, or about 2
	// MB on a full node.
	maxWaiting = 8
	// openWait, appendWait and closeWait limit how long callers wait for the disk. appendWait is a
	// small part of a slot. closeWait is below the 30 s after which Kubernetes kills a pod.
	openWait   = 5 * time.Second
	appendWait = 2 * time.Second
	closeWait  = 10 * time.Second
	// reopenEvery is the number of slots between attempts to open the store: one minute at 15 s.
	reopenEvery = 4
	// deleteBlocks is the number of blocks deleted at a time (one hour), because each deletion is a
	// synced manifest entry.
	deleteBlocks = 4
)

const (
	// DefaultMaxDisk is five times the size of one day of a full node.
	DefaultMaxDisk = 128 << 20
	// MinMaxDisk is the smallest useful MaxDisk: 4.5 MiB of blocks, as much again for compactions,
	// and the store's overhead.
	MinMaxDisk = 16 << 20
)

// ErrNotStored is wrapped by the error of [Ring.Append] if the samples are in memory but not on
// disk.
var ErrNotStored = errors.New("kept in memory, not on disk")

var (
	errClosed    = errors.New("the ring is closed")
	errOpening   = errors.New("the store is being opened")
	errAbandoned = errors.New("the ring is abandoned")
)

// A Config holds the settings of a [Ring].
type Config struct {
	// Dir is the ring's directory. It is created if necessary.
	Dir string
	// Node is the node's name. A store of another node is set aside, and a store without a name is
	// adopted. If Node is empty, any store is used.
	Node string
	// FS is the file system. Nil means the operating system's.
	FS vfs.FS
	// Resolution is the sampling interval; see [model.ValidateResolution].
	Resolution time.Duration
	// Retention is the minimum amount of sampled time to keep. A few more blocks may remain.
	Retention time.Duration
	// MaxDisk limits the directory's size, in bytes. Zero means DefaultMaxDisk. The oldest blocks
	// are deleted to stay within it.
	MaxDisk int64
	// Format is that of closed blocks. Zero means [chunk.Columns], which leaves earlier blocks as they are. With
	// [chunk.Rows], the ring rewrites all others when it opens, so that agents up to ddd9cfb can read them.
	Format chunk.Format
	// SyncWrites syncs each slot. Otherwise, a slot may stay unsynced until its block closes.
	SyncWrites bool
	// Boot identifies the current boot of the kernel. If it is empty, the ring detects no power loss.
	Boot string
	// DiskTimeout is how long Append waits for the disk. Zero means 2 s. Open and Close wait at
	// least as long. Tests raise it so that a busy machine does not fail them.
	DiskTimeout time.Duration
	// Tune, if not nil, changes Pebble's options before the store is opened.
	// Tests use it to make flushes and compactions frequent.
	Tune func(*pebble.Options)
}

// A Ring stores a node's history. One goroutine may append while any number read. The ring's own
// goroutine, the writer, owns the store.
type Ring struct {
	cfg     Config
	log     *slog.Logger
	metrics *metrics
	dir     directory // used by the writer
	// idlePacks has the buffers of the last query, for the next. They hold one pack, and the directories of one block.
	idlePacks atomic.Pointer[packScan]

	mu       sync.Mutex
	store    *store // nil if the ring is in memory only
	err      error  // the reason why samples are not written to disk
	errSince time.Time
	stored   []BlockInfo
	waiting  []*block // closed, not on disk
	open     *block   // nil before the first sample
	nextSeq  uint64
	begun    uint64 // counts the blocks that Append has begun
	merges   uint64 // counts the times that a store was opened
	// latest and before are the last two scrapes appended since Open. Aggregators request a slot
	// until the next one is due, and this node may already have the next one.
	latest, before appended
	next           chan struct{}    // closed when a slot is appended or missed
	seqKnown       bool             // nextSeq is above all stored sequence numbers
	missed         map[int64]string // reasons for missed slots after the open block
	waiters        []chan<- error   // appends that wait for the disk
	busy           time.Time        // start of the writer's current work; zero if it is idle
	slowLogged     bool             // the current work was logged as slow
	closed         bool
	abandon        bool

	sinceAttach int // slots since the last attempt to open the store
	retryIn     int // slots until the next attempt
	ioFailures  int // consecutive attempts that failed with EIO; writer only
	disk, free  int64
	aside       []SetAside
	powerLosses period.Set

	wake    chan struct{} // signals work to the writer
	tasks   chan func()   // functions to run in the writer
	stop    chan struct{}
	stopped chan struct{} // closed when the writer has exited
	ready   chan struct{} // closed after the first attempt to open the store
	endErr  error         // the writer's final error
}

// An appended is a scrape as it was appended. It is unset if the scrape has no groups.
type appended struct {
	slot   int64 // Unix seconds
	late   bool  // see [Ring.Late]
	scrape model.Scrape
}

// Open opens the ring. If the store is unusable, the ring works in memory and retries about once a
// minute. It reports that in the log, in Status and in the metrics. Open returns within 5 s, even
// if the disk hangs.
func Open(cfg Config, log *slog.Logger, reg prometheus.Registerer) *Ring {
	if cfg.FS == nil {
		cfg.FS = vfs.Default
	}
	cfg.MaxDisk = cmp.Or(cfg.MaxDisk, DefaultMaxDisk)
	cfg.DiskTimeout = cmp.Or(cfg.DiskTimeout, appendWait)
	r := &Ring{
		cfg: cfg, log: log, dir: directory{fs: cfg.FS, path: cfg.Dir},
		nextSeq: 1, missed: map[int64]string{}, next: make(chan struct{}),
		wake: make(chan struct{}, 1), tasks: make(chan func()), stop: make(chan struct{}), stopped: make(chan struct{}), ready: make(chan struct{}),
	}
	r.metrics = newMetrics(reg, r)
	go r.write()
	select {
	case <-r.ready:
	case <-time.After(max(openWait, cfg.DiskTimeout)):
		r.logSlowDisk()
	}
	return r
}

// setErr records the reason why samples are not written, and logs each change. The caller holds
// r.mu.
func (r *Ring) setErr(err error) {
	switch {
	case err == nil && r.err != nil:
		r.log.Info("the ring is writable again", "dir", r.cfg.Dir)
	case err != nil && (r.err == nil || r.err.Error() != err.Error()):
		r.log.Error("samples are kept in memory only", "dir", r.cfg.Dir, "err", err)
	}
	if (err == nil) != (r.err == nil) {
		r.errSince = time.Now()
	}
	r.err = err
}

// Append adds one slot's samples. If it returns nil, they are written. If the error wraps
// [ErrNotStored], they are in memory only and will be written with a later slot. Append returns
// within Config.DiskTimeout, even if the disk hangs. The ring retains s, so the caller must not
// modify it.
//
// slot is in Unix seconds and must be a multiple of the resolution. Slots may arrive late, twice or
// after a clock jump. Of two samples for one slot, the one appended later wins.
func (r *Ring) Append(slot int64, s *model.Scrape) error {
	if slot%int64(r.cfg.Resolution/time.Second) != 0 {
		return fmt.Errorf("slot %d is not a multiple of %v", slot, r.cfg.Resolution)
	}
	began := time.Now()
	defer func() { r.metrics.append.Observe(time.Since(began).Seconds()) }()

	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return errClosed
	}
	if r.open != nil && !r.open.accepts(slot, r.cfg.Resolution) {
		r.closeBlock()
	}
	if r.open == nil {
		r.open = newBlock(r.allocSeq(), model.BlockOf(slot), r.cfg.Resolution)
		r.begun++
		for slot, reason := range r.missed {
			r.open.miss(slot, reason)
		}
		clear(r.missed)
	}
	refused := r.open.append(slot, s)
	r.before, r.latest = r.latest, appended{slot, !began.Before(model.VisibleFrom(slot, r.cfg.Resolution)), *s}
	r.notifyNext()
	r.sinceAttach++
	r.retryIn--
	done := make(chan error, 1)
	r.waiters = append(r.waiters, done)
	r.mu.Unlock()

	if len(refused) > 0 {
		r.metrics.refused.Add(float64(len(refused)))
		r.log.Warn("pods left out of the ring", "slot", slot, "pods", len(refused), "err", refused[0])
	}
	r.wakeWriter()
	select {
	case err := <-done:
		return err
	case <-time.After(r.cfg.DiskTimeout):
		r.logSlowDisk()
		return fmt.Errorf("%w: %w", ErrNotStored, cmp.Or(r.Err(), fmt.Errorf("the disk took more than %v", r.cfg.DiskTimeout)))
	}
}

// wakeWriter signals the writer that there may be work.
func (r *Ring) wakeWriter() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Miss records the reason why a slot has no samples, for /debug/ring.
func (r *Ring) Miss(slot int64, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notifyNext()
	if r.open != nil && r.open.accepts(slot, r.cfg.Resolution) {
		r.open.miss(slot, reason)
		return
	}
	// The slot's block begins with the next sample. Blocks without samples are not recorded.
	if len(r.missed) >= model.BlockSeconds {
		clear(r.missed)
	}
	r.missed[slot] = reason
}

// notifyNext wakes the callers of Await, and followers. The caller holds r.mu.
func (r *Ring) notifyNext() {
	close(r.next)
	r.next = make(chan struct{})
}

// closeBlock queues the open block for writing. The caller holds r.mu.
func (r *Ring) closeBlock() {
	r.waiting = append(r.waiting, r.open)
	r.open = nil
	if n := len(r.waiting); n > maxWaiting {
		r.log.Error("a block is lost: too many blocks are waiting for the store", "block", r.waiting[0].start, "waiting", n)
		r.metrics.lost.Inc()
		r.waiting = r.waiting[1:]
	}
}

// Err returns the reason why samples are not written to disk, or nil.
func (r *Ring) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state()
}

// state is like Err, but the caller holds r.mu.
func (r *Ring) state() error {
	if d := r.busyFor(); d >= r.cfg.DiskTimeout {
		return fmt.Errorf("the disk of %s %w for %v: check its load, and whether it is broken", r.cfg.Dir, errNoResponse, d.Truncate(time.Second))
	}
	return r.err
}

// busyFor returns the duration of the writer's current work. The caller holds r.mu.
func (r *Ring) busyFor() time.Duration {
	if r.busy.IsZero() {
		return 0
	}
	return time.Since(r.busy)
}

// logSlowDisk logs a slow disk, once per stall.
func (r *Ring) logSlowDisk() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.state(); err != nil && !r.slowLogged && r.busyFor() >= r.cfg.DiskTimeout {
		r.slowLogged = true
		r.metrics.errors.Inc()
		r.log.Error("samples are kept in memory only", "dir", r.cfg.Dir, "err", err)
	}
}

// Close writes pending data, waits for running queries and closes the store. It returns within 10
// s, even if the disk hangs.
func (r *Ring) Close() error { return r.end(false) }

// Abandon closes the ring without writing anything, to simulate a crash. The directory can then be
// opened again.
func (r *Ring) Abandon() error { return r.end(true) }

func (r *Ring) end(abandon bool) error {
	r.mu.Lock()
	if !r.closed {
		r.closed, r.abandon = true, abandon
		if abandon && r.store != nil {
			r.store.abandon()
		}
		close(r.stop)
		r.notifyNext()
	}
	r.mu.Unlock()
	wait := max(closeWait, r.cfg.DiskTimeout)
	select {
	case <-r.stopped:
		return r.endErr
	case <-time.After(wait):
		return fmt.Errorf("close the ring in %s: the disk has not responded for %v", r.cfg.Dir, wait)
	}
}
