package delivery

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// attachWithin is how long a regular confirmation waits for a request for the newest values. It is then sent alone.
	attachWithin = 5 * time.Second
	// prepareBefore is how long before that request the confirmation is prepared, so that the request never waits for the discovery.
	prepareBefore = 3 * time.Second
)

// An attachment is a confirmation that goes with a request for the newest values.
type attachment struct {
	draft *draft // without its list
	confirmation
	reply   *targets.Reply
	arrived time.Time
}

// A datedToken is a token with the time to which its lifetime refers.
type datedToken struct {
	targets.Token
	at time.Time
}

// mayAttachTo reports whether an agent's regular confirmations can go with the requests for its newest values.
func (s *Sender) mayAttachTo(a *agent) bool {
	hasSlotsInEachMinute := s.cfg.Resolution > 0 && targets.ConfirmEvery%s.cfg.Resolution == 0
	return hasSlotsInEachMinute && a.Capabilities.Has(roster.CanAbridge)
}

// untilAttachment returns the time until the next request for the newest values that is the first after confirmAt in its minute.
func (s *Sender) untilAttachment() time.Duration {
	offset := model.Due(0, s.cfg.Resolution).Sub(time.Unix(0, 0))
	for offset < confirmAt {
		offset += s.cfg.Resolution
	}
	return untilOffset(offset)
}

// prepareAt returns when the agent's next attachment must be prepared. ok is false if it needs none. The caller holds the sender's mutex.
func (a *agent) prepareAt() (_ time.Time, ok bool) {
	awaitsAttachment := a.err == nil && !a.attachFrom.IsZero()
	return a.attachFrom.Add(-prepareBefore), awaitsAttachment && a.isReady() && a.prepared == nil
}

// prepareAttachments prepares the attachments that are due. Only [Sender.Run] calls it, so their agents do not become busy meanwhile.
func (s *Sender) prepareAttachments() {
	for _, a := range s.unpreparedAgents() {
		prepared := s.attachmentFor(a)
		s.mu.Lock()
		a.prepared = prepared
		if prepared == nil {
			a.attachFrom = time.Time{}
		}
		s.mu.Unlock()
	}
}

func (s *Sender) unpreparedAgents() (due []*agent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, a := range s.agents {
		if at, ok := a.prepareAt(); ok && !now.Before(at) {
			due = append(due, a)
		}
	}
	return due
}

// attachmentFor returns the confirmation of an agent, or nil if it needs a list.
func (s *Sender) attachmentFor(a *agent) *attachment {
	d := s.draftFor(a)
	if d.update.Hash != a.hash {
		return nil
	}
	needsToken := anyNeedsToken(d.update.List)
	d.update.List = nil
	return &attachment{draft: d, confirmation: confirmation{update: d.update, needsToken: needsToken}}
}

// AttachConfirmation implements agents.ConfirmFunc. It neither sends a request nor reads the discovery, and leaves the reply
// to [Sender.Run].
func (s *Sender) AttachConfirmation(node string) (_ *peer.Confirmation, done func(*targets.Reply)) {
	a, attached := s.claimForAttachment(node)
	if a == nil {
		return nil, nil
	}
	attached.sent = time.Now()
	attached.update.Age = attached.sent.Sub(attached.draft.began)
	if attached.needsToken && s.cfg.Token != nil {
		attached.update.Token = s.recentToken()
		if attached.update.Token.Value == "" {
			s.endAttachment(a, nil)
			return nil, nil
		}
	}
	return &peer.Confirmation{Update: attached.update, Known: a.catalogs.hash}, func(reply *targets.Reply) {
		if reply == nil || reply.NeedsList {
			s.endAttachment(a, nil)
			return
		}
		attached.reply = reply
		attached.arrived = time.Now()
		s.endAttachment(a, attached)
	}
}

// claimForAttachment marks a node's agent as busy and returns it, if its prepared confirmation may be sent. Otherwise it returns nil.
func (s *Sender) claimForAttachment(node string) (*agent, *attachment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.agents[node]
	if a == nil || a.busy || a.prepared == nil {
		return nil, nil
	}
	if waited := time.Since(a.attachFrom); waited < 0 || waited > attachWithin {
		return nil, nil
	}
	prepared := a.prepared
	a.prepared = nil
	a.busy = true
	return a, prepared
}

// recentToken returns the token of the last minute's updates, or none. A request for a new token could delay the newest values.
func (s *Sender) recentToken() targets.Token {
	last := s.lastToken.Load()
	if last == nil {
		return targets.Token{}
	}
	token := last.Token
	token.Lifetime -= time.Since(last.at)
	if token.Lifetime < 2*targets.ConfirmEvery {
		return targets.Token{}
	}
	return token
}

// endAttachment leaves a reply to [Sender.Run]. If attached is nil, the update is sent alone when it is due.
func (s *Sender) endAttachment(a *agent, attached *attachment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.attached = attached
	a.busy = attached != nil
	a.attachFrom = time.Time{}
	s.updated.Notify()
}

// repliedAgents returns the busy agents that need [Sender.acceptAttached].
func (s *Sender) repliedAgents() (replied []*agent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.agents {
		if a.attached != nil {
			a.accepting = a.attached
			a.attached = nil
			replied = append(replied, a)
		}
	}
	return replied
}

// acceptAttached ends the update of an agent that has replied to an attachment.
func (s *Sender) acceptAttached(ctx context.Context, a *agent) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	attached := a.accepting
	a.accepting = nil
	if attached.needsToken {
		s.token(ctx) // for the next attachment
	}
	err := obs.Guard(s.log, func() error { return s.accept(ctx, a, attached.confirmation, attached.reply, attached.arrived) })
	s.endUpdate(a, attached.draft, err)
}
