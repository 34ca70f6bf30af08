package changelog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// updateTimeout limits an update, including its wait for the previous one.
const updateTimeout = 5 * time.Second

var (
	errStopping = errors.New("the agent is stopping")
	errSlowDisk = fmt.Errorf("the disk has not responded for %v", updateTimeout)
)

// Budget returns the disk space for the own node's log, given the limit of the ring. Both are in bytes.
func Budget(maxDisk int64) int64 { return maxDisk / 4 }

// A Config holds the settings and the collaborators of a [Store].
type Config struct {
	Node string
	// Retention is how long the ring keeps samples. Sampled returns the ring's periods. The log is kept
	// for the retention, and for as long as the ring has older samples.
	Retention time.Duration
	Sampled   func() period.Set
	// Own has the blocks that this node's agents wrote, and Copies those of all held nodes.
	Own, Copies *filestore.Store
}

// A Store updates the log of the agent's node, and reads that of any node. It is safe for concurrent
// use.
type Store struct {
	cfg      Config
	log      *slog.Logger
	metrics  metrics
	writing  *obs.TransitionLog
	failure  atomic.Pointer[error] // of the last update
	stopping atomic.Bool

	// turn has an element while an update runs, and guards the fields below.
	turn     chan struct{}
	open     filestore.ID // the block that this process wrote last; zero after a failed write, which may be on disk
	contents contents     // of open
}

// New returns a store. It does not access the disk.
func New(cfg Config, log *slog.Logger, reg prometheus.Registerer) *Store {
	s := &Store{cfg: cfg, log: log, writing: obs.NewTransitionLog(log, "change log"), turn: make(chan struct{}, 1)}
	s.metrics = newMetrics(s, reg)
	return s
}

// Apply stores a valid update of the own node's log, and returns once it is on disk. The error may
// wrap [state.ErrGap]. Apply returns within 5 s, even if the disk hangs. An update that has failed may
// still be stored, and can be repeated.
func (s *Store) Apply(ctx context.Context, u state.Update) error {
	limited, cancel := context.WithTimeoutCause(ctx, updateTimeout, errSlowDisk)
	defer cancel()
	err := s.inTurn(limited, func() error {
		if s.stopping.Load() {
			return errStopping
		}
		return s.write(limited, u)
	})
	switch {
	case errors.Is(err, state.ErrGap):
		s.metrics.updates.WithLabelValues("gap").Inc()
		return err
	case err == nil:
		s.metrics.updates.WithLabelValues("ok").Inc()
	default:
		s.metrics.updates.WithLabelValues("failed").Inc()
		err = fmt.Errorf("store the change log of %s: %w", s.cfg.Node, err)
	}
	if ctx.Err() == nil && !errors.Is(err, errStopping) {
		s.writing.Set(err)
		s.failure.Store(&err)
	}
	return err
}

// Stop rejects further updates, and waits for a running one until ctx is done. Holders can then fetch
// every change that the agent has confirmed, and aggregators keep the others.
func (s *Store) Stop(ctx context.Context) {
	s.stopping.Store(true)
	_ = s.inTurn(ctx, func() error { return nil }) // an unfinished update is not confirmed
}

// inTurn calls f after the previous call has ended. If ctx is done first, f continues in the
// background, because disk I/O cannot be cancelled.
func (s *Store) inTurn(ctx context.Context, f func() error) error {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	done := make(chan error, 1)
	go func() {
		defer func() { <-s.turn }()
		done <- f()
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
