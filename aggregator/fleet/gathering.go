package fleet

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// An aggregation is small up to this period and this number of steps. They allow the new steps of a
	// dashboard that refreshes, with the window of a rate.
	smallSeconds, smallSteps = 20 * 60, 40
	// gatherTime is how long a small operation waits for others. A browser sends the queries of a
	// dashboard within a few milliseconds of each other.
	gatherTime = 10 * time.Millisecond
	// maxGathered limits the operations of a gathering, each of which waits for the work of all.
	maxGathered = 16
	// An operation gives up at most 1/sparePart of its remaining time to join a gathering.
	sparePart = 20
)

func isSmall(p period.Period, steps int) bool {
	return p.To-p.From <= smallSeconds && steps <= smallSteps
}

// A gathering is a set of jobs that will form a round. They have the same scope and nodes, so none
// waits for another tenant, or for a node that it does not need.
type gathering struct {
	scope string
	jobs  []*job // The first runs the round.
}

// gatherings finds the concurrent jobs that can share a round. The zero value is ready for use.
type gatherings struct {
	running atomic.Int64 // small operations

	mu   sync.Mutex
	open []*gathering
}

// runTogether is like [Fleet.run], but shares a round with concurrent calls for the same scope, unless
// that is empty. Each call is admitted on its own, and has its own budgets. A call does not wait for
// others unless one is already running.
func (f *Fleet) runTogether(ctx context.Context, scope string, all []nodeQuery, timeout time.Duration, attempt attemptFunc) (release func(), _ error) {
	if scope == "" || len(all) < 2 || memberOf(ctx) != nil {
		return f.run(ctx, f.Fanout, all, timeout, attempt)
	}
	q, err := f.Fanout.Begin(ctx, len(all), timeout)
	if err != nil {
		return nil, err
	}
	pending := indexes(all)
	alone := f.gatherings.running.Add(1) == 1
	defer f.gatherings.running.Add(-1)
	if !alone {
		j := f.newJob(ctx, q, all, attempt)
		f.gather(scope, j)
		pending = j.pending()
	}
	f.runPending(ctx, q, all, pending, attempt)
	return q.End, nil
}

// gather returns when a round has run the job, or when no other job has come to share one.
func (f *Fleet) gather(scope string, j *job) {
	if len(j.own) == 0 || j.spareTime() < gatherTime {
		return
	}
	g, first := f.gatherings.join(scope, j)
	if !first {
		<-j.done
		return
	}
	time.Sleep(gatherTime)
	f.gatherings.close(g)
	defer finish(g.jobs)
	if len(g.jobs) == 1 {
		return
	}
	ctx, cancel := g.context()
	defer cancel()
	q := j.budget.Shared()
	defer q.End()
	f.newRound(g.jobs, agents.Ordinary).run(ctx, q)
}

// join adds a job to an open gathering, or else to a new one.
func (s *gatherings) join(scope string, j *job) (_ *gathering, first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.open {
		if g.scope == scope && len(g.jobs) < maxGathered && j.resembles(g.jobs[0]) {
			g.jobs = append(g.jobs, j)
			return g, false
		}
	}
	g := &gathering{scope: scope, jobs: []*job{j}}
	s.open = append(s.open, g)
	return g, true
}

// close keeps further jobs from joining g.
func (s *gatherings) close(g *gathering) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = slices.DeleteFunc(s.open, func(other *gathering) bool { return other == g })
}

// context returns a context that ends at the earliest deadline of the jobs, or when all are canceled.
func (g *gathering) context() (context.Context, context.CancelFunc) {
	earliest := slices.MinFunc(g.jobs, func(a, b *job) int { return a.deadline().Compare(b.deadline()) })
	ctx, cancel := context.WithDeadline(context.Background(), earliest.deadline())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer cancel()
		for _, j := range g.jobs {
			select {
			case <-j.ctx.Done():
			case <-ctx.Done():
			}
		}
	})
	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}

// resembles reports whether two jobs have the same nodes, and nearly the same deadline.
func (j *job) resembles(other *job) bool {
	if j.deadline().Sub(other.deadline()).Abs() > j.spareTime()/2 {
		return false
	}
	return slices.EqualFunc(j.own, other.own, func(a, b int) bool { return j.all[a].node == other.all[b].node })
}

func (j *job) spareTime() time.Duration { return time.Until(j.deadline()) / sparePart }

func (j *job) deadline() time.Time {
	if deadline, ok := j.ctx.Deadline(); ok && deadline.Before(j.budget.Deadline()) {
		return deadline
	}
	return j.budget.Deadline()
}
