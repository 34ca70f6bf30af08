package series

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// DefaultBudget is the default disk space for the own node's series, in bytes.
	DefaultBudget = 32 << 20
	// maxWaiting limits the closed blocks that wait for the disk, in bytes.
	maxWaiting = 8 << 20
	// maxLate is how far a batch may precede the start of its block, in seconds. Sources differ in their
	// intervals, and a reading may end after another source has begun the next block.
	maxLate = 180
	// maxPause is the longest time without a reading in which a source still counts as enabled, in seconds.
	// It covers a restart.
	maxPause = 300
)

// A Config holds the settings and the collaborators of a [Store].
type Config struct {
	Node string
	// Retention is how long the ring keeps samples. Sampled returns the ring's periods. Series are kept
	// for the retention, and for as long as the ring has older samples.
	Retention time.Duration
	Sampled   func() period.Set
	// Own has the blocks that this node's agents wrote, and Copies those of all held nodes.
	Own, Copies *filestore.Store
}

// A Store appends to the series of the agent's node, and reads those of any node. It is safe for concurrent
// use. It has a goroutine only while it writes.
type Store struct {
	cfg     Config
	log     *slog.Logger
	metrics metrics
	disk    *obs.TransitionLog
	metas   metaCache

	mu      sync.RWMutex
	open    *openBlock    // nil until the first batch
	waiting []closedBlock // oldest first
	seq     uint64        // of the last block
	runs    map[labelled.Source]run
	now     int64 // the start of the last batch, in Unix seconds
	stopped bool

	writing chan struct{} // closed when the writer ends; nil if there is none
	again   bool          // the writer has a new request
	failure error         // of the last write
}

type openBlock struct {
	*block.Builder
	id      filestore.ID
	encoded int64 // the end of the block at its last entry
	unsaved bool  // it has batches that are in no entry
	logged  bool  // its log has all entries so far
}

type closedBlock struct {
	id      filestore.ID
	payload []byte
}

// A run is a time in which a source was enabled without interruption.
type run struct {
	since int64
	last  period.Period // of its last batch
}

// New returns a store. It does not access the disk.
func New(cfg Config, log *slog.Logger, reg prometheus.Registerer) *Store {
	s := &Store{cfg: cfg, log: log, disk: obs.NewTransitionLog(log, "storage of series"), runs: map[labelled.Source]run{}, metas: newMetaCache()}
	// Sequence numbers give the order in which blocks were begun, also among the agents of a node. The
	// random part separates agents that start at the same time.
	s.seq = uint64(time.Now().UnixMilli())<<20 + rand.Uint64N(1<<19)
	s.metrics = newMetrics(s, reg)
	return s
}

// Append adds a batch, of which it retains only the labels. Queries see it at once. Append never waits for
// the disk. It ignores a batch that repeats the period of the previous one, and any batch after [Store.Stop].
func (s *Store) Append(batch labelled.Batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, r := batch.Period, s.runs[batch.Source]
	if s.stopped || p.Empty() || p == r.last {
		return
	}
	if p.From < r.last.To || p.From > r.last.To+maxPause {
		r.since = p.From
	}
	s.runs[batch.Source], s.now = run{r.since, p}, p.From

	if s.open != nil && (!s.open.spans(p.From) || !s.open.Accepts(&batch)) {
		s.closeBlock()
	}
	o := s.openAt(p.From)
	o.Add(&batch, r.since)
	o.extend(p.To)
	s.requestWrite()
}

// openAt returns the open block. If there is none, it begins one at a time in Unix seconds. The caller holds s.mu.
func (s *Store) openAt(from int64) *openBlock {
	if s.open == nil {
		s.seq++
		s.open = &openBlock{Builder: &block.Builder{}}
		s.open.id.Kind, s.open.id.Seq, s.open.id.From = filestore.KindSeries, s.seq, from
	}
	return s.open
}

// spans reports whether a reading that begins at a time in Unix seconds belongs in the block.
func (o *openBlock) spans(t int64) bool {
	end := (o.id.From/model.BlockSeconds + 1) * model.BlockSeconds
	return t >= o.id.From-maxLate && t < end
}

// extend records that the block has new contents, which end at a time in Unix seconds.
func (o *openBlock) extend(to int64) {
	// Holders identify a version by its end, so each version must end later than the previous one.
	o.id.To = max(o.id.To, o.encoded+1, o.id.From+1, to)
	o.unsaved = true
}

// closeBlock passes the open block to the writer. The caller holds s.mu.
func (s *Store) closeBlock() {
	o := s.open
	s.open = nil
	payload, err := o.Encode()
	if err != nil {
		s.metrics.lost.Inc()
		s.log.Warn("a block of series is lost", "from", o.id.From, "err", err)
		return
	}
	s.waiting = append(s.waiting, closedBlock{o.id, payload})
	for len(s.waiting) > 1 && s.waitingBytes() > maxWaiting {
		s.waiting = slices.Delete(s.waiting, 0, 1)
		s.metrics.lost.Inc()
	}
}

// waitingBytes returns the size of the closed blocks in memory. The caller holds s.mu.
func (s *Store) waitingBytes() (n int) {
	for _, b := range s.waiting {
		n += len(b.payload)
	}
	return n
}

// Flush writes all batches so far to disk. If ctx is done first, the write continues in the background.
func (s *Store) Flush(ctx context.Context) error {
	s.mu.Lock()
	if s.open == nil {
		s.mu.Unlock()
		return nil
	}
	done := s.requestWrite()
	s.mu.Unlock()
	select {
	case <-done:
	case <-ctx.Done():
		return fmt.Errorf("write the series of %s: %w", s.cfg.Node, context.Cause(ctx))
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.failure
}

// Stop ignores further batches, and flushes the store. Queries remain possible.
func (s *Store) Stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	return s.Flush(ctx)
}

// requestWrite starts the writer, or makes it repeat its work. The channel is closed when it has ended. The
// caller holds s.mu.
func (s *Store) requestWrite() <-chan struct{} {
	s.again = true
	if s.writing == nil {
		s.writing = make(chan struct{})
		go func() {
			for s.nextRequest() {
				s.write()
			}
		}()
	}
	return s.writing
}

// nextRequest takes the writer's request. If there is none, the writer must end.
func (s *Store) nextRequest() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.again {
		close(s.writing)
		s.writing = nil
		return false
	}
	s.again = false
	return true
}

// write expires blocks, and writes those that are only in memory. The next call retries what fails.
func (s *Store) write() {
	sampled := s.cfg.Sampled()
	s.mu.Lock()
	horizon := s.now - int64(s.cfg.Retention/time.Second)
	if len(sampled) > 0 {
		horizon = min(horizon, sampled[0].From)
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(b closedBlock) bool { return b.id.To <= horizon })
	blocks := slices.Clone(s.waiting)
	s.mu.Unlock()

	s.cfg.Own.Expire(horizon)
	s.metas.Expire()
	var failed error
	for _, b := range blocks {
		if err := s.put(b); failed == nil {
			failed = err
		}
	}
	err := s.appendEntry()
	if errors.Is(err, filestore.ErrNoLog) { // The second call begins a new log.
		err = s.appendEntry()
	}
	failed = cmp.Or(failed, err)
	if errors.Is(failed, filestore.ErrNoRoom) {
		failed = fmt.Errorf("%w (--max-series-disk)", failed)
	}
	if failed != nil {
		s.metrics.failed.Inc()
		failed = fmt.Errorf("write the series of %s: %w", s.cfg.Node, failed)
	}
	s.disk.Set(failed)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = failed
}

// put writes a closed block, which then need not stay in memory.
func (s *Store) put(b closedBlock) error {
	if err := s.cfg.Own.Put(context.Background(), b.id, b.payload); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = slices.DeleteFunc(s.waiting, func(w closedBlock) bool { return w.id == b.id })
	return nil
}

// appendEntry logs the new batches of the open block. After a failure, the next call begins the log again.
// A block that is too large for a log is written whole.
func (s *Store) appendEntry() error {
	s.mu.Lock()
	o := s.open
	if !o.unsaved {
		s.mu.Unlock()
		return nil
	}
	write := s.cfg.Own.Append
	if !o.logged {
		write = s.cfg.Own.Begin
		o.Rewind()
	}
	id := o.id
	payload, err := o.Entry()
	whole := errors.Is(err, block.ErrLogFull)
	if whole {
		write = s.cfg.Own.Put
		payload, err = o.Encode()
	}
	o.encoded, o.unsaved = id.To, false
	s.mu.Unlock()
	if err == nil {
		err = write(context.Background(), id, payload)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	o.logged = err == nil && !whole
	o.unsaved = o.unsaved || err != nil
	return err
}

// Seal is the [filestore.Sealer] of series.
func Seal(_ filestore.ID, entries [][]byte) ([]byte, error) { return block.Seal(entries) }
