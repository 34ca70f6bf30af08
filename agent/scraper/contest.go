package scraper

import (
	"cmp"
	"slices"
)

// returningTenths weighs a refused target and its namespace. It displaces only targets that are clearly larger, so two
// targets of about the same size do not take turns.
const returningTenths = 11

// A contest decides which targets give way if one needs a larger share. While a limit is exceeded, the largest target of
// the largest namespace leaves. That namespace is the one furthest above an equal share.
//
// A claimant that wins gets its room in the same scrape, which may take a second request. If the timeout is too short for
// both, it gets the room in the next scrape. A target that is down keeps its share until it loses a contest.
type contest struct {
	claimant *account
	// entries has the claimant first, and then the others with the newest first. The first of equals leaves.
	entries []entry
}

type entry struct {
	account *account
	size    usage
}

// A loser is an entry that has left a contest. why is a [limitError].
type loser struct {
	entry
	why error
}

// newContest returns the contest for a claim. The caller holds the budget's lock while it uses the result.
func newContest(claimant *account, need usage) *contest {
	c := &contest{claimant: claimant, entries: []entry{{claimant, need}}}
	for _, a := range slices.Backward(claimant.budget.accounts) {
		if a != claimant && a.share != (usage{}) {
			c.entries = append(c.entries, entry{a, a.share})
		}
	}
	return c
}

// losers returns the targets that must give way, or the claimant's own refusal. A claimant that loses displaces no other.
func (c *contest) losers() ([]loser, error) {
	var left []loser
	for {
		full, exceeded := c.excess()
		if full == nil {
			return c.readmit(left), nil
		}
		i := c.largest(full, exceeded)
		if c.entries[i].account == c.claimant {
			return nil, full.refusal(exceeded)
		}
		left = append(left, loser{c.entries[i], full.refusal(exceeded)})
		c.entries = slices.Delete(c.entries, i, i+1)
	}
}

// readmit returns the losers that still have no room. A later one may have freed enough for an earlier one.
func (c *contest) readmit(left []loser) (rest []loser) {
	for _, l := range slices.Backward(left) {
		c.entries = append(c.entries, l.entry)
		if full, _ := c.excess(); full != nil {
			c.entries = c.entries[:len(c.entries)-1]
			rest = append(rest, l)
		}
	}
	return rest
}

// excess returns the narrowest scope of the claimant whose limit the entries exceed, or nil. No other scope has grown.
func (c *contest) excess() (*scope, part) {
	for _, s := range c.claimant.namespace.scopes {
		var total usage
		for _, e := range c.entries {
			if e.isIn(s) {
				total = total.plus(e.size)
			}
		}
		if exceeded := total.excess(s.limit); exceeded != noPart {
			return s, exceeded
		}
	}
	return nil, noPart
}

// largest returns the index of the largest target of the largest namespace in a scope, by one part of the usage.
func (c *contest) largest(in *scope, by part) int {
	targetSizes := make([]int, len(c.entries))
	namespaceSizes := map[string]int{}
	var candidates []int
	for i, e := range c.entries {
		if e.isIn(in) {
			candidates = append(candidates, i)
			targetSizes[i] = e.size.of(by)
			namespaceSizes[e.account.namespace.name] += targetSizes[i]
		}
	}
	if c.claimant.refused {
		own := c.claimant.namespace.name
		namespaceSizes[own] = namespaceSizes[own] * returningTenths / 10
		targetSizes[0] = targetSizes[0] * returningTenths / 10
	}
	namespaceSize := func(i int) int { return namespaceSizes[c.entries[i].account.namespace.name] }
	return slices.MaxFunc(candidates, func(i, j int) int {
		return cmp.Or(namespaceSize(i)-namespaceSize(j), targetSizes[i]-targetSizes[j])
	})
}

func (e entry) isIn(s *scope) bool { return slices.Contains(e.account.namespace.scopes, s) }
