package ring

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxAwait limits the wait in Await. Aggregators allow a node 1.5 s.
const maxAwait = time.Second

// Latest returns the slot appended last, in Unix seconds, and its samples. The caller must not
// modify them. ok is false if the ring is empty, as at an agent's first start.
func (r *Ring) Latest() (slot int64, scrape model.Scrape, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		return 0, model.Scrape{}, false
	}
	if len(r.latest.scrape.Groups) == 0 { // the open block is from the previous run
		return r.open.latest()
	}
	return r.latest.slot, r.latest.scrape, true
}

// Scrape returns the newest slot at or before to, in Unix seconds, and its samples as they were
// appended. Only the last two slots appended since Open are available. For others, ok is false, and
// the caller can use [Ring.Chunks].
func (r *Ring) Scrape(to int64) (slot int64, scrape model.Scrape, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.latest
	if a.slot > to {
		a = r.before
	}
	return a.slot, a.scrape, len(a.scrape.Groups) > 0 && a.slot <= to
}

// Await waits for a slot that is probably being sampled now, at most until the slot is late. It
// returns at once if the previous slot has no sample, or if the caller's clock is more than a
// second ahead.
func (r *Ring) Await(ctx context.Context, slot int64) {
	left := time.Until(model.VisibleFrom(slot, r.cfg.Resolution))
	r.mu.Lock()
	next, sampledLast := r.next, r.latest.slot == slot-int64(r.cfg.Resolution/time.Second)
	r.mu.Unlock()
	if left <= 0 || left > 2*maxAwait || !sampledLast {
		return
	}
	select {
	case <-next:
	case <-time.After(min(left, maxAwait)):
	case <-ctx.Done():
	}
}

// Late reports whether a slot was appended at or after [model.VisibleFrom]. It covers only the last
// two slots appended since Open.
func (r *Ring) Late(slot int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest.late && r.latest.slot == slot || r.before.late && r.before.slot == slot
}
