package roster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// maxSeeds limits the addresses in one round of joins, because every join transfers the
	// whole roster. An agent stops at the first success. An aggregator joins them all.
	maxSeeds = 3
	// maxMissing limits the missing members that one round tries. Most of them are down.
	maxMissing = 5
	// maxSeeks limits the early joins of an aggregator that is alone. By default, they take at least two minutes.
	maxSeeks = 60
	// maxRejoinSpread bounds the delay of an isolated agent, which still counts the others as alive.
	// At 5000 nodes, it results in 33 attempts a second.
	maxRejoinSpread = 5 * time.Minute
)

// A joiner schedules joins.
type joiner struct {
	cfg       Config
	timing    Timing
	join      func(addr string) (int, error) // memberlist's Join
	table     *table
	metrics   *metrics
	log       *slog.Logger
	reached   atomic.Bool // a join succeeded, or there is no member to join
	failing   bool
	joined    bool            // a successful join was logged
	mistaken  chan netip.Addr // members that pinged this process's predecessor
	exchanged uint64          // table.changes at the last exchange
}

// run joins until ctx ends.
func (j *joiner) run(ctx context.Context) {
	if !j.jitter(ctx, j.timing.StartJitter) {
		return
	}
	j.joinSeeds(ctx, nil)
	// Probably all agents are starting at once, and the aggregators are busy or not yet
	// running.
	if j.failing && j.timing.JoinJitter > 0 && j.cfg.Role == identity.Agent {
		if !j.jitter(ctx, j.timing.JoinJitter) {
			return
		}
		j.joinSeeds(ctx, nil)
	}
	if j.cfg.Role == identity.Aggregator {
		j.seek(ctx)
	}
	first := time.Now()
	for _, at := range j.timing.Rejoin {
		if j.cfg.Role == identity.Agent && j.table.met.Load() {
			break
		}
		if !sleep.For(ctx, at-time.Since(first)) {
			return
		}
		if j.cfg.Role == identity.Aggregator {
			j.heal(ctx)
			j.exchange(ctx)
		} else if !j.settled() {
			j.joinSeeds(ctx, nil)
		}
	}
	if j.cfg.Role == identity.Agent {
		j.watch(ctx)
		return
	}
	for healed := time.Now(); sleep.For(ctx, j.timing.Exchange); {
		if time.Since(healed) >= j.timing.Heal {
			healed = time.Now()
			j.heal(ctx)
		}
		j.exchange(ctx)
	}
}

// seek joins at short intervals until a new aggregator has met another member. It fails all queries until
// then, and agents do not search for it while another aggregator is alive. DNS may be down at that time,
// because the loss of a node can replace both an aggregator and a DNS server.
func (j *joiner) seek(ctx context.Context) {
	for range maxSeeks {
		if j.table.met.Load() || !sleep.For(ctx, min(j.timing.RejoinAfter, j.timing.Heal)) {
			return
		}
		if !j.table.met.Load() {
			j.heal(ctx)
		}
	}
}

// watch joins again whenever no aggregator is alive.
func (j *joiner) watch(ctx context.Context) {
	for {
		wait := j.rejoinDelay()
		if j.settled() && j.awaitUnsettled(ctx) {
			wait = rand.N(j.rejoinDelay()) // Some agent tries almost at once.
		}
		if !sleep.For(ctx, wait) {
			return
		}
		if !j.settled() {
			j.joinSeeds(ctx, nil)
		}
	}
}

// awaitUnsettled waits until no aggregator is alive. It returns false if ctx has ended.
func (j *joiner) awaitUnsettled(ctx context.Context) bool {
	for {
		changed := j.table.current.Load().next
		if !j.settled() {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

// rejoinDelay returns a random delay that grows with the fleet. All agents lose the last aggregator at
// the same time, but only one has to find the next: its join transfers the whole roster, and gossip
// announces the aggregator to the others.
func (j *joiner) rejoinDelay() time.Duration {
	if !j.table.met.Load() { // Any number of other agents may be trying as well.
		return max(j.timing.RejoinAfter, j.timing.Heal)
	}
	spread := j.timing.RejoinPerMember * time.Duration(j.table.countAlive())
	return j.timing.RejoinAfter + rand.N(min(spread, maxRejoinSpread)+1)
}

// settled reports whether an aggregator is alive, which makes a join unnecessary. Without
// this check, each of 5000 starting agents would join six times.
func (j *joiner) settled() bool {
	aggregators, _ := j.table.aggregators()
	return len(aggregators) > 0
}

// jitter makes an agent wait for a random time up to longest, because agents start together.
// It returns false if ctx has ended.
func (j *joiner) jitter(ctx context.Context, longest time.Duration) bool {
	if j.cfg.Role == identity.Aggregator || longest <= 0 {
		return ctx.Err() == nil
	}
	return sleep.For(ctx, rand.N(longest))
}

// greet joins members that ping this process's predecessor, and the first agent that it sees, until ctx ends.
//
// A restarted aggregator may have no member to join, if the other aggregators were killed
// too. Agents rejoin only after they declare it dead, which takes minutes in a large
// fleet. But some agent probes it every two seconds.
//
// If agents find another new aggregator first, gossip may announce only some of them to this one, and
// queries would report the others as missing until the next exchange. An agent has the whole roster.
func (j *joiner) greet(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case agent := <-j.table.firstAgent:
			_ = j.joinOne(ctx, agent) // if it fails, the exchange between aggregators remains
		case from := <-j.mistaken:
			addr := netip.AddrPortFrom(from, uint16(j.cfg.Port))
			if !j.table.alive()[addr] {
				_ = j.joinOne(ctx, addr) // another ping will trigger a retry
			}
		}
	}
}

// exchange joins another aggregator if the roster has changed since the last exchange.
// Aggregators therefore agree within Timing.Exchange.
//
// Gossip alone is not enough. An agent joins only one aggregator, and the message reaches
// the others late while thousands of members change. A member that joins in the meantime
// can also miss an earlier leave.
func (j *joiner) exchange(ctx context.Context) {
	others, changes := j.table.aggregators()
	if len(others) == 0 || changes == j.exchanged {
		return
	}
	if j.joinOne(ctx, others[rand.N(len(others))]) == nil {
		// Changes caused by this join trigger the next exchange.
		j.exchanged = changes
	}
}

// heal joins aggregators and missing members that are not in the roster. After
// a partition in which the dead were reaped, the two sides would otherwise not
// find each other.
func (j *joiner) heal(ctx context.Context) {
	known := j.table.alive()
	j.joinSeeds(ctx, known)
	if j.cfg.Missing == nil {
		return
	}
	missing := slices.Clone(j.cfg.Missing())
	rand.Shuffle(len(missing), func(a, b int) { missing[a], missing[b] = missing[b], missing[a] })
	addrs, _ := j.resolve(ctx, missing[:min(len(missing), maxMissing)])
	known = j.table.alive()
	// These members are missing, so failed joins are expected.
	_, _ = j.joinAll(ctx, without(addrs, known))
}

// joinSeeds tries the Join list once, skipping known addresses. It logs when joins start
// to fail or to succeed.
func (j *joiner) joinSeeds(ctx context.Context, known map[netip.AddrPort]bool) {
	if len(j.cfg.Join) == 0 {
		return
	}
	addrs, err := j.resolve(ctx, j.cfg.Join)
	addrs = without(addrs, known)
	rand.Shuffle(len(addrs), func(a, b int) { addrs[a], addrs[b] = addrs[b], addrs[a] })
	// DNS lists the pods of a dead node until they are removed, and each would take a timeout.
	if j.cfg.Role == identity.Agent {
		departed := j.table.departed()
		doubtful := only(slices.Clone(addrs), departed)
		addrs = append(without(addrs, departed), doubtful[:min(len(doubtful), 1)]...)
	}
	addrs = addrs[:min(len(addrs), maxSeeds)]
	ok := 0
	if j.cfg.Role == identity.Aggregator {
		var joinErr error
		ok, joinErr = j.joinAll(ctx, addrs)
		err = errors.Join(err, joinErr)
	} else {
		for _, addr := range addrs {
			joinErr := j.joinOne(ctx, addr)
			if joinErr == nil {
				ok++
				break
			}
			err = errors.Join(err, joinErr)
		}
	}
	if ctx.Err() != nil {
		return
	}
	switch {
	case ok > 0:
		j.reached.Store(true)
		if !j.joined || j.failing {
			j.log.Info("roster joined")
		}
		j.joined, j.failing = true, false
	case err == nil:
		// No address is left: this member is the first, or all are already in the roster.
		j.reached.Store(true)
		j.failing = false
	default:
		if !j.failing {
			j.log.Warn("roster not joined, trying again", "error", err)
		}
		j.failing = true
	}
}

// joinAll joins the addresses concurrently. It returns the number of successes and all
// errors.
func (j *joiner) joinAll(ctx context.Context, addrs []netip.AddrPort) (int, error) {
	errs := make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() { errs[i] = j.joinOne(ctx, addr) })
	}
	wg.Wait()
	ok := 0
	for _, err := range errs {
		if err == nil {
			ok++
		}
	}
	return ok, errors.Join(errs...)
}

func (j *joiner) joinOne(ctx context.Context, addr netip.AddrPort) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if _, err := j.join(addr.String()); err != nil {
		j.metrics.joins.WithLabelValues("failed").Inc()
		return fmt.Errorf("join %s: %w", addr, err)
	}
	j.metrics.joins.WithLabelValues("ok").Inc()
	return nil
}
