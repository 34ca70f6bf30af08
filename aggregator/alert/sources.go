package alert

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A lackingSource has the nodes that lack a source in some part of a query's period, and those that lack it at its end.
type lackingSource struct {
	ever, now map[string]bool
	why       string
}

// sourcesOff returns the sources of which no node that responded has series at time t.
func sourcesOff(c *coverage.Coverage, t time.Time) (off []promql.Lack) {
	sources := map[string]*lackingSource{}
	for _, u := range c.Uncollected {
		if u.OfTarget() {
			continue
		}
		s := sources[u.Source]
		if s == nil {
			s = &lackingSource{ever: map[string]bool{}, now: map[string]bool{}}
			sources[u.Source] = s
		}
		s.ever[u.Node] = true
		if u.To >= t.Add(-current).Unix() {
			s.now[u.Node] = true
			s.why = u.Why
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		s := sources[name]
		// A node that has left is read from a copy, and lacks the source only until its end.
		lacking := min(len(s.ever), len(s.now)+c.FromCopies)
		if len(s.now) > 0 && lacking >= c.Answered-len(c.Behind) {
			off = append(off, promql.Lack{Name: "source " + name, Why: s.why})
		}
	}
	return off
}
