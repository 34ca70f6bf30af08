package scraper

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// roomTenths is the part of a limit up to which caches may grow during scrapes. The excess lets a scrape near the limit
// keep its new series until its size is known. They are stored only if [account.claim] then succeeds.
const roomTenths = 11

// An account is the part of the budget that one target has. It is safe for concurrent use.
type account struct {
	budget    *budget
	namespace *namespaceBudget

	// The budget's lock guards the rest.

	// used measures the target's cache. share is what the target may store.
	used, share usage
	// refused is set from the loss of the share to the next successful claim.
	refused bool
	// displaced is why another target has taken the share since the last call of watch, or nil.
	displaced error
	// blameless is set if that target is of another namespace. The series that end then do not count as replaced.
	blameless bool
	interrupt context.CancelCauseFunc
}

// watch returns a context that ends once another target takes the share. Its cause is then a [limitError], and the caller
// must empty the cache and call watch again.
func (a *account) watch(ctx context.Context) context.Context {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.displaced = nil
	a.blameless = false
	ctx, a.interrupt = context.WithCancelCause(ctx)
	return ctx
}

// limits returns the limits that apply to the target.
func (a *account) limits() targets.SeriesLimits {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	room := func(s *scope) int { return s.limit.series - s.charged.series }
	shared := &b.node
	if a.namespace.confined && room(&b.confined) < room(shared) {
		shared = &b.confined
	}
	own := b.node.limit.series
	for _, s := range a.namespace.scopes {
		own = min(own, s.limit.series)
	}
	return targets.SeriesLimits{Namespace: own, Node: shared.limit.series, NodeSeries: shared.charged.series}
}

// charge returns the memory that the target has or may take at any time. The caller holds the budget's lock.
func (a *account) charge() usage { return a.used.atLeast(a.share) }

// set changes the account and the sums that include it. The caller holds the budget's lock.
func (a *account) set(used, share usage) {
	n := a.namespace
	n.shares = n.shares.plus(share).minus(a.share)
	before := a.charge()
	a.used = used
	a.share = share
	for _, s := range n.scopes {
		s.charged = s.charged.plus(a.charge()).minus(before)
	}
}

// grow adds to the usage, and reports whether that was allowed. It never displaces another target, because the size of
// a response is unknown until its end.
func (a *account) grow(more usage) bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	used := a.used.plus(more)
	added := used.atLeast(a.share).minus(a.charge())
	lacksRoom := func(s *scope) bool {
		// A part that does not grow may be exceeded, until a displaced target has emptied its cache.
		room := s.limit.tenths(roomTenths).atLeast(s.charged)
		return s.charged.plus(added).exceeds(room)
	}
	// A share may come from an estimate, and must suffice while other caches fill the room.
	nearShare := !used.exceeds(a.share.tenths(roomTenths))
	if !nearShare && slices.ContainsFunc(a.namespace.scopes, lacksRoom) || a.churnError() != nil {
		return false
	}
	a.set(used, a.share)
	return true
}

// shrinkTo lowers the usage. stored is set if the series that leave were stored, and so count as replaced.
func (a *account) shrinkTo(rest usage, stored bool) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if stored && !a.blameless {
		a.namespace.currentChurn().add(a, a.used.minus(rest))
	}
	a.set(rest, a.share)
}

// release gives up all series and the share.
func (a *account) release() {
	a.shrinkTo(usage{}, true)
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.set(usage{}, usage{})
}

// claim sets the share to the usage, plus that of the series for which the cache had no room. It displaces other
// targets if they lose the [contest]. Otherwise the account loses its share, and the error is a [limitError].
func (a *account) claim(uncached usage) error {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if a.displaced != nil {
		return a.displaced
	}
	need := a.used.plus(uncached)
	var losers []loser
	var err error
	if uncached != (usage{}) {
		err = a.churnError()
	}
	if err == nil && need.exceeds(a.share) {
		losers, err = newContest(a, need).losers()
	}
	a.refused = err != nil
	if err != nil {
		a.set(a.used, usage{})
		return err
	}
	for _, l := range losers {
		l.account.displace(a, l.why)
	}
	grows := need.exceeds(a.share)
	a.set(a.used, need)
	if grows {
		for _, s := range a.namespace.scopes {
			a.makeRoom(s)
		}
	}
	a.namespace.currentChurn().observe(a.namespace.shares)
	return nil
}

// makeRoom interrupts the scrapes that are furthest beyond their shares, until the caches of a scope fit into its room.
// A response that stalls would otherwise keep its memory beside the new share. The caller holds the budget's lock.
func (a *account) makeRoom(s *scope) {
	for {
		var total usage
		var others []*account
		for _, other := range a.budget.accounts {
			if other.displaced != nil || !slices.Contains(other.namespace.scopes, s) {
				continue
			}
			total = total.plus(other.charge())
			if other != a {
				others = append(others, other)
			}
		}
		exceeded := total.excess(s.limit.tenths(roomTenths))
		if exceeded == noPart || len(others) == 0 {
			return
		}
		beyondShare := func(o *account) int { return o.used.minus(o.share.tenths(roomTenths)).of(exceeded) }
		furthest := slices.MaxFunc(others, func(x, y *account) int { return beyondShare(x) - beyondShare(y) })
		if beyondShare(furthest) <= 0 {
			return
		}
		furthest.displace(a, s.refusal(exceeded))
	}
}

// displace takes the share away, in favour of another account. The caller holds the budget's lock.
func (a *account) displace(by *account, why error) {
	a.blameless = by.namespace.name != a.namespace.name
	a.set(a.used, usage{})
	a.refused = true
	a.displaced = why
	a.interrupt(why)
}

func (a *account) isRefused() bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.refused
}

// neverFits reports whether some series exceed one of the target's limits by themselves.
func (a *account) neverFits(u usage) bool {
	return slices.ContainsFunc(a.namespace.scopes, func(s *scope) bool { return u.exceeds(s.limit) })
}
