package roster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// A Roster is this process's membership in the gossip cluster. It is safe for concurrent
// use.
type Roster struct {
	cfg      Config
	timing   Timing
	list     *memberlist.Memberlist
	table    *table
	delegate *delegate
	joiner   *joiner
	keys     *keyring // nil without encryption
	log      *slog.Logger
	inDoubt  atomic.Bool // see [repairer]

	stopWork   context.CancelFunc // stops joins, key reloads and dials
	work       sync.WaitGroup
	stopGossip context.CancelFunc // stops sending gossip and publishing snapshots
	gossiping  sync.WaitGroup

	updating sync.Mutex
	closing  sync.Once
}

// Start opens the gossip port and joins in the background; see [Roster.Joined]. It fails
// if cfg is invalid, the keys are unusable or the port is in use.
//
// When ctx ends, the Roster starts no more joins but remains a member. The caller must
// call Close or Kill. Start registers metrics with reg, so it can be called only once per
// registry.
func Start(ctx context.Context, cfg Config, log *slog.Logger, reg prometheus.Registerer) (*Roster, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	timing := cfg.timing()
	// Log at most ten of memberlist's lines a minute for each level.
	logTo := &memberlistLog{log: log, limiter: obs.NewLogLimiter(10, time.Minute)}
	self := lifeOf(cfg.Role, cfg.Name, time.Now())
	conf := cfg.memberlist(self, logTo)
	r := &Roster{cfg: cfg, timing: timing, log: log}
	read := cfg.Keys
	if read == nil && cfg.KeyFile != "" {
		read = func() ([][]byte, error) { return identity.GossipKeys(cfg.KeyFile) }
	}
	if read == nil {
		log.Warn("gossip is not encrypted: anyone who can send packets can take part")
	} else {
		var err error
		if r.keys, err = openKeyring(read, log); err != nil {
			return nil, fmt.Errorf("roster: %w", err)
		}
		conf.Keyring = r.keys.ring
	}

	m := newMetrics(reg)
	mistaken := make(chan netip.Addr, 1)
	logTo.mistaken = func(from netip.Addr) {
		select {
		case mistaken <- from:
		default: // one join is enough, because it transfers the whole roster
		}
	}
	logTo.refused = func(reason string) { m.refused.WithLabelValues(reason).Inc() }
	logTo.accused = r.Doubt // It was unreachable, and so may have missed news.
	g := newGossiper()
	r.table = newTable(self.Peer, m, g.wake)
	r.delegate = &delegate{
		self:    self,
		addr:    cfg.self(),
		meta:    meta{role: cfg.Role, peerPort: cfg.PeerPort, start: time.UnixMilli(int64(self.start)), version: cfg.Version, can: cfg.Capabilities},
		metrics: m,
		log:     log,
		limiter: obs.NewLogLimiter(1, time.Minute),
	}
	conf.Delegate, conf.Alive, conf.Conflict = r.delegate, r.delegate, r.delegate
	conf.Events = r.table

	// The process remains a member while it drains, after ctx has ended.
	life, stopLife := context.WithCancel(context.WithoutCancel(ctx))
	list, err := create(life, cfg, conf, g, log)
	if err != nil {
		stopLife()
		return nil, fmt.Errorf("roster: %w", err)
	}
	r.list = list
	r.table.swap() // the first snapshot includes this process

	join := func(addr string) (int, error) { return list.Join([]string{addr}) }
	if cfg.Role == identity.Agent {
		quiet := &quietJoin{list: list, updateNode: r.updateNode, gossiper: g}
		join = func(addr string) (int, error) { return quiet.join(life, addr) }
		repair := &repairer{self: cfg.self(), timing: timing, table: r.table, join: join, health: list.GetHealthScore, inDoubt: &r.inDoubt}
		r.gossiping.Go(func() { repair.run(life) }) // A leave need not wait for an exchange.
	}

	joinCtx, stopJoins := context.WithCancel(ctx)
	r.stopWork = func() { stopJoins(); stopLife() }
	r.joiner = &joiner{
		cfg:     cfg,
		timing:  timing,
		join:    join,
		table:   r.table,
		metrics: m,
		log:     log,

		mistaken: mistaken,
	}
	r.work.Go(func() { r.joiner.run(joinCtx) })
	if cfg.Role == identity.Aggregator {
		r.work.Go(func() { r.joiner.greet(joinCtx) })
	}
	if r.keys != nil {
		r.work.Go(func() { r.keys.watch(life, timing.KeyPoll) })
	}
	gossipCtx, stopGossip := context.WithCancel(context.WithoutCancel(ctx))
	r.stopGossip = stopGossip
	r.gossiping.Go(func() { g.run(gossipCtx, list, timing.GossipInterval) })
	r.gossiping.Go(func() { r.table.publish(gossipCtx, timing) })
	return r, nil
}

// create opens the network and starts memberlist on it.
func create(ctx context.Context, cfg Config, conf *memberlist.Config, g *gossiper, log *slog.Logger) (*memberlist.Memberlist, error) {
	// A stream waits for at most half of the sender's timeout.
	maxWait := cfg.timing().TCPTimeout / 2
	network, err := listen(ctx, netip.AddrPortFrom(cfg.Bind, uint16(cfg.Port)), maxWait, g, log)
	if err != nil {
		return nil, err
	}
	var t memberlist.NodeAwareTransport = network
	if cfg.Wrap != nil {
		t = cfg.Wrap(t)
	}
	conf.Transport = sink{NodeAwareTransport: t, packetBytes: conf.UDPBufferSize}
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, errors.Join(err, t.Shutdown())
	}
	return list, nil
}

// Snapshot returns the current roster, which may lag by up to Timing.Coalesce. It is
// never nil and always includes this process.
func (r *Roster) Snapshot() *Snapshot { return r.table.current.Load() }

// Changed returns a channel that is closed when the current snapshot is replaced. To miss
// no change, call Changed before Snapshot.
func (r *Roster) Changed() <-chan struct{} { return r.table.current.Load().next }

// Doubt reports that the roster may be outdated, as when it lacks a member that an aggregator has named. An
// agent then exchanges it sooner, but never more often than an aggregator. Doubt does not block.
func (r *Roster) Doubt() { r.inDoubt.Store(true) }

// KeyIDs returns the [identity.GossipKey.ID] of each gossip key in use, primary first. It
// returns nil if gossip is not encrypted.
func (r *Roster) KeyIDs() []string {
	if r.keys == nil {
		return nil
	}
	return r.keys.ids()
}

// Joined reports whether this process has ever reached another member, or found none to
// join.
func (r *Roster) Joined() bool {
	return len(r.cfg.Join) == 0 || r.joiner.reached.Load() || r.table.met.Load()
}

// ExpectSuccessor suppresses the conflict error for a newer process with the same name,
// which is about to join while this one still runs. Other members then list the
// successor. If it leaves or dies, they list this process again.
func (r *Roster) ExpectSuccessor() { r.delegate.succeeded.Store(true) }

// AnnounceStop sets [Member.Stopping] for this process in all rosters. It remains a member until
// Close. AnnounceStop does not wait for the announcement to spread.
func (r *Roster) AnnounceStop() {
	r.delegate.leaving.Store(true)
	_ = r.updateNode(time.Millisecond) // after the timeout, the broadcast is still queued
}

// updateNode broadcasts this member's metadata. Concurrent updates could give the older metadata the higher incarnation.
func (r *Roster) updateNode(timeout time.Duration) error {
	r.updating.Lock()
	defer r.updating.Unlock()
	return r.list.UpdateNode(timeout)
}

// Close leaves gracefully and stops the Roster, so that other members see Left instead of
// Dead. It takes Timing.LeaveSpread plus a few rounds of gossip, and stops early if ctx
// ends. After Close or Kill, it does nothing.
func (r *Roster) Close(ctx context.Context) error {
	return r.stop(func() {
		if err := r.leave(ctx); err != nil {
			// Members that missed the announcement will consider this one dead. That is
			// unavoidable, and normal when all members stop at once.
			r.log.Info("leave may not have reached every member", "err", err)
		}
	})
}

// Kill stops the Roster without announcing a leave. Tests use it to simulate a crash.
func (r *Roster) Kill() error { return r.stop(func() {}) }

// stop stops the Roster once. It calls leave while gossip still runs.
func (r *Roster) stop(leave func()) (err error) {
	r.closing.Do(func() {
		r.stopWork()
		leave()
		err = r.list.Shutdown()
		r.work.Wait()
		r.stopGossip()
		r.gossiping.Wait()
	})
	return err
}

// leave sets the leaving flag in the metadata, waits for it to spread, and leaves. It
// leaves even if ctx ends, because then others mark it dead at once instead of after
// suspicion.
func (r *Roster) leave(ctx context.Context) error {
	r.awaitJoins(ctx)
	r.delegate.leaving.Store(true)
	var errs []error
	if err := r.updateNode(r.remaining(ctx)); err != nil {
		errs = append(errs, fmt.Errorf("announce leave: %w", err)) // it is still queued
	}
	if r.list.NumMembers() > 1 && !sleep.For(ctx, r.timing.LeaveSpread) {
		errs = append(errs, fmt.Errorf("announce leave: %w", ctx.Err()))
	}
	if err := r.list.Leave(r.remaining(ctx)); err != nil {
		errs = append(errs, fmt.Errorf("leave: %w", err))
	}
	return errors.Join(errs...)
}

// awaitJoins waits up to Timing.LeaveTimeout for pending joins. The remote side of a join
// records this member first, and would otherwise miss the leave.
func (r *Roster) awaitJoins(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, r.timing.LeaveTimeout)
	defer cancel()
	done := make(chan struct{})
	go func() { // stop waits for the same goroutines
		r.work.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// remaining returns the timeout for a broadcast. It is always positive, because
// memberlist treats 0 as no timeout.
func (r *Roster) remaining(ctx context.Context) time.Duration {
	d := r.timing.LeaveTimeout
	if deadline, ok := ctx.Deadline(); ok {
		d = min(d, time.Until(deadline))
	}
	if ctx.Err() != nil {
		d = 0
	}
	return max(d, time.Millisecond)
}
