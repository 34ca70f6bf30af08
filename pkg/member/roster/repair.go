package roster

import (
	"context"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// settlingChecks is how often in Timing.PushPull a new agent checks for a doubt. By default, that is three times a slot.
const settlingChecks = 6

// A repairer exchanges an agent's roster with random members, which repairs what gossip has missed.
//
// It replaces memberlist's schedule, whose exchanges would be nearly all traffic of a large fleet. It
// keeps that schedule only while the roster is in doubt.
type repairer struct {
	self   netip.AddrPort
	timing Timing
	table  *table
	join   func(addr string) (int, error)
	// health is memberlist's score, which is above 0 after failed probes.
	health func() int
	// inDoubt is set if this agent may have missed news since its last exchange.
	inDoubt *atomic.Bool
}

// run exchanges rosters until ctx ends.
func (r *repairer) run(ctx context.Context) {
	r.settle(ctx)
	var last time.Time // The first exchange is due at once.
	for ctx.Err() == nil {
		if r.health() > 0 {
			r.inDoubt.Store(true)
		}
		if r.table.met.Load() && time.Since(last) >= r.interval() {
			last = time.Now()
			r.exchange()
		}
		sleep.For(ctx, r.timing.PushPull)
	}
}

// settle waits for the first regular exchange, whose time is random because agents start together. Members
// that join at the same time can miss each other, so a doubt causes one earlier exchange.
func (r *repairer) settle(ctx context.Context) {
	end := time.Now().Add(r.timing.PushPull + rand.N(r.timing.PushPull))
	pause := r.timing.PushPull / settlingChecks
	for time.Until(end) > pause && sleep.For(ctx, pause) {
		if r.table.met.Load() && r.inDoubt.Load() {
			r.exchange()
			break
		}
	}
	sleep.For(ctx, time.Until(end))
}

func (r *repairer) interval() time.Duration {
	members := r.table.countAlive()
	if r.inDoubt.Load() {
		return r.timing.frequentPushPull(members)
	}
	return r.timing.AgentPushPull(members)
}

// exchange joins a random member. The roster is in doubt until an exchange succeeds without changing it.
func (r *repairer) exchange() {
	alive := r.table.alive()
	delete(alive, r.self)
	if len(alive) == 0 {
		r.inDoubt.Store(true)
		return
	}
	others := slices.Collect(maps.Keys(alive))
	r.inDoubt.Store(false)
	before := r.table.countChanges()
	_, err := r.join(others[rand.N(len(others))].String())
	if err != nil || r.table.countChanges() != before {
		r.inDoubt.Store(true)
	}
}
