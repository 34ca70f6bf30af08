package agents

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// openEvery is the interval between batches of new connections. Batches wake the
	// process less often than single connections. 5000 connections take
	// 5000 / maxOpening * openEvery = 25 s.
	openEvery = 80 * time.Millisecond
	// maxOpening is the number of connections that are opened concurrently.
	maxOpening = 16
	// openTimeout limits the time to open one connection.
	openTimeout = 2 * time.Second
	// sweepEvery is the interval between sweeps for unneeded connections. It is longer than
	// any request, so a connection is idle if two sweeps miss its agent in the roster.
	sweepEvery = 2 * time.Minute
	// maxStartup limits how long [Client.Connected] fails after a start, in case many agents
	// are unreachable. Connecting to 5000 reachable agents takes 25 s.
	maxStartup = time.Minute
	// refreshAfter is the idle time after which a connection is probed, so that neither side
	// closes it. It is shorter than DefaultIdleTimeout.
	refreshAfter = 45 * time.Minute
	// spareIdle is how long a second connection to an agent may stay idle.
	spareIdle = 5 * time.Minute
)

// A Watch returns the live agents, and a channel that is closed when they may have
// changed.
type Watch func() (here []roster.Member, changed <-chan struct{})

// KeepConnected opens a connection to every agent that joins the roster, at a limited
// rate, so that queries do not wait for handshakes. It closes connections to agents that
// have left. It does not retry unreachable agents; queries report those. It returns when
// ctx ends.
func (c *Client) KeepConnected(ctx context.Context, watch Watch) {
	var opening sync.WaitGroup
	defer opening.Wait()
	tokens := make(chan struct{}, maxOpening)
	sweep := time.NewTicker(sweepEvery)
	defer sweep.Stop()
	var k keeper
	changed := k.update(watch)
	for {
		c.startup.update(len(k.known), len(k.queue))
		var tick <-chan time.Time
		if len(k.queue) > 0 {
			tick = time.After(openEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
			changed = k.update(watch)
		case <-sweep.C:
			c.dialer.sweep(c.inRoster, time.Now().Add(-spareIdle))
			k.refresh(c.dialer.unused(time.Now().Add(-refreshAfter)))
		case <-tick:
			for free := maxOpening - len(tokens); free > 0; free-- {
				to, ok := k.next(c)
				if !ok {
					break
				}
				tokens <- struct{}{}
				opening.Go(func() {
					defer func() { <-tokens }()
					limited, cancel := context.WithTimeout(ctx, openTimeout)
					defer cancel()
					_ = c.Probe(limited, to.Node) // the dialer counts and logs
				})
			}
		}
	}
}

// A startup tracks the progress of opening the initial connections.
type startup struct {
	known, left atomic.Int64
	done        atomic.Bool
	began       time.Time // when the first agent appeared; used only by KeepConnected
}

// update records the progress. Only KeepConnected calls it.
func (o *startup) update(known, left int) {
	o.known.Store(int64(known))
	o.left.Store(int64(left))
	if known > 0 && o.began.IsZero() {
		o.began = time.Now()
	}
	if known > 0 && (left == 0 || time.Since(o.began) > maxStartup) {
		o.done.Store(true)
	}
}

// Connected returns an error while the initial connections to agents are being opened,
// because queries to all nodes are slow until then. That phase begins when the first
// agent appears, lasts at most a minute, and does not recur.
func (c *Client) Connected() error {
	if known := c.startup.known.Load(); known > 0 && !c.startup.done.Load() {
		return fmt.Errorf("connections to %d of %s are still to be opened", c.startup.left.Load(), obs.Count(known, "agent"))
	}
	return nil
}

// inRoster reports whether the roster has the endpoint's node alive at the endpoint's
// address.
func (c *Client) inRoster(to Endpoint) bool { return c.Incarnation(to.Node).At == to.At }

// A keeper queues the agents that need a connection.
type keeper struct {
	known map[string]agent
	queue []opening
}

// An opening is a queued agent. If again is set, it is probed even if a connection is
// open.
type opening struct {
	agent
	again bool
}

// update queues agents that are new, have moved or have restarted.
func (k *keeper) update(watch Watch) <-chan struct{} {
	here, changed := watch()
	known := make(map[string]agent, len(here))
	for _, m := range here {
		a := agentOf(m)
		if was := k.known[m.Name]; was != a {
			// After a restart at the same address, the open connections are dead.
			k.queue = append(k.queue, opening{a, was.Endpoint == a.Endpoint})
		}
		known[m.Name] = a
	}
	k.known = known
	return changed
}

// refresh queues agents whose connections have been idle for long.
func (k *keeper) refresh(unused []Endpoint) {
	for _, to := range unused {
		if a := k.known[to.Node]; a.Endpoint == to {
			k.queue = append(k.queue, opening{a, true})
		}
	}
}

// next returns the next agent to connect to. It skips agents that have since left or
// moved, and those that a query has already connected to.
func (k *keeper) next(c *Client) (agent, bool) {
	for len(k.queue) > 0 {
		a := k.queue[0]
		k.queue = k.queue[1:]
		if k.known[a.Node] == a.agent && (a.again || !c.dialer.connected(a.Endpoint)) {
			return a.agent, true
		}
	}
	return agent{}, false
}
