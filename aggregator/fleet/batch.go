package fleet

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// slowAfter is how long a query may compute before the other queries of its batch stop waiting for it.
	slowAfter = time.Second
	// tenantTime is how long the other queries of a batch wait for those of one tenant, in all.
	tenantTime = 5 * time.Second
	// maxGathering limits how long an operation waits for others to join its round.
	maxGathering = 5 * time.Second
	// maxTargets bounds the memory of plans, which take about 120 bytes per node period. No further query starts
	// while the unfinished operations have this many. A node of an operation outside a round counts as nodeTargets.
	maxTargets, nodeTargets = 512 << 10, 5
	// maxWaiting is the same limit for the operations themselves.
	maxWaiting = 512
)

// A Member is a query in a batch.
type Member struct {
	// Run must pass its context to the fleet, and may start goroutines only through a [Group].
	Run func(context.Context)
	// Timeout, if not 0, is the time that remains once the query has computed for a second. Its
	// context then ends with a [*SlowError] as the cause.
	Timeout time.Duration
	// Tenant, if set, shares a limit with the other members that have the same. Once their turns have taken
	// 5 s, the contexts of those that need another end with [ErrTenantTime] as the cause.
	Tenant string
}

// ErrTenantTime reports that the queries of a [Member.Tenant] have used up their time.
var ErrTenantTime = fmt.Errorf("the queries of this namespace took more than %v together: select fewer series or a shorter time", tenantTime)

// A SlowError reports that a query exceeded [Member.Timeout].
type SlowError struct{ limit time.Duration }

func (e *SlowError) Error() string {
	return fmt.Sprintf("the query took more than %v: select fewer series or a shorter time", e.limit)
}

// RunBatch runs queries so that their operations share requests, and returns when all have ended. They
// must all query the same [Fleet].
//
// The queries start in order, and take turns, so a batch uses one processor. An operation on series
// waits until no query can go on. All waiting operations then form a [round], which sends one request
// to each node. An operation that depends on the result of another joins the next round.
func RunBatch(ctx context.Context, members []Member) {
	b := &batch{ctx: context.WithValue(ctx, batchKey{}, true), unstarted: members, used: map[string]time.Duration{}, surveys: map[string]int{}}
	b.roundTimeout = roundTimeoutOf(ctx)
	b.goroutines.Add(len(members))
	b.mu.Lock()
	b.advance()
	b.mu.Unlock()
	b.goroutines.Wait()
}

// A batch schedules the goroutines of its queries. Its methods need mu, unless they lock it.
type batch struct {
	ctx          context.Context
	roundTimeout time.Duration
	goroutines   sync.WaitGroup // queries and rounds
	values       sync.Map       // see [OncePerBatch]

	mu          sync.Mutex
	unstarted   []Member
	ready       []turn
	held        []turn  // like ready, but about to plan an operation
	running     *member // has the turn; may be nil
	gathered    []*call // for the next round
	overdue     *time.Timer
	waiting     int                      // operations that are gathered, or wait for agents
	nodePeriods int                      // of these operations
	used        map[string]time.Duration // by tenant, in earlier turns
	surveys     map[string]int           // by tenant
}

// A member is the state of a started [Member]. It is guarded by the mutex of its batch.
type member struct {
	batch   *batch
	timeout time.Duration
	tenant  string
	cancel  context.CancelCauseFunc
	used    time.Duration // in earlier turns
	since   time.Time     // start of the current turn
	// timer ends the current turn or, if the member is slow, the query.
	timer *time.Timer
	slow  bool // it runs without turns
}

// A turn lets a waiting goroutine of a member continue, when wake is closed.
type turn struct {
	member *member
	wake   chan struct{}
}

type (
	batchKey  struct{}
	memberKey struct{}
)

func isInBatch(ctx context.Context) bool { return ctx.Value(batchKey{}) != nil }

// memberOf returns the member that ctx belongs to, or nil.
func memberOf(ctx context.Context) *member {
	m, _ := ctx.Value(memberKey{}).(*member)
	return m
}

func (m *member) newTurn() turn { return turn{m, make(chan struct{})} }

// advance gives the turn to the next goroutine if it is free. If there is none, it starts a round.
func (b *batch) advance() {
	for b.running == nil {
		switch {
		case len(b.ready) > 0:
			next := b.ready[0]
			b.ready = b.ready[1:]
			next.member.beginTurn()
			close(next.wake)
		case len(b.held) > 0 && b.hasRoom():
			b.ready = append(b.ready, b.held[0])
			b.held = b.held[1:]
		case len(b.unstarted) > 0 && b.hasRoom():
			b.start(b.unstarted[0])
			b.unstarted = b.unstarted[1:]
		default:
			if b.waiting <= len(b.gathered) {
				b.startRounds()
			}
			return
		}
	}
}

func (b *batch) hasRoom() bool { return b.nodePeriods < maxTargets && b.waiting < maxWaiting }

// start runs a query, which gets the turn.
func (b *batch) start(query Member) {
	ctx, cancel := context.WithCancelCause(b.ctx)
	m := &member{batch: b, timeout: query.Timeout, tenant: query.Tenant, cancel: cancel}
	m.beginTurn()
	go func() {
		defer b.goroutines.Done()
		defer cancel(nil)
		query.Run(context.WithValue(ctx, memberKey{}, m))
		b.mu.Lock()
		defer b.mu.Unlock()
		m.timer.Stop()
		m.endTurn()
	}()
}

func (m *member) beginTurn() {
	if m.tenant != "" && m.batch.used[m.tenant] >= tenantTime {
		m.cancel(ErrTenantTime)
	}
	if !m.slow {
		m.batch.running, m.since = m, time.Now()
		m.timer = time.AfterFunc(slowAfter-m.used, m.demote)
	}
}

func (m *member) endTurn() {
	if b := m.batch; b.running == m {
		took := time.Since(m.since)
		b.running = nil
		m.used += took
		b.used[m.tenant] += took
		m.timer.Stop()
	}
	m.batch.advance()
}

// demote locks the batch, and takes the turn from a member that has used up its time.
func (m *member) demote() {
	m.batch.mu.Lock()
	defer m.batch.mu.Unlock()
	if m.batch.running != m {
		return
	}
	m.slow = true
	m.endTurn()
	if m.timeout > 0 {
		m.timer = time.AfterFunc(m.timeout, func() { m.cancel(&SlowError{slowAfter + m.timeout}) })
	}
}
