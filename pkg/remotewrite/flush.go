package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"
)

// flushWait limits the end of a flush whose context is done. It exceeds shutdownGrace.
const flushWait = shutdownGrace + time.Second

// A LaggingFeed is a [Feed] that has samples after Newest, and may get more for that time. It may add these samples to the
// batch that ends at Newest, and a flush sends them in an early batch. Neither moves the mark past them, so that later samples
// are not lost. The feed must omit the confirmed samples from later reads.
type LaggingFeed interface {
	Feed
	// BeginEarly starts an early batch, and returns a time that none of the samples exceeds. EndEarly ends it.
	BeginEarly() (to int64)
	EndEarly()
	// Confirm follows each attempt to send a batch. delivered reports whether the store has responded to all samples of a group.
	Confirm(delivered func(group Group) bool)
	// SaveConfirmed is called when the sender stops.
	SaveConfirmed()
}

// confirm reports the groups that an attempt has delivered to a [LaggingFeed].
func (s *Sender) confirm(isComplete bool) {
	feed, lags := s.feed.(LaggingFeed)
	if !lags {
		return
	}
	after := s.mark.After
	feed.Confirm(func(group Group) bool {
		isBeforeFailure := after != nil && group.Compare(*after) <= 0
		return isComplete || isBeforeFailure
	})
}

// Flush sends all that the sender and its followers have, at once and without the limit of the rate. It is for a process
// that is about to stop. It waits for an unavailable store until ctx is done, and then returns within a few seconds.
// Run must have returned, and may be called again afterwards.
func (s *Sender) Flush(ctx context.Context) error {
	if s.invalid != nil {
		return nil
	}
	result := make(chan error, 1)
	go func() {
		senders := append([]*Sender{s}, s.followers...)
		errs := make([]error, len(senders))
		var flushing sync.WaitGroup
		for i, sender := range senders {
			flushing.Go(func() { errs[i] = sender.exclusively(ctx, sender.flushOwn) })
		}
		flushing.Wait()
		result <- cmp.Or(errs...)
	}()
	limit, stop := withGrace(ctx, flushWait)
	defer stop()
	select {
	case err := <-result:
		return err
	case <-limit.Done():
		return ctx.Err()
	}
}

// CatchUp sends the samples up to the feed's Newest, at once and without the limit of the rate. It waits for an
// unavailable store until ctx is done. It omits followers. Run must not be running.
func (s *Sender) CatchUp(ctx context.Context) error {
	if s.invalid != nil {
		return s.invalid
	}
	return s.exclusively(ctx, s.catchUp)
}

func (s *Sender) catchUp(ctx context.Context) error {
	for {
		sent, err := s.step(ctx)
		if ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
		s.recordAttempt(ctx, err)
		if err != nil || sent == 0 {
			return err
		}
	}
}

// flushOwn is Flush without followers.
func (s *Sender) flushOwn(ctx context.Context) error {
	if err := s.catchUp(ctx); err != nil {
		return err // Stores would reject the backlog after newer samples.
	}
	feed, lags := s.feed.(LaggingFeed)
	if !lags || !s.started || s.relieved() {
		return nil
	}
	return s.sendEarly(ctx, feed)
}

// sendEarly sends the samples after the mark as one batch, and leaves the mark as it is.
func (s *Sender) sendEarly(ctx context.Context, feed LaggingFeed) error {
	s.save()
	mark := s.mark
	s.early = true
	s.mark = Mark{Store: s.id, Sent: mark.Sent, To: feed.BeginEarly()}
	_, err := s.sendInAnyVersion(ctx)
	s.mark = mark
	s.early = false
	feed.EndEarly()
	if !errors.Is(err, context.Canceled) {
		s.recordAttempt(ctx, err)
	}
	return err
}
