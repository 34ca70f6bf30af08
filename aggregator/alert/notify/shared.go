package notify

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

const (
	// storeTimeout bounds an update of the store, with its retries after conflicts.
	storeTimeout = 5 * time.Second
	// maxConflicts bounds those retries. Each conflict means that another aggregator made progress.
	maxConflicts = 5
	// aloneAfter is how long the store may fail before an aggregator sends without it. An outage of the
	// API server is when alerts matter most, so duplicates are better than silence. They include a message that another
	// aggregator has sent in the last seconds before the outage. If its alert has ended since, the end follows at once.
	aloneAfter = time.Minute
	// rejoinEvery is how often an aggregator without other work tries a store that fails. Its ledger should be
	// stored before a new aggregator acts on the one from before the outage.
	rejoinEvery = 10 * time.Second
)

// A sharedLedger keeps a ledger in a store, and in memory while the store fails.
type sharedLedger struct {
	store sharedstate.Store // may be nil
	log   *slog.Logger

	// content is the ledger after the last update.
	content []byte
	// stored is what the store held after the last successful update. It differs from content while
	// the store fails.
	stored []byte
	// err is the store's last error, and failingSince the time of the first in a row.
	err          error
	failingSince time.Time
	// rejoined is when another aggregator's ledger was last read after an outage.
	rejoined time.Time
	// startedInOutage is set from a start at which the store failed until the first successful update.
	startedInOutage bool
	// last is the result of the last change, whether or not it took effect.
	last decodedLedger
}

// A decodedLedger is a ledger with its JSON and its stored form.
type decodedLedger struct {
	ledger        *ledger
	text, content []byte
}

// probe finds out whether the aggregator starts during an outage of the store. The first update may come
// only after that outage, because an aggregator needs the API server to become ready.
func (s *sharedLedger) probe(ctx context.Context) {
	if s.store == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	_, _, err := s.store.Load(ctx)
	s.startedInOutage = err != nil
}

// isDown reports whether the store fails for a reason that may pass by itself.
func (s *sharedLedger) isDown() bool {
	return s.err != nil && !errors.Is(s.err, sharedstate.ErrNoStore)
}

// update applies change to the newest ledger, and stores the result. It may call change several
// times. It returns nil if the change did not take effect. The next update continues with the same ledger, so
// the caller must not modify it, or pass any part of it to another goroutine.
func (s *sharedLedger) update(ctx context.Context, change func(*ledger)) *ledger {
	if s.store != nil {
		l, err := s.updateStore(ctx, change)
		switch {
		case err == nil:
			s.err = nil
			return l
		case errors.Is(err, sharedstate.ErrConflict):
			return nil
		case s.err == nil:
			s.failingSince = time.Now()
			s.log.Warn("cannot share the state of notifications; messages may be late or repeated", "error", err)
		}
		s.err = err
		if !errors.Is(err, sharedstate.ErrNoStore) && time.Since(s.failingSince) < aloneAfter {
			return nil
		}
	}
	l, content := s.apply(s.content, change)
	s.content = content
	return l
}

func (s *sharedLedger) updateStore(ctx context.Context, change func(*ledger)) (*ledger, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	for range maxConflicts {
		stored, version, err := s.store.Load(ctx)
		if err != nil {
			return nil, err
		}
		if s.err != nil && !bytes.Equal(stored, s.stored) {
			s.rejoined = time.Now()
		}
		if bytes.Equal(s.content, s.stored) { // Nothing was done without the store.
			s.content, s.stored = stored, stored
		}
		l, content := s.apply(s.combine(stored), change)
		if !bytes.Equal(content, stored) {
			err = s.store.Save(ctx, content, version)
		}
		if err == nil {
			s.content, s.stored = content, content
			s.startedInOutage = false
		}
		if !errors.Is(err, sharedstate.ErrConflict) {
			return l, err
		}
	}
	return nil, sharedstate.ErrConflict
}

// combine returns the content of the store with the work that was done without it.
func (s *sharedLedger) combine(stored []byte) []byte {
	if bytes.Equal(stored, s.stored) && !s.startedInOutage {
		return s.content
	}
	l := s.decode(stored).ledger
	if s.startedInOutage {
		l.doubtOverdue(time.Now())
	}
	if !bytes.Equal(s.content, s.stored) {
		l.rejoin(s.decode(s.content).ledger, s.decode(s.stored).ledger)
	}
	return sharedstate.Compress(l.marshal())
}

// apply returns the changed ledger and its encoding, which is content if nothing changed.
func (s *sharedLedger) apply(content []byte, change func(*ledger)) (*ledger, []byte) {
	if s.last.ledger == nil || !bytes.Equal(content, s.last.content) {
		s.last = s.decode(content)
	}
	change(s.last.ledger)
	text := s.last.ledger.marshal()
	if !bytes.Equal(text, s.last.text) {
		s.last.text = text
		s.last.content = sharedstate.Compress(text)
	}
	return s.last.ledger, s.last.content
}

// decode returns an empty ledger if content is damaged.
func (s *sharedLedger) decode(content []byte) decodedLedger {
	l, err := decodeLedger(content)
	if err != nil {
		s.log.Warn("the state of notifications is damaged; firing alerts are reported again", "error", err)
		l = newLedger()
		content = nil
	}
	return decodedLedger{ledger: l, text: l.marshal(), content: content}
}
