package register

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

const (
	// readEvery is how often the store is read, for what other aggregators have seen.
	readEvery = time.Minute
	// Writes are at least writeEvery apart on average, and further if that would exceed
	// bytesPerWriteEvery. After a quiet time, up to burst writes follow each other sooner, so that a
	// new node or a departure is stored at once.
	writeEvery         = time.Minute
	bytesPerWriteEvery = 100_000
	burst              = 5
	// gather is the delay between a change and its write. A departure and the holders' reports
	// about it then take one write. It is also the first delay after a failure.
	gather = 2 * time.Second
	// storeTimeout limits one exchange with the store, and lastTimeout the one at shutdown.
	storeTimeout, lastTimeout = 10 * time.Second, 2 * time.Second
	// attempts is how often a write is tried if it conflicts with other aggregators' writes.
	attempts = 4
)

// Loaded returns a channel that is closed once the stored register has been read, or has turned out
// not to exist.
func (r *Register) Loaded() <-chan struct{} { return r.loaded }

// Run merges the register with the stored one and expires it, until ctx ends. It then tries to
// write the last changes. It must be called once.
func (r *Register) Run(ctx context.Context) {
	s := &syncer{Register: r, retry: gather}
	expiry := time.NewTicker(block * time.Second)
	defer expiry.Stop()
	due := time.Now()
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			s.pending = s.pending || len(r.dirty) > 0
			if s.pending && s.err == nil && r.store != nil {
				last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastTimeout)
				s.paid = time.Time{}
				_ = s.exchange(last) // nothing can be done about a failure now
				cancel()
			}
			return
		case <-expiry.C:
			r.expire()
			r.notify()
		case <-r.dirty:
			s.pending = true
			if at := time.Now().Add(max(gather, s.wait())); at.Before(due) && s.err == nil {
				due = at
			}
		case <-next.C:
			due = time.Now().Add(s.sync(ctx))
		}
		next.Reset(time.Until(due))
	}
}

// A syncer is the state of [Register.Run].
type syncer struct {
	*Register
	version string        // of the store, when it was last decoded
	pending bool          // the register may have more than the store
	size    int           // of the stored form, in bytes
	paid    time.Time     // when the past writes no longer count against the limit
	retry   time.Duration // the delay after the next failure
	err     error         // of the last exchange
}

// cost returns how long a write counts against the limit.
func (s *syncer) cost() time.Duration {
	return max(writeEvery, writeEvery*time.Duration(s.size)/bytesPerWriteEvery)
}

// wait returns the time until the next write is allowed.
func (s *syncer) wait() time.Duration {
	if s.paid.IsZero() {
		return 0
	}
	return max(0, time.Until(s.paid)-(burst-1)*s.cost())
}

// sync exchanges the register with the store, and returns the delay until the next exchange.
func (s *syncer) sync(ctx context.Context) time.Duration {
	err := sharedstate.ErrNoStore
	if s.store != nil {
		bounded, cancel := context.WithTimeout(ctx, storeTimeout)
		err = s.exchange(bounded)
		cancel()
	}
	if ctx.Err() != nil {
		return readEvery
	}
	lasting := errors.Is(err, sharedstate.ErrNoStore) || errors.Is(err, errNewerFormat)
	switch {
	case s.store == nil: // as configured
	case err != nil && s.err == nil:
		s.log.Warn("the register of nodes is only in memory; departed nodes may be forgotten when all aggregators restart", "err", err)
	case err == nil && s.err != nil:
		s.log.Info("the register of nodes is stored again")
	}
	s.err = err
	s.setStatus(err, s.size)
	select {
	case <-s.loaded:
	default:
		if err == nil || lasting {
			close(s.loaded)
		}
	}
	s.notify()
	switch {
	case lasting:
		return readEvery
	case err != nil:
		delay := s.retry
		s.retry = min(2*delay, readEvery)
		return delay
	}
	s.retry = gather
	if s.pending {
		return min(readEvery, max(gather, s.wait()))
	}
	return readEvery
}

// exchange reads the store, and writes to it if the register has more and the limit allows.
func (s *syncer) exchange(ctx context.Context) (err error) {
	for range attempts {
		if err = s.attempt(ctx); !errors.Is(err, sharedstate.ErrConflict) {
			break
		}
	}
	return err
}

func (s *syncer) attempt(ctx context.Context) error {
	content, version, err := s.store.Load(ctx)
	if err != nil {
		return fmt.Errorf("read the register: %w", err)
	}
	if version != "" && version == s.version && (!s.pending || s.wait() > 0) {
		return nil
	}
	stored, err := decode(content)
	if errors.Is(err, errNewerFormat) {
		return err
	} else if err != nil {
		if version != s.version {
			s.log.Warn("the stored register of nodes is damaged and will be replaced", "err", err)
		}
		stored = &state{}
	}
	merged := s.absorb(stored)
	s.version, s.size, s.pending = version, len(content), merged != nil
	if merged == nil || s.wait() > 0 {
		return nil
	}
	if content, err = encode(merged, s.maxSize); err == nil {
		err = s.store.Save(ctx, content, version)
	}
	s.countWrite(err)
	if err != nil {
		return fmt.Errorf("write the register: %w", err)
	}
	s.size, s.pending = len(content), false
	if now := time.Now(); s.paid.Before(now) {
		s.paid = now
	}
	s.paid = s.paid.Add(s.cost())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.adopt(merged) // encode may have dropped entries
	return nil
}
