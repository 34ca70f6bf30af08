// Package budget limits the memory of requests that compute their result in the aggregator, such
// as PromQL evaluations.
//
// Such a request may run many queries. One [Account] counts their responses and everything that
// the request builds from them, and [Memory] bounds all accounts together.
package budget

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// 1/cachePart of that memory is set aside for cached results.
	cachePart = 8
	// Responses, and a query that reserves ahead, leave 1/sparePart to small queries.
	sparePart = 8
)

// Memory is the budget, in bytes, of all requests that compute their result in the
// aggregator. Each such request has an [Account]. Queries without an account share the
// memory in proportion: while they hold a third of their own budget, accounts can use two
// thirds of this one, and vice versa. Memory is safe for concurrent use.
type Memory struct {
	cache, total, perQuery int64
	// responseLimit is the budget of queries without an account.
	responseLimit int64
	// queue admits one waiting query at a time, in order of arrival. freed wakes that query.
	queue *semaphore.Weighted
	freed chan struct{}

	mu        sync.Mutex // also guards the accounts
	reserved  int64
	responses int64 // bytes of queries without an account
}

// NewMemory returns a budget of total bytes, of which one query may use perQuery.
func NewMemory(total, perQuery int64) *Memory {
	cache := total / cachePart
	return &Memory{
		cache: cache, total: total - cache, perQuery: min(perQuery, total-cache),
		queue: semaphore.NewWeighted(1), freed: make(chan struct{}, 1),
	}
}

// ShareWith sets the budget of queries without an account, in bytes. Call it before m is used.
func (m *Memory) ShareWith(responseLimit int64) { m.responseLimit = responseLimit }

// Limits returns the bytes that all accounts together, and that one account, may use.
func (m *Memory) Limits() (total, perQuery int64) { return m.total, m.perQuery }

// CacheBytes returns the part of the budget that accounts leave to a cache of results.
func (m *Memory) CacheBytes() int64 { return m.cache }

// Reserved returns the bytes that all accounts have reserved.
func (m *Memory) Reserved() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reserved
}

// Hold counts n more bytes of responses to queries without an account.
func (m *Memory) Hold(n int64) {
	m.mu.Lock()
	m.responses += n
	m.mu.Unlock()
	if n < 0 {
		m.wake()
	}
}

// Displaced returns the bytes of the limit of [Memory.ShareWith] that accounts take away.
func (m *Memory) Displaced() int64 { return scale(m.Reserved(), m.responseLimit, m.total) }

// scale returns n * to / from without overflow.
func scale(n, to, from int64) int64 { return int64(float64(n) * float64(to) / float64(from)) }

// A TooLargeError reports that a query exceeds the budget of one query. A retry would fail too.
type TooLargeError struct{ Limit int64 }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("the query needs more than %s of memory, the budget of one query: select fewer series, aggregate by fewer labels, or use a larger step or a shorter range", obs.Bytes(e.Limit))
}

// An Account counts the memory of one query. It reserves the query's peak usage until it is
// closed. Reserve and Release are safe for concurrent use.
type Account struct {
	memory         *Memory
	used, reserved int64
	peak           int64                   // of used, including refused bytes
	abort          context.CancelCauseFunc // ends the current attempt of Do; nil outside Do
	// whole and limit are set for the account of [Account.DoPart].
	whole *Account
	limit int64
}

// Open opens an account with an initial usage of n bytes. It waits at most patience for them,
// and then fails with [query.TooManyRequests]. The caller must close the account.
func (m *Memory) Open(ctx context.Context, n int64, patience time.Duration) (*Account, error) {
	if n > m.perQuery {
		return nil, &TooLargeError{m.perQuery}
	}
	a := &Account{memory: m, used: n}
	if a.tryReserve(n) { // A small query does not queue behind a large one.
		return a, nil
	}
	if err := a.await(ctx, n, patience); err != nil {
		return nil, err
	}
	return a, nil
}

// await waits until the account has reserved n bytes. The account must have no reservation,
// or waiting accounts could block each other.
func (a *Account) await(ctx context.Context, n int64, patience time.Duration) error {
	m := a.memory
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if m.queue.TryAcquire(1) || m.queue.Acquire(limited, 1) == nil {
		defer m.queue.Release(1)
		for waiting := true; waiting; {
			if a.tryReserve(n) {
				return nil
			}
			select {
			case <-m.freed:
			case <-limited.Done():
				waiting = false
			}
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("wait for memory: %w", ctx.Err())
	}
	return &busyError{m.busy()}
}

func (a *Account) tryReserve(n int64) bool {
	a.memory.mu.Lock()
	defer a.memory.mu.Unlock()
	return a.raiseTo(n)
}

// raiseTo raises the reservation to n bytes, if there is room. The caller holds the lock.
func (a *Account) raiseTo(n int64) bool {
	m, more := a.memory, max(0, n-a.reserved)
	room := m.total
	if m.responses > 0 {
		room -= min(scale(m.responses, m.total, m.responseLimit), m.total-m.total/sparePart)
	}
	if more > 0 && m.reserved+more > room {
		return false
	}
	m.reserved += more
	a.reserved += more
	return true
}

// A busyError reports that other queries hold the memory.
type busyError struct{ error }

func (e *busyError) Unwrap() error { return e.error }

func (m *Memory) busy() error {
	return query.Errorf(query.TooManyRequests, "other queries are using the %s of memory that all queries share: try again later", obs.Bytes(m.total))
}

// Reserve counts n bytes that the caller is about to allocate. It never waits. If there is no
// room, it returns a [TooLargeError] or [query.TooManyRequests] and cancels the context of
// [Account.Do]. The bytes count in either case.
func (a *Account) Reserve(n int64) error {
	a.memory.mu.Lock()
	defer a.memory.mu.Unlock()
	return a.reserve(n)
}

// reserve implements [Account.Reserve]. The caller holds the lock.
func (a *Account) reserve(n int64) error {
	m := a.memory
	a.used += n
	a.peak = max(a.peak, a.used)
	var err error
	switch {
	case a.whole != nil:
		err = a.chargeWhole()
	case n <= 0:
	case a.used > m.perQuery:
		err = &TooLargeError{m.perQuery}
	case !a.raiseTo(a.used):
		err = &busyError{m.busy()}
	}
	if err != nil && a.abort != nil {
		a.abort(err)
	}
	return err
}

// Release makes n bytes available to the rest of the same query.
func (a *Account) Release(n int64) { _ = a.Reserve(-n) }

// Close returns the account's reservation to other queries.
func (a *Account) Close() {
	m := a.memory
	m.mu.Lock()
	m.reserved -= a.reserved
	a.reserved = 0
	m.mu.Unlock()
	m.wake()
}

func (m *Memory) wake() {
	select {
	case m.freed <- struct{}{}:
	default:
	}
}

// Do calls run, and returns its error, or the cause if the account refused memory. The
// responses to each [Query] begun with run's context count against the account.
//
// If run fails because other queries hold the memory, Do gives up the reservation, waits
// at most patience for up to twice the usage so far, and calls run again. A run that fails
// must therefore keep nothing, and must have waited for its goroutines.
//
// run may call Do itself, while none of its other goroutines uses the account. Only the inner run is
// then repeated, unless its wait fails and run returns that error.
func (a *Account) Do(ctx context.Context, patience time.Duration, run func(context.Context) error) error {
	before := a.used
	for {
		err := a.attempt(ctx, run)
		if _, busy := errors.AsType[*busyError](err); !busy {
			return err
		}
		a.Close()
		a.used = before
		began := time.Now()
		m := a.memory
		ahead := min(2*a.peak, m.total-m.total/sparePart)
		if err := a.await(ctx, min(max(a.peak, ahead), m.perQuery), patience); err != nil {
			return err
		}
		patience -= time.Since(began)
	}
}

func (a *Account) attempt(ctx context.Context, run func(context.Context) error) error {
	attempt, abort := context.WithCancelCause(context.WithValue(ctx, accountKey{}, a))
	defer abort(nil)
	outer := a.abort
	a.abort = abort
	defer func() { a.abort = outer }()
	err := run(attempt)
	if cause := context.Cause(attempt); err != nil && cause != nil && !errors.Is(cause, context.Cause(ctx)) {
		return cause
	}
	return err
}

type accountKey struct{}

// AccountOf returns the account of the query that ctx belongs to, or nil.
func AccountOf(ctx context.Context) *Account {
	a, _ := ctx.Value(accountKey{}).(*Account)
	return a
}
