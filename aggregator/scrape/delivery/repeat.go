package delivery

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A confirmation is an update without its list.
type confirmation struct {
	update     targets.Update
	sent       time.Time
	needsToken bool
}

// A successor is an agent's process that has started while no lists can be sent.
type successor struct {
	start time.Time
	// due is the time of the next request, and isConfirmed is set once it has accepted one.
	due         time.Time
	isConfirmed bool
}

// restartedAgents returns the agents whose containers have restarted during an outage of the API server, and which are
// due for [Sender.repeat]. It marks them as busy.
func (s *Sender) restartedAgents() (due []*agent) {
	if s.cfg.APIServerDown == nil || !s.cfg.APIServerDown() {
		return nil
	}
	members, _ := s.cfg.Members()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range members {
		a := s.agents[m.Name]
		if a == nil || a.busy || a.last.sent.IsZero() {
			continue
		}
		hasRestarted := a.Addr == m.Addr && !a.Start.Equal(m.Start)
		if !hasRestarted {
			continue
		}
		if !a.successor.start.Equal(m.Start) {
			a.successor = successor{start: m.Start}
		}
		if !a.successor.isConfirmed && !time.Now().Before(a.successor.due) {
			a.busy = true
			due = append(due, a)
		}
	}
	return due
}

// repeat sends a busy agent's last confirmation to its successor, with its true age.
//
// The successor has the list on disk, but lacks the credentials. It also may not use the list until the kubelet or an
// aggregator confirms it, and the kubelet rejects it during the outage. The list is as valid as if the agent had kept
// running, because kubelets start no pods meanwhile. An agent with another list ignores the confirmation.
func (s *Sender) repeat(ctx context.Context, a *agent) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	u := a.last.update
	u.Age += time.Since(a.last.sent)
	if a.last.needsToken {
		u.Token = s.token(ctx)
	}
	reply, err := s.cfg.Agents.UpdateTargets(ctx, a.Name, &u)

	s.mu.Lock()
	defer s.mu.Unlock()
	a.busy = false
	a.successor.isConfirmed = err == nil && !reply.NeedsList // It may not have read its disk yet.
	a.successor.due = time.Now().Add(retryAfter)
}
