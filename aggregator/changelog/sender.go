package changelog

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// storeInterval is the time in which changes are collected into one update of a node, or one segment of the
	// cluster log. Queries read them from memory meanwhile. The stop of an agent or aggregator ends the interval early.
	// A crash of all aggregators loses one interval, or two for a node that has just stopped responding.
	storeInterval = 15 * time.Second
	// roundInterval is the shortest time between two rounds. It applies while the sender is not idle.
	roundInterval = time.Second
	// A round starts at most maxWhole whole updates and maxUpdates in all. So the first updates of 5000
	// nodes take 25 s, and leave room for the others.
	maxWhole, maxUpdates = 200, 500
	// maxInFlight limits the concurrent requests. Each may take sendTimeout, which includes the agent's
	// write to disk.
	maxInFlight, sendTimeout = 64, 10 * time.Second
	// heartbeat is the longest time between two updates of a node. An empty update extends the watched
	// time of the agent's log. After a crash of all aggregators, this much of a quiet node's log can be unwatched.
	heartbeat = 5 * time.Minute
	// After a failure, the wait doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = 2 * time.Second, time.Minute
	// flushTimeout limits the last round, which delays the aggregator's exit.
	flushTimeout = 3 * time.Second
)

// Agents delivers updates. SendChanges returns nil once the node's agent has stored the update, and an
// error that wraps [state.ErrGap] if it needs a whole one.
type Agents interface {
	SendChanges(ctx context.Context, node string, u state.Update) error
}

// A SenderConfig holds the collaborators of a [Sender]. All are required.
type SenderConfig struct {
	Recorder *Recorder
	Agents   Agents
	// Members returns the live agents, and a channel that is closed when they change. While the
	// channel is nil, it is called again for each round.
	Members func() ([]roster.Member, <-chan struct{})
	// Retention returns the agents' retention, or 0 while that is unknown.
	Retention func() time.Duration
}

// A Sender delivers the changes of each node to its agent.
type Sender struct {
	cfg      SenderConfig
	log      *slog.Logger
	metrics  *Metrics
	inFlight chan struct{}
	requests sync.WaitGroup
	// stopAnnounced fires when an agent begins to stop.
	stopAnnounced broadcast.Signal

	mu         sync.Mutex
	recipients []*recipient // the live agents; each round starts where the previous one stopped
}

// NewSender returns a Sender, which sends nothing until [Sender.Run].
func NewSender(cfg SenderConfig, metrics *Metrics, log *slog.Logger) *Sender {
	return &Sender{cfg: cfg, log: log, metrics: metrics, inFlight: make(chan struct{}, maxInFlight)}
}

// Run sends updates until ctx ends. It then sends a last one to each agent, so that the stored logs
// cover the time up to the exit. Agents may not sync that update. If one loses power right afterwards, and neither a holder nor
// another aggregator has the changes, their time is unwatched.
func (s *Sender) Run(ctx context.Context) {
	var changed <-chan struct{}
	for next := time.Now().Add(roundInterval); awaitRound(ctx, next, changed); {
		began := time.Now()
		next = began.Add(roundInterval)
		select {
		case <-changed:
			changed = nil
		default:
		}
		if changed == nil {
			var members []roster.Member
			members, changed = s.cfg.Members()
			s.setMembers(members)
		}
		due := s.due(false)
		s.sendAll(ctx, due)
		if changed != nil && len(due) == 0 && s.idle() {
			next = sleep.NextTick(began, storeInterval)
		}
	}
	s.requests.Wait()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	s.sendAll(last, s.due(true))
	s.requests.Wait()
	s.sendAll(last, s.due(false)) // An agent that has reported a gap needs a whole update.
	s.requests.Wait()
}

// awaitRound waits until a time. If changed is closed, it waits only until roundInterval has passed. It returns false
// if ctx has ended.
func awaitRound(ctx context.Context, until time.Time, changed <-chan struct{}) bool {
	began := time.Now()
	if !began.Before(until) {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
	case <-time.After(until.Sub(began)):
	case <-changed:
		sleep.For(ctx, roundInterval-time.Since(began))
	}
	return ctx.Err() == nil
}

// idle reports whether no update waits for a watch, is in flight or has failed, and no agent is stopping.
func (s *Sender) idle() bool {
	if !s.cfg.Recorder.deliverable() {
		return s.cfg.Recorder.Off()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(s.recipients, func(to *recipient) bool { return to.busy || to.err != nil || to.Stopping })
}

// setMembers updates the recipients.
func (s *Sender) setMembers(members []roster.Member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	added := make(map[string]roster.Member, len(members))
	for _, m := range members {
		added[m.Name] = m
	}
	s.recipients = slices.DeleteFunc(s.recipients, func(to *recipient) bool {
		if m, ok := added[to.Name]; ok && m.Start.Equal(to.Start) && m.Addr == to.Addr && m.Capabilities == to.Capabilities {
			delete(added, to.Name)
			if m.Stopping && !to.Stopping {
				to.Stopping = true
				to.retry = time.Time{}
				to.backoff = backoff{}
				s.stopAnnounced.Notify()
			}
			return false
		}
		// The agent's last updates may not have reached its holders, so their history stays in memory.
		s.cfg.Recorder.withDelivery(to.Name, func(d *delivery) { d.receipts, d.sending = nil, receipt{} })
		return true
	})
	for _, m := range members {
		if _, ok := added[m.Name]; ok {
			s.cfg.Recorder.withDelivery(m.Name, (*delivery).reset) // It may have lost its disk.
			s.recipients = append(s.recipients, &recipient{Member: m})
			if m.Stopping {
				s.stopAnnounced.Notify()
			}
		}
	}
}

// served returns the nodes whose agents accept updates, as far as the last request shows. It omits those whose
// changes cannot be sent, because a watch fails.
func (s *Sender) served() map[string]bool {
	deliverable := s.cfg.Recorder.deliverable()
	s.mu.Lock()
	defer s.mu.Unlock()
	nodes := make(map[string]bool, len(s.recipients))
	for _, to := range s.recipients {
		nodes[to.Name] = to.err == nil && to.Capabilities.Has(roster.CanRecord)
		if nodes[to.Name] && !deliverable {
			s.cfg.Recorder.withDelivery(to.Name, func(d *delivery) { nodes[to.Name] = !d.behind() })
		}
	}
	return nodes
}

// due returns the recipients of a round, and marks them as busy. The last round has no limit, and maxUpdates does not
// apply to stopping agents.
func (s *Sender) due(last bool) (due []*recipient) {
	if !s.cfg.Recorder.deliverable() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now, wholes := time.Now(), 0
	others := s.recipients[:0]
	for _, to := range s.recipients {
		send, whole := false, false
		if to.available(now) && (last || to.Stopping || len(due) < maxUpdates) {
			s.cfg.Recorder.withDelivery(to.Name, func(d *delivery) {
				whole = d.confirmed.until == 0
				switch {
				case last:
					send = true
				case whole:
					send = wholes < maxWhole
				default:
					send = to.needsPartialUpdate(d, now)
				}
			})
		}
		if !send {
			others = append(others, to)
			continue
		}
		if whole {
			wholes++
		}
		to.busy = true
		to.flushed = to.Stopping
		due = append(due, to)
	}
	s.recipients = append(others, due...)
	return due
}

// sendAll starts a request to each recipient.
func (s *Sender) sendAll(ctx context.Context, recipients []*recipient) {
	for _, to := range recipients {
		s.inFlight <- struct{}{}
		s.requests.Go(func() {
			defer func() { <-s.inFlight }()
			err := ctx.Err()
			if err == nil {
				err = s.send(ctx, to.Name, to.flushed)
			}
			s.finish(to, err, errors.Is(ctx.Err(), context.Canceled))
		})
	}
}

// send sends the next update of a node. stopping is set if its agent has announced its stop.
func (s *Sender) send(ctx context.Context, node string, stopping bool) error {
	u, number := s.cfg.Recorder.nextUpdate(node)
	if !u.Partial { // A quiet node may have been watched for months.
		age := cmp.Or(s.cfg.Retention(), unknownAge)
		u.Watched = u.Watched.Within(period.Period{From: time.Now().Add(-age).Unix(), To: math.MaxInt64})
	}
	if len(u.Watched) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	err := s.cfg.Agents.SendChanges(ctx, node, u)
	if !stopping || err == nil || errors.Is(err, state.ErrGap) { // A stopping agent may have closed its log.
		s.metrics.countUpdate(u, err)
	}
	switch {
	case err == nil:
		s.cfg.Recorder.withDelivery(node, func(d *delivery) { d.confirm(number, time.Now().Unix()) })
	case u.Partial && errors.Is(err, state.ErrGap):
		s.cfg.Recorder.withDelivery(node, (*delivery).reset)
		return nil
	}
	return err
}

// finish schedules the next update of a recipient.
func (s *Sender) finish(to *recipient, err error, canceled bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	to.busy = false
	switch {
	case err == nil:
		to.err, to.backoff = nil, backoff{}
		to.collected = sleep.NextTick(time.Now(), storeInterval)
		to.renew = time.Now().Add(spread(heartbeat - storeInterval))
	case !canceled:
		s.log.Debug("changes were not delivered", "node", to.Name, "err", err)
		to.err, to.backoff = err, to.backoff.next(minBackoff, maxBackoff)
		to.retry = time.Now().Add(spread(to.backoff.wait))
	}
}

// spread returns a random duration from d/2 to d.
func spread(d time.Duration) time.Duration { return d - rand.N(d/2) }
