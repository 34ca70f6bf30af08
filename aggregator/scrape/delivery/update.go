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

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// update sends an update to a busy agent, unless it has the same and is not due.
func (s *Sender) update(ctx context.Context, a *agent) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	began := time.Now()
	revision := s.cfg.Discovery.Revision(a.Name)
	u := s.cfg.Discovery.Update(a.Name)
	u.Hash = a.hash
	// The hash is most of a confirmation's cost. The revision is read again, because the list may just have changed.
	if a.hash == "" || len(u.List.Targets) == 0 || a.err != nil || a.revision != s.cfg.Discovery.Revision(a.Name) {
		u.Hash = hashOf(u.List)
	}
	digest := u.Hash + hashOf(u.Credentials)
	unchanged := digest == a.digest && time.Now().Before(a.due)
	var err error
	if !unchanged {
		err = obs.Guard(s.log, func() error { return s.send(ctx, a, &u) })
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	a.busy = false
	a.revision = revision
	s.updated.Notify()
	if unchanged {
		return
	}
	a.contacted = began
	hasNewList := err == nil && u.Hash != a.hash
	beganToFail := err != nil && a.err == nil
	if hasNewList || beganToFail {
		a.wait = 0
	}
	a.wait = min(max(retryAfter, 2*a.wait), targets.ConfirmEvery)
	a.due = time.Now().Add(min(a.wait, untilConfirmation(a.Name)))
	a.err = err
	if err == nil {
		a.hash, a.digest = u.Hash, digest
	}
}

// untilConfirmation returns the time until the next regular update of a node.
func untilConfirmation(node string) time.Duration {
	spread := time.Duration(crc32.ChecksumIEEE([]byte(node))) * time.Millisecond % confirmWithin
	now := time.Now().Add(-confirmAt - spread)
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
	needsToken := slices.ContainsFunc(whole.List.Targets, func(t *targets.Target) bool { return t.Token })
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
	s.mu.Lock()
	a.sightings = reply.Sightings
	a.sighted = time.Now()
	s.mu.Unlock()
	fetch := func(hash string) ([]targets.Metric, error) { return s.cfg.Agents.TargetCatalog(ctx, a.Name, hash) }
	if s.catalog.add(reply.Catalogs, fetch) {
		s.mu.Lock()
		a.cataloged = sent
		s.mu.Unlock()
	}
	if reply.Outdated {
		return errOutdated
	}
	u.List = nil
	u.Replaced = nil
	a.last = confirmation{update: u, sent: sent, needsToken: needsToken}
	return nil
}

// token returns the token for targets. If that is empty, the agent reports those targets as not scraped.
func (s *Sender) token(ctx context.Context) targets.Token {
	if s.cfg.Token == nil {
		return targets.Token{}
	}
	token, err := s.cfg.Token(ctx)
	s.tokens.Set(err)
	return token
}
