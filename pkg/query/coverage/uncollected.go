package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// An Uncollected is a period for which a node that responded lacks the labelled series of a source.
type Uncollected struct {
	// Source is where the agent reads the series, such as cadvisor.
	Source string `json:"source"`
	// Node is empty if the caller may not see nodes, and so is Err.
	Node string `json:"node,omitempty"`
	// From and To are in Unix seconds. To is not part of the period.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Why is the human-readable reason, with the remedy if there is one. It is the same for all nodes
	// with that cause.
	Why string `json:"why"`
	// Err is the agent's latest error, if the source failed.
	Err string `json:"error,omitempty"`
}

// MergeUncollected returns the periods sorted by source, reason, node and time. It joins those that
// differ only in time, and overlap or touch.
func MergeUncollected(all []Uncollected) (merged []Uncollected) {
	periods := map[Uncollected][]period.Period{}
	for _, u := range all {
		p := period.Period{From: u.From, To: u.To}
		u.From, u.To = 0, 0
		periods[u] = append(periods[u], p)
	}
	for u, list := range periods {
		for _, p := range period.Of(list...) {
			u.From, u.To = p.From, p.To
			merged = append(merged, u)
		}
	}
	slices.SortFunc(merged, func(x, y Uncollected) int {
		return cmp.Or(cmp.Compare(x.Source, y.Source), cmp.Compare(x.Why, y.Why), cmp.Compare(x.Node, y.Node), cmp.Compare(x.From, y.From), cmp.Compare(x.Err, y.Err))
	})
	return merged
}

// UncollectedText describes the uncollected periods in a sentence, with one clause for all nodes that
// have the same source and reason. It describes three and counts the others. It is empty if there are none.
func (c *Coverage) UncollectedText() string {
	all := MergeUncollected(cmp.Or(c.named, c).Uncollected)
	var clauses []string
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].Source == all[0].Source && all[n].Why == all[0].Why {
			n++
		}
		clauses, all = append(clauses, uncollectedClause(all[:n], c.named == nil)), all[n:]
	}
	if len(clauses) == 0 {
		return ""
	}
	if listed := 3; len(clauses) > listed {
		clauses = append(clauses[:listed], fmt.Sprintf("and %d more", len(clauses)-listed))
	}
	return "the result lacks series of " + strings.Join(clauses, "; ")
}

// uncollectedClause describes periods with the same source and reason, which are sorted by node.
func uncollectedClause(all []Uncollected, nameNodes bool) string {
	first, nodes := all[0], 1
	from, to := first.From, first.To
	for i, u := range all[1:] {
		if from, to = min(from, u.From), max(to, u.To); u.Node != all[i].Node {
			nodes++
		}
	}
	where, why := fmt.Sprintf("%d nodes", nodes), first.Why
	switch {
	case first.Node == "":
		where = "some nodes"
	case nodes == 1 && nameNodes:
		where = "node " + first.Node
	case nodes == 1:
		where = "1 node"
	case nameNodes:
		where += ", such as " + first.Node + ","
	}
	if nameNodes && first.Err != "" {
		why += " (" + first.Err + ")"
	}
	text := func(t int64) string { return time.Unix(t, 0).UTC().Format(time.RFC3339) }
	return fmt.Sprintf("source %s on %s between %s and %s: %s", first.Source, where, text(from), text(to), why)
}
