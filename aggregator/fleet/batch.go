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
	maxGathering = 10 * time.Second
	// maxTargets bounds the memory of plans, which take about 600 bytes per target. No further query starts
	// while the unfinished operations have this many. Each counts as at least leastTargets, so that
	// a round fits in a bundle.
	maxTargets, leastTargets = 128 << 10, 256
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
// The queries start in order, and take turns, so a batch uses one processor. An operation that needs
// agents waits until no query can go on. All waiting operations then form a round, which sends one request
// to each node. An operation that depends on the result of another joins the next round.
func RunBatch(ctx context.Context, members []Member) {
	b := &batch{ctx: ctx, unstarted: members, used: map[string]time.Duration{}}
	b.goroutines.Add(len(members))
	b.mu.Lock()
	b.advance()
	b.mu.Unlock()
	b.goroutines.Wait()
}

// A batch schedules the goroutines of its queries. Its methods need mu, unless they lock it.
type batch struct {
	ctx        context.Context
	goroutines sync.WaitGroup // queries and rounds

	mu        sync.Mutex
	unstarted []Member
	ready     []turn
	running   *member // has the turn; may be nil
	gathered  []*job  // for the next round
	overdue   *time.Timer
	away      int                      // jobs that have entered a round and have not ended
	targets   int                      // of the jobs that are gathered or away
	used      map[string]time.Duration // by tenant, in earlier turns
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

type memberKey struct{}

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
		case len(b.unstarted) > 0 && b.targets < maxTargets:
			b.start(b.unstarted[0])
			b.unstarted = b.unstarted[1:]
		default:
			if b.away == 0 {
				b.startRound()
			}
			return
		}
	}
}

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

// join locks the batch, and waits until a round has run the job. The caller must call resume when it has
// sent all further requests. That waits for the member's turn.
func (m *member) join(j *job) (resume func()) {
	b, targets := m.batch, max(len(j.all), leastTargets)
	b.mu.Lock()
	b.gathered, b.targets = append(b.gathered, j), b.targets+targets
	if len(b.gathered) == 1 {
		b.overdue = time.AfterFunc(maxGathering, func() {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.startRound()
		})
	}
	m.endTurn()
	b.mu.Unlock()
	<-j.done
	return func() {
		next := m.newTurn()
		b.mu.Lock()
		b.away, b.targets, b.ready = b.away-1, b.targets-targets, append(b.ready, next)
		b.advance()
		b.mu.Unlock()
		<-next.wake
	}
}

// startRound runs the gathered jobs, if there are any.
func (b *batch) startRound() {
	jobs := b.gathered
	if len(jobs) == 0 {
		return
	}
	b.overdue.Stop()
	b.gathered, b.away = nil, b.away+len(jobs)
	b.goroutines.Go(func() {
		jobs[0].fleet.runRound(b.ctx, jobs)
		for _, j := range jobs {
			close(j.done)
		}
	})
}
