package app

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/handover"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// handoverTimeout limits the wait for the predecessor's history, including enrolment. A
	// handover takes seconds. After the timeout, the update continues without the history.
	handoverTimeout = time.Minute
	// relievedFor is how long an agent leaves remote write to its successor after a handover
	// request. Gossip announces the successor within seconds.
	relievedFor = time.Minute
	// sharedDirGrace is how long after its start an agent is ready although another process has
	// locked its directory. That process is the predecessor, which Kubernetes stops only once this
	// agent is ready.
	sharedDirGrace = 5 * time.Minute
)

var (
	errTakingOver = errors.New("taking over the history from the node's previous agent")
	errNotJoined  = errors.New("this agent has taken over, but has not joined the roster yet")
)

// mayInherit reports whether this agent may have a predecessor: it enrols, has no history, and the
// CA is already published. Without a CA, this is a new installation.
func (a *Agent) mayInherit() bool {
	_, err := os.Stat(a.cfg.Identity.CA)
	return a.enrol != nil && err == nil && a.ring.Fresh()
}

// inherit takes over the predecessor's history and copies, if there is one. It returns soon after inheritUntil
// at the latest.
func (a *Agent) inherit(ctx context.Context) {
	limited, cancel := context.WithDeadline(ctx, a.inheritUntil)
	defer cancel()
	if a.awaitIdentity(limited) != nil {
		return
	}
	from := a.enrol.Predecessor(limited)
	if !from.IsValid() || from.Addr() == a.address() {
		return
	}
	began := time.Now()
	t := handover.Client{Ring: a.ring, ID: a.id, Log: a.log, Between: func(f func() error) error {
		return a.sampler.Between(ctx, f)
	}}
	mark, err := t.Fetch(limited, from.String())
	if err == nil {
		err = a.remote.Resume(mark)
	}
	if err != nil {
		a.log.Warn("the previous agent's history is lost", "from", from, "err", err)
		return
	}
	a.log.Info("history taken over from the previous agent", "from", from, "tookMs", time.Since(began).Milliseconds())
	if err := a.holder.Inherit(limited, from.String()); err != nil { // an older agent has none, and refuses
		a.log.Info("change log or copies not taken over from the previous agent", "from", from, "err", err)
	}
}

// address returns the address that this agent advertises.
func (a *Agent) address() netip.Addr { return a.cfg.Roster.Address() }

// handoverErr returns the reason why Kubernetes must not stop the predecessor yet. It returns nil
// if there is no handover, and after inheritUntil.
func (a *Agent) handoverErr() error {
	if time.Now().After(a.inheritUntil) {
		return nil
	}
	switch r := a.roster.Load(); {
	case r == nil:
		return errTakingOver
	case !r.Joined():
		return errNotJoined
	}
	return nil
}

// storageErr returns the reason why samples are not written to disk, or nil. It ignores a locked
// directory during sharedDirGrace.
func (a *Agent) storageErr() error {
	err := a.ring.Err()
	if errors.Is(err, ring.ErrInUse) && time.Since(a.started) < sharedDirGrace {
		return nil
	}
	return err
}

// expectSuccessor records that the node's next agent is taking over.
func (a *Agent) expectSuccessor() {
	a.relievedUntil.Store(time.Now().Add(relievedFor).UnixNano())
	if r := a.roster.Load(); r != nil {
		r.ExpectSuccessor()
	}
}

// isRelieved reports whether another agent of this node has taken over and is still alive.
func (a *Agent) isRelieved() bool {
	member, state := a.snapshot().Lookup(identity.Agent, a.cfg.Node)
	return time.Now().UnixNano() < a.relievedUntil.Load() || state == roster.Alive && member.Addr != a.address()
}
