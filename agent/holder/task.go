package holder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// maxTransfers limits the concurrent transfers of past blocks, and with them their buffers.
	maxTransfers = 4
	// maxFollowed limits the followed nodes, each of which has a connection and an open file.
	maxFollowed = 64
	// The delay before a retry doubles from minRetry to maxRetry. maxRetry is the default slot, so
	// a node's new agent is followed from about its second sample.
	minRetry, maxRetry = time.Second, 15 * time.Second
	// noRoomRetry is the delay after the budget was exhausted. Room appears only when blocks expire
	// or copies are dropped.
	noRoomRetry = 5 * time.Minute
	// giveUpAfter is how long a task retries without an order or a success. It outlasts the reboot
	// of a node. Aggregators repeat an order that is still needed.
	giveUpAfter = 30 * time.Minute
	// resumeWithin is how long a copy counts as following after a new order has ended its stream. Otherwise
	// the report in the response to that order would show an interruption.
	resumeWithin = connectTimeout + time.Second
)

var (
	errTooManyFollowed = fmt.Errorf("this agent follows %d nodes already", maxFollowed)
	errAbsent          = errors.New("the agent is not in the roster")
	errCannotGive      = errors.New("the agent's version does not give its history")
	errStreamEnded     = errors.New("the agent has ended the stream")
	errReordered       = errors.New("a new order has arrived")
)

// A task carries out the order for one copy. [Holder.mu] guards its fields.
type task struct {
	node  string
	grant copies.Grant
	// from lists the sources that are left. The node's own agent stays in it while it is followed.
	from []string
	// reordered has a token if from was replaced since the task last read it.
	reordered chan struct{}
	following bool
	paused    time.Time          // when the stream that was followed last has ended
	cancel    context.CancelFunc // nil until Run starts the task
	interrupt func()             // ends following; nil unless the past blocks have arrived
}

// work fetches from the task's sources until none is left, the copy is gone, or ctx is done.
func (h *Holder) work(ctx context.Context, t *task) {
	delay, succeeded := minRetry, time.Now()
	for ctx.Err() == nil {
		h.mu.Lock()
		select {
		case <-t.reordered:
			delay, succeeded = minRetry, time.Now()
		default:
		}
		from := slices.Clone(t.from)
		if len(from) == 0 || time.Since(succeeded) > giveUpAfter {
			h.remove(t)
		}
		h.mu.Unlock()

		followed, err := h.round(ctx, t, from)
		if followed > maxRetry { // the source has ended a healthy stream, or has died
			delay, succeeded = minRetry, time.Now()
			continue
		}
		wait := delay
		switch {
		case err == nil || errors.Is(err, errReordered):
			continue
		case errors.Is(err, filestore.ErrNoRoom):
			wait = noRoomRetry
		}
		delay = min(2*delay, maxRetry)
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		case <-t.reordered:
			signal(t.reordered)
		}
	}
}

// round tries each source once, and the node's own agent last. It returns for how long it followed
// that agent, and the last error.
func (h *Holder) round(ctx context.Context, t *task, from []string) (followed time.Duration, failed error) {
	for _, source := range from {
		if source != t.node && ctx.Err() == nil {
			err := h.fetchFrom(ctx, t, source, nil)
			h.record(t, source, err)
			if err != nil {
				failed = err
			}
		}
	}
	if !slices.Contains(from, t.node) || ctx.Err() != nil {
		return 0, failed
	}
	select {
	case h.follows <- struct{}{}:
		defer func() { <-h.follows }()
		return h.follow(ctx, t)
	default:
	}
	h.mu.Lock()
	t.following = false
	delete(h.followed, t.node)
	h.mu.Unlock()
	err := h.fetchFrom(ctx, t, t.node, nil)
	h.record(t, t.node, err)
	if err != nil {
		return 0, err
	}
	h.record(t, t.node, errTooManyFollowed)
	return 0, failed
}

// follow fetches from the node's own agent and then receives each new slot, until that fails or a
// new order arrives. It returns for how long it received new slots. The error is never nil.
func (h *Holder) follow(ctx context.Context, t *task) (time.Duration, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var began time.Time
	err := h.fetchFrom(ctx, t, t.node, func() {
		began = time.Now()
		h.metrics.transfers.WithLabelValues("ok").Inc()
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.failures, t.node)
		if len(t.reordered) > 0 {
			cancel(errReordered)
			return
		}
		h.followed[t.node] = true
		t.following, t.interrupt = true, func() { cancel(errReordered) }
	})
	if errors.Is(context.Cause(ctx), errReordered) {
		err = errReordered
	} else if err == nil {
		err = errStreamEnded
	}
	h.mu.Lock()
	if t.interrupt != nil {
		t.interrupt, t.paused = nil, time.Now()
	}
	h.checkPause(t)
	t.following = t.following && errors.Is(err, errReordered) && slices.Contains(t.from, t.node)
	if _, cut := errors.AsType[contactError](err); !cut && !errors.Is(err, errAbsent) && !errors.Is(err, errStreamEnded) && !errors.Is(err, errReordered) {
		delete(h.followed, t.node) // the agent may go on sampling
	}
	h.mu.Unlock()
	if !errors.Is(err, errReordered) && !errors.Is(err, errStreamEnded) {
		h.record(t, t.node, err)
	}
	if began.IsZero() {
		return 0, err
	}
	return time.Since(began), err
}

// checkPause ends the claim to follow if the task has not resumed in time, as when it waits for other transfers.
// Aggregators would otherwise let the node's agent exit with slots that no holder has. h.mu must be held.
func (h *Holder) checkPause(t *task) {
	if t.following && t.interrupt == nil && time.Since(t.paused) > resumeWithin {
		t.following = false
		delete(h.followed, t.node)
	}
}

// fetchFrom finds an agent in the roster and fetches from it. See [Holder.fetch] for follow.
func (h *Holder) fetchFrom(ctx context.Context, t *task, source string, follow func()) error {
	m, state := h.cfg.Lookup(identity.Agent, source)
	switch {
	case state != roster.Alive:
		return errAbsent
	case !m.Capabilities.Has(roster.CanHold):
		return errCannotGive
	}
	h.mu.Lock()
	grant := t.grant
	h.mu.Unlock()
	return h.fetch(ctx, h.store, remote{name: source, address: addressOf(m.Member)}, t.node, grant, follow)
}

// record notes the result of a transfer. A source that has delivered is not used again, unless a
// newer order names it.
func (h *Holder) record(t *task, source string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.tasks[t.node] != t || errors.Is(err, context.Canceled):
	case err == nil:
		h.metrics.transfers.WithLabelValues("ok").Inc()
		delete(h.failures, t.node)
		if len(t.reordered) == 0 {
			t.from = slices.DeleteFunc(t.from, func(name string) bool { return name == source })
		}
	case errors.Is(err, filestore.ErrNotHeld) && len(t.reordered) == 0 && h.store.Err() == nil: // the copy has expired
		h.remove(t)
	default:
		why := fmt.Sprintf("fetch from %s: %v", source, err)
		if !errors.Is(err, errAbsent) { // that is normal for a node that was removed
			h.metrics.transfers.WithLabelValues("failed").Inc()
			if h.failures[t.node] == "" {
				h.log.Info("copy not fetched", "node", t.node, "from", source, "err", err)
			}
		}
		h.failures[t.node] = why
	}
}
