package delivery

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A draft is the next update of an agent.
type draft struct {
	update   targets.Update // with its list
	revision discovery.Revision
	digest   string
	began    time.Time
}

// draftFor returns the next update of an agent. No other goroutine may change the agent meanwhile.
func (s *Sender) draftFor(a *agent) *draft {
	d := &draft{began: time.Now(), revision: s.cfg.Discovery.Revision(a.Name)}
	d.update = s.cfg.Discovery.Update(a.Name)
	u := &d.update
	u.Hash = a.hash
	// The hash is most of a confirmation's cost. The revision is read again, because the list may just have changed.
	if a.hash == "" || len(u.List.Targets) == 0 || a.err != nil || a.revision != s.cfg.Discovery.Revision(a.Name) {
		u.Hash = hashOf(u.List)
	}
	d.digest = u.Hash + hashOf(u.Credentials)
	return d
}

// update sends an update to a busy agent, unless it has the same and is not due.
func (s *Sender) update(ctx context.Context, a *agent) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	d := s.draftFor(a)
	if d.digest != a.digest || !time.Now().Before(a.due) {
		s.endUpdate(a, d, obs.Guard(s.log, func() error { return s.send(ctx, a, &d.update) }))
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a.busy = false
	a.revision = d.revision
	s.updated.Notify()
}

// endUpdate records the result of an update that was sent, and schedules the next.
func (s *Sender) endUpdate(a *agent, d *draft, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.busy = false
	a.revision = d.revision
	s.updated.Notify()
	a.contacted = d.began
	hasNewList := err == nil && d.update.Hash != a.hash
	beganToFail := err != nil && a.err == nil
	if hasNewList || beganToFail {
		a.wait = 0
	}
	a.wait = min(max(retryAfter, 2*a.wait), targets.ConfirmEvery)
	a.err = err
	if err == nil {
		a.hash, a.digest = d.update.Hash, d.digest
	}
	s.schedule(a)
}

// schedule sets the time of an agent's next update. The caller holds s.mu.
func (s *Sender) schedule(a *agent) {
	now := time.Now()
	a.prepared = nil
	if !s.mayAttachTo(a) {
		a.attachFrom = time.Time{}
		a.due = now.Add(min(a.wait, untilConfirmation(a.Name)))
		return
	}
	a.attachFrom = now.Add(s.untilAttachment())
	a.due = a.attachFrom.Add(attachWithin)
	if retry := now.Add(a.wait); a.wait < targets.ConfirmEvery && retry.Before(a.attachFrom) {
		a.due = retry
	}
}

// untilConfirmation returns the time until the next regular update of a node.
func untilConfirmation(node string) time.Duration {
	spread := time.Duration(crc32.ChecksumIEEE([]byte(node))) * time.Millisecond % confirmWithin
	return untilOffset(confirmAt + spread)
}

// untilOffset returns the time until an offset from the start of a minute is next reached.
func untilOffset(offset time.Duration) time.Duration {
	now := time.Now().Add(-offset)
	return now.Truncate(targets.ConfirmEvery).Add(targets.ConfirmEvery).Sub(now)
}

func hashOf[T *targets.List | map[string]targets.Credentials](v T) string {
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(v) // cannot fail for these types
	return hex.EncodeToString(hash.Sum(nil)[:16])
}

var errOutdated = errors.New("the agent has newer targets from another aggregator")

// send delivers an update, and adds the agent's catalogs.
func (s *Sender) send(ctx context.Context, a *agent, whole *targets.Update) error {
	needsToken := anyNeedsToken(whole.List)
	if needsToken {
		whole.Token = s.token(ctx)
	}
	u := *whole
	if u.Hash == a.hash {
		u.List = nil
	}
	sent := time.Now()
	reply, err := s.cfg.Agents.UpdateTargets(ctx, a.Name, &u)
	if err == nil && reply.NeedsList {
		reply, err = s.cfg.Agents.UpdateTargets(ctx, a.Name, whole)
	}
	if err != nil {
		return err
	}
	u.List = nil
	return s.accept(ctx, a, confirmation{update: u, sent: sent, needsToken: needsToken}, &reply, time.Now())
}

func anyNeedsToken(list *targets.List) bool {
	return slices.ContainsFunc(list.Targets, func(t *targets.Target) bool { return t.Token })
}

// accept records a busy agent's reply to an update, and adds its catalogs.
func (s *Sender) accept(ctx context.Context, a *agent, c confirmation, reply *targets.Reply, arrived time.Time) error {
	s.mu.Lock()
	a.sightings = reply.Sightings
	a.sighted = arrived
	s.mu.Unlock()
	if s.mayAttachTo(a) {
		a.catalogs.complete(reply)
	}
	fetch := func(hash string) ([]targets.Metric, error) { return s.cfg.Agents.TargetCatalog(ctx, a.Name, hash) }
	if s.catalog.add(reply.Catalogs, fetch) {
		s.mu.Lock()
		a.cataloged = c.sent
		s.mu.Unlock()
	}
	if reply.Outdated {
		return errOutdated
	}
	c.update.Replaced = nil
	a.last = c
	return nil
}

// token returns the token for targets. If that is empty, the agent reports those targets as not scraped.
func (s *Sender) token(ctx context.Context) targets.Token {
	if s.cfg.Token == nil {
		return targets.Token{}
	}
	token, err := s.cfg.Token(ctx)
	s.tokens.Set(err)
	s.lastToken.Store(&datedToken{token, time.Now()})
	return token
}
