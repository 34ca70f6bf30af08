package top

import (
	"maps"
	"slices"
)

// A node rarely has two pods of one group, so the curves of all groups are as large as the curves of all pods. With a
// shortlist, all nodes send only synopses, which bound each score. Only the groups that may be listed get their curves.

// MaxNamedGroups limits [Operation.Groups], which each node receives whole. If more are needed, nodes send all their groups.
const MaxNamedGroups = 300

// A shortlist opens the groups of a merger that may be listed.
type shortlist struct {
	*merger
	run Runner
	// candidates holds the groups that are not open.
	candidates map[key]*candidate
}

// usesShortlist reports whether the first run requests synopses.
func (r *Request) usesShortlist() bool {
	return r.Shortlist && r.Of.grouped() && r.Limit > 0 && !r.MeansOnly
}

// fetch sets the sum, opens the groups that may be listed, and counts the others.
func (l *shortlist) fetch() error {
	if err := l.fetchSynopses(); err != nil {
		return err
	}
	if err := l.fetchGroups(l.favorites); err != nil {
		return err
	}
	// The curves show what the favorites score at least. Usually, no other bound reaches that.
	if err := l.fetchGroups(l.rivals); err != nil {
		return err
	}
	var bytes int64
	for _, c := range l.candidates {
		bytes += c.size()
		if l.listed(&c.summary) {
			l.total++
		}
	}
	return l.reserve(-bytes)
}

// fetchSynopses sets the sum and the candidates.
func (l *shortlist) fetchSynopses() error {
	o := &Operation{Request: *l.Request, Bounds: true, Synopses: true}
	for _, order := range l.orders() {
		if order.ordersByExtremes() {
			o.MaximaOf = append(o.MaximaOf, order.Sort.metric())
		}
	}
	return l.run(o, nil, func(node string, record []byte) error {
		s, err := l.read(record)
		if err != nil {
			return err
		}
		if s.name == "" {
			return l.addSummary(node, s)
		}
		lacksBounds := false
		if !s.isSynopsis { // The agent is of an earlier release.
			lacksBounds = s.lacksBounds()
			o.toSynopsis(s)
		}
		return l.addSynopsis(node, s, lacksBounds)
	})
}

func (l *shortlist) addSynopsis(node string, synopsis *summary, lacksBounds bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lacksBounds = l.lacksBounds || lacksBounds
	var before int64
	c := l.candidates[synopsis.key]
	if c == nil {
		c = &candidate{summary: summary{key: synopsis.key}}
		l.candidates[synopsis.key] = c
	} else {
		before = c.size()
	}
	c.add(node, synopsis, l.needsLows())
	return l.reserve(c.size() - before)
}

// scoredCandidates returns the candidates that are items, each with the upper bound of its score.
func (l *shortlist) scoredCandidates(order *Request) (all []*summary) {
	for _, c := range l.candidates {
		if l.listed(&c.summary) {
			c.score = c.highestScore(order)
			all = append(all, &c.summary)
		}
	}
	return all
}

// favorites returns the candidates with the highest bounds.
func (l *shortlist) favorites(order *Request) []*summary {
	best, _ := order.best(l.scoredCandidates(order))
	return best
}

// rivals returns the candidates that may displace an open group.
func (l *shortlist) rivals(order *Request) []*summary {
	open := l.listedGroups()
	for _, g := range open {
		g.score = l.lowestScore(order, g)
	}
	best, _ := order.best(open)
	candidates := l.scoredCandidates(order)
	if len(best) < order.Limit { // There are no more groups, or the nodes of a favorite have failed.
		return candidates
	}
	last := best[len(best)-1]
	return slices.DeleteFunc(candidates, func(c *summary) bool { return compareScored(c, last) > 0 })
}

// lowestScore returns a lower bound of the score of an open group.
func (l *shortlist) lowestScore(order *Request, g *summary) float64 {
	if !order.ordersByExtremes() {
		return order.score(g)
	}
	estimate := *g
	t := &estimate.tracks[order.Sort.metric()]
	peakOfOneNode := t.peak
	l.summarizeBuckets(t)
	if !l.lacksBounds {
		t.peak = max(t.peak, peakOfOneNode)
	}
	return order.score(&estimate)
}

// fetchGroups opens the candidates that choose returns for any order, and fetches their curves and bounds in one run.
func (l *shortlist) fetchGroups(choose func(order *Request) []*summary) error {
	chosen := map[key]*candidate{}
	for _, order := range l.orders() {
		for _, s := range choose(order) {
			chosen[s.key] = l.candidates[s.key]
		}
	}
	names := map[string]bool{}
	nodes := map[string]bool{}
	for k, c := range chosen {
		names[k.text()] = true
		for _, node := range c.nodes {
			nodes[node] = true
		}
		if err := l.openGroup(c); err != nil {
			return err
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	o := &Operation{Request: *l.Request, Bounds: true}
	if len(names) <= MaxNamedGroups {
		o.Groups = slices.Sorted(maps.Keys(names))
	}
	return l.run(o, slices.Sorted(maps.Keys(nodes)), func(node string, record []byte) error {
		s, err := l.read(record)
		if err != nil || chosen[s.key] == nil {
			return err
		}
		s.restarts = 0 // See openGroup.
		s.oomKills = 0
		return l.addSummary(node, s)
	})
}

// openGroup replaces a candidate with an open group without samples. The group keeps what the logs have reported, because
// the nodes without samples of it get no further request.
func (l *shortlist) openGroup(c *candidate) error {
	g := &summary{key: c.key, restarts: c.restarts, oomKills: c.oomKills, exists: c.exists}
	delete(l.candidates, c.key)
	l.open[c.key] = g
	return l.reserve(g.size() - c.size())
}
