package remotewrite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// defaultMaxBatch limits the history in one batch. It is long enough that labels are the
	// smaller part of a request, and short enough to bound memory.
	defaultMaxBatch = 300 * time.Second
	// notYetWait is the longest wait after [ErrNotYet].
	notYetWait = 15 * time.Second
	// singleSlots is the number of slots sent one by one after a start. A power loss may have left an
	// old mark, so the store may have some slots already. It would reject new slots that share a
	// request with those.
	singleSlots = 8
	// overlap is the number of slots that are sent again after another sender that sent them has
	// gone.
	overlap = 4
	// maxReadFailures is the number of failed reads, one per slot, after which unreadable history is
	// skipped.
	maxReadFailures = 20
	// closeWait limits the shutdown of a Sender. It exceeds shutdownGrace.
	closeWait = 5 * time.Second
)

// errRead is wrapped by errors of the history.
var errRead = errors.New("read the history")

// A Sender sends the samples of one [Feed]. Report and Err may be called at any time.
type Sender struct {
	cfg     *Config
	id      string // of the store
	invalid error  // of the settings; if it is not nil, nothing is sent
	limits  limits
	logger  *slog.Logger
	log     *obs.TransitionLog
	markLog *obs.TransitionLog
	metrics *Metrics

	// See Options for these.
	interval, offset time.Duration
	retention        time.Duration
	staleAfter       time.Duration
	maxBatchSeconds  int64
	fullBatches      bool
	isRelieved       func() bool
	storagePage      string

	followers []*Sender
	leader    *Sender     // of a follower
	failing   atomic.Bool // the last attempt failed
	behind    atomic.Bool // a backfill is in progress
	troubles  troubles
	// sharing has those followers that share the rate.
	sharing []*Sender

	busy         chan struct{} // a lock of the following fields; see exclusively
	feed         Feed
	pacer        pacer
	size         sizeLimit
	store        *store
	marks        Marks
	version      version
	request      Request
	mark         Mark
	newest       int64  // of the feed, at the last attempt
	untried      bool   // see [Mark.Untried]
	restored     bool   // the saved mark was loaded
	early        bool   // the mark is that of sendEarly, and must not be saved
	started      bool   // the first slot to send is known
	singleSlots  int    // slots still to be sent one by one
	retried      bool   // this step had to wait for the store
	readFailures int    // failed reads since the last complete batch
	refused      error  // why the store rejected samples of the last batch
	skipped      string // the reason of the last skip, until the sender has caught up

	mu     sync.Mutex
	status Progress
}

// Run sends samples until ctx is done. It then returns within a few seconds, even if the disk or
// the store hangs.
func (s *Sender) Run(ctx context.Context) {
	if s.invalid != nil {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		var followers sync.WaitGroup
		defer followers.Wait()
		for _, follower := range s.followers {
			followers.Go(func() { _ = follower.exclusively(ctx, follower.run) })
		}
		_ = s.exclusively(ctx, s.run) // It fails only because ctx is done.
	}()
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(closeWait):
	}
}

// restore loads the saved mark, unless it is loaded.
func (s *Sender) restore() {
	if s.restored {
		return
	}
	mark, err := s.marks.Load(s.id)
	if err != nil || mark.Store != s.id {
		mark = Mark{Store: s.id}
	}
	s.mark = mark
	s.untried = mark.Untried || mark.Sent == 0
	s.restored = true
	s.markLog.Set(err)
}

// exclusively runs work with the mark loaded, and then saves the mark. It first waits for earlier work, which outlives
// its caller if the disk hangs.
func (s *Sender) exclusively(ctx context.Context, work func(context.Context) error) error {
	select {
	case s.busy <- struct{}{}:
		defer func() { <-s.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	s.restore()
	defer s.store.close()
	defer s.save()
	if feed, lags := s.feed.(LaggingFeed); lags {
		defer feed.SaveConfirmed()
	}
	return work(ctx)
}

// run sends until ctx is done, and returns its error.
func (s *Sender) run(ctx context.Context) error {
	for wait := s.untilTurn(); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait):
		}
		if s.leader != nil && s.leader.failing.Load() { // the leader has the first claim on the store
			s.savePlace(ctx)
			wait = s.untilTurn()
			continue
		}
		began := time.Now()
		s.retried = false
		sent, err := s.step(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.behind.Store(sent > 0)
		s.recordAttempt(ctx, err)
		switch {
		case errors.Is(err, ErrNotYet):
			wait = min(s.untilTurn(), notYetWait)
		case errors.Is(err, errVersion):
			wait = maxRetry
		case sent == 0:
			wait = s.untilTurn()
		case s.retried:
			wait = s.pacer.interval(sent)
		case s.fullBatches: // Reading takes most of the time, so idling as long could keep it behind for good.
			wait = s.pacer.interval(sent) - time.Since(began)
		default:
			took := time.Since(began)
			wait = max(s.pacer.interval(sent)-took, took) // if the store or the node is slow, idle half of the time
		}
	}
}

// savePlace saves the first mark of a follower that has to pause. Its initial backfill would otherwise count from a later start.
func (s *Sender) savePlace(ctx context.Context) {
	if s.mark.Sent != 0 {
		return
	}
	newest, ok, err := s.feed.Newest(ctx)
	if ok && err == nil && s.start(ctx, newest) == nil { // step reports the errors.
		s.save()
	}
}

func (s *Sender) slotSeconds() int64 { return s.feed.SlotSeconds() }

// untilTurn returns the time until the sender's offset in the interval, which is above zero.
func (s *Sender) untilTurn() time.Duration {
	now := time.Duration(time.Now().UnixNano()) % s.interval
	return (s.offset-now+2*s.interval-1)%s.interval + 1
}

func (s *Sender) relieved() bool { return s.isRelieved != nil && s.isRelieved() }

// step sends the next slots. It returns the seconds of history that they cover, or 0 once the
// sender has caught up.
func (s *Sender) step(ctx context.Context) (sent int64, err error) {
	newest, ok, err := s.feed.Newest(ctx)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errRead, err)
	}
	if !ok {
		return 0, nil
	}
	if s.relieved() {
		// If the other sender goes away, this one resumes with the last few slots, some of which the
		// store may have.
		behind := overlap * s.slotSeconds()
		s.mark, s.started, s.singleSlots = Mark{Store: s.id, Sent: max(s.mark.Sent, newest-behind)}, true, singleSlots
		return 0, nil
	}
	if err := s.trim(ctx, newest); err != nil {
		return 0, err
	}
	if !s.started {
		if err := s.start(ctx, newest); err != nil {
			return 0, err
		}
	}
	if newest < s.mark.Sent { // the clock was set back
		s.mark = Mark{Store: s.id, Sent: newest - 1}
	}
	for s.mark.Sent < newest && ctx.Err() == nil {
		if s.mark.To <= s.mark.Sent {
			s.mark.To = s.batchEnd(newest)
			s.save()
		}
		from := s.mark.Sent
		samples, err := s.sendInAnyVersion(ctx)
		if err != nil {
			return 0, err
		}
		seconds := s.mark.Sent - from
		s.pacer.observe(samples, seconds)
		if samples == 0 || s.mark.Sent >= newest {
			continue
		}
		if a, ok := errors.AsType[*responseError](s.refused); ok && a.tooOld() {
			// Rejected samples count against the store's rate limit too.
			err = s.skipUntil(ctx, s.mark.Sent+(newest-s.mark.Sent)/probeFraction, skipTooOld)
		}
		return seconds, err
	}
	if !s.retried { // Otherwise newest is outdated, and the sender may still be behind.
		s.skipped = ""
	}
	return 0, nil
}

// sendInAnyVersion is like send, but changes the version of the protocol if the store needs the other one.
func (s *Sender) sendInAnyVersion(ctx context.Context) (samples int, err error) {
	samples, err = s.send(ctx)
	if errors.Is(err, errVersion) {
		s.version = s.version.other()
		return s.send(ctx)
	}
	return samples, err
}

// batchEnd returns the last slot of the next batch.
func (s *Sender) batchEnd(newest int64) int64 {
	if s.fullBatches {
		return min(newest, s.mark.Sent+s.maxBatchSeconds)
	}
	if one := s.mark.Sent + s.slotSeconds(); s.singleSlots > 0 || one >= newest {
		s.singleSlots = max(s.singleSlots-1, 0)
		return min(newest, one)
	}
	next := s.mark.Sent + s.slotSeconds() // A shorter batch could be empty.
	return min(newest, s.mark.Sent+s.pacer.batch(s.slotSeconds()), next-next%s.maxBatchSeconds+s.maxBatchSeconds-1)
}

// checkRead wraps an error from reading the history. After maxReadFailures errors it returns nil, so
// that the unreadable part is skipped.
func (s *Sender) checkRead(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, ErrNotYet) {
		return err
	}
	s.readFailures++
	err = fmt.Errorf("%w: %w", errRead, err)
	if s.readFailures > maxReadFailures {
		s.troubles.recordLoss(err)
		return nil
	}
	return err
}

func (s *Sender) save() {
	if s.early {
		return
	}
	mark := s.mark
	mark.Untried = s.untried
	s.markLog.Set(s.marks.Save(mark))
}
