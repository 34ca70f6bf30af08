package snapshot

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A round waits for a node only briefly, because all clients wait for the round. But while heavy queries saturate
// the aggregator or the agents, most responses take longer. A request therefore continues after the round has given
// up on it, and a late response is published as a new view of the same slot.

const (
	// lateTimeout is how long a request may continue after its round. It then ends before the next slot is due.
	lateTimeout = 8 * time.Second
	// lateBatch is how long late responses are gathered. Building a view takes milliseconds in a large cluster.
	lateBatch = 100 * time.Millisecond
)

// A call is the request to one node, which may outlast its round.
type call struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when reply and err are set
	reply  reply
	err    error

	mu sync.Mutex
	// reserve reserves memory in the fan-out's budget. It is nil once the round no longer waits. The limit of one response
	// still applies.
	reserve func(bytes int) bool
}

// send starts the request to node i of a round. reserve may be nil.
func (s *Snapshot) send(f *round, i int, reserve func(bytes int) bool) *call {
	ctx, cancel := context.WithCancel(s.life)
	c := &call{cancel: cancel, done: make(chan struct{}), reserve: reserve}
	s.rounds.Go(func() {
		defer close(c.done)
		defer cancel()
		c.err = obs.Guard(s.Log, func() (err error) {
			c.reply, err = s.fetch(ctx, f.nodes[i], &f.requests[i], c.count)
			return err
		})
	})
	return c
}

func (c *call) count(bytes int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reserve == nil || c.reserve(bytes)
}

// wait reports whether the call ends before ctx does.
func (c *call) wait(ctx context.Context) bool {
	select {
	case <-c.done:
		return true
	case <-ctx.Done():
		c.mu.Lock()
		defer c.mu.Unlock()
		c.reserve = nil
		return false
	}
}

// query is the [fanout.RequestFunc] of a round. It adds a call that is too slow to f.late.
func (s *Snapshot) query(ctx context.Context, f *round, i int, reserve func(bytes int) bool) error {
	c := s.send(f, i, reserve)
	if !c.wait(ctx) {
		f.late[i] = c
		return tooSlow(ctx.Err())
	}
	if c.reply.scrape != nil {
		f.add(c.reply)
	}
	return c.err
}

func tooSlow(cause error) error { return fmt.Errorf("wait for the response: %w", cause) }

// awaitLate watches the calls that a round has given up on. It also queries the nodes that the fan-out has skipped
// because they were too slow before. The caller holds s.mu.
func (s *Snapshot) awaitLate(f *round, results []fanout.Result) {
	for i, c := range f.late {
		isSkipped := !results[i].Asked && results[i].Outcome == coverage.Timeout
		if isSkipped {
			c = s.send(f, i, nil)
		}
		if c == nil {
			continue
		}
		n, began := s.nodes.all[f.requests[i].node], f.began
		n.late = c
		s.rounds.Go(func() { s.finishLate(n, c, began) })
	}
}

// A lateReply is the end of a call that has outlasted its round.
type lateReply struct {
	node   *node
	call   *call
	result fanout.Result
}

// finishLate waits for a call, and publishes its response together with the others that arrive soon after.
func (s *Snapshot) finishLate(n *node, c *call, began time.Time) {
	select {
	case <-c.done:
	case <-time.After(lateTimeout):
		c.cancel()
		<-c.done
		if c.err != nil {
			c.err = tooSlow(context.DeadlineExceeded)
		}
	}
	result := fanout.Result{Outcome: agents.Outcome(c.err), Err: c.err, Elapsed: time.Since(began), Asked: true}
	if c.err == nil {
		s.fanout.Responded(n.name)
	}
	s.mu.Lock()
	s.late = append(s.late, lateReply{n, c, result})
	isFirst := len(s.late) == 1
	s.mu.Unlock()
	if isFirst && sleep.For(s.life, lateBatch) {
		s.applyLate()
	}
}

// applyLate publishes the late responses, except for nodes that have been dropped or queried again since.
func (s *Snapshot) applyLate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	late := slices.DeleteFunc(s.late, func(l lateReply) bool { return l.node.late != l.call || s.nodes.all[l.node.number] != l.node })
	s.late = nil
	if len(late) == 0 {
		return
	}
	f := s.round // A running round is of the same slot, or it would have queried these nodes again.
	if f == nil {
		f = &round{slot: s.lastSlot, expected: s.lastExpected}
	}
	for _, l := range late {
		x := l.call.reply
		x.node, x.result = l.node.number, &l.result
		l.node.late = nil
		f.add(x)
	}
	if s.round == nil {
		s.apply(f)
	}
}
