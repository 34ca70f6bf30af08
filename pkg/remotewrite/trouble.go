package remotewrite

import (
	"errors"
	"sync"
	"time"
)

const (
	// failureCountsAfter is how long attempts must fail to count. Among thousands of senders, some request has always just failed.
	failureCountsAfter = 45 * time.Second
	// lossCountsFor is how long a loss counts. If the store rejects only one target, the batches between its scrapes succeed.
	lossCountsFor = 3 * time.Minute
)

// troubles has what is worth an alert about a sender. It is safe for concurrent use.
type troubles struct {
	mu sync.Mutex
	// failure is the error of the last attempt, and failingSince the time of the first error in a row.
	failure      error
	failingSince time.Time
	// loss is why samples were last given up.
	loss   error
	lostAt time.Time
}

func (t *troubles) recordAttempt(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure == nil {
		t.failingSince = time.Now()
	}
	t.failure = err
}

func (t *troubles) recordLoss(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loss = err
	t.lostAt = time.Now()
}

func (t *troubles) current() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.failure != nil && time.Since(t.failingSince) >= failureCountsAfter:
		return t.failure
	case time.Since(t.lostAt) < lossCountsFor:
		return t.loss
	}
	return nil
}

// Trouble returns why nothing could be sent for a while, or why samples were lost in the last minutes, or nil.
func (s *Sender) Trouble() error {
	if s.invalid != nil {
		return s.invalid
	}
	return s.troubles.current()
}

// CannotRead reports whether the sender's trouble is its own history.
func (s *Sender) CannotRead() bool { return errors.Is(s.Trouble(), errRead) }
