package kubectl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	covered "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// namedInRemark is the number of nodes that a remark names.
const namedInRemark = 3

// A coverage is the coverage of all requests that feed a report. Only this file, lost.go and
// outage_remarks.go turn it into words.
type coverage struct {
	// current covers the newest values, and history all other data. The zero value of
	// either lacks nothing.
	current, history client.Coverage
}

// merge returns the coverage of the data of both c and other.
func (c coverage) merge(other coverage) coverage {
	return coverage{merge(c.current, other.current), merge(c.history, other.history)}
}

// merge returns a coverage in which a node is missing if it is missing in a or b. Nodes
// without names cannot be matched, so the coverage that lacks more nodes then stands for
// both.
func merge(a, b client.Coverage) client.Coverage {
	if absent(b) > absent(a) {
		a, b = b, a
	}
	if len(a.NotListed)+len(b.NotListed) == 0 {
		a.Missing = union(a.Missing, b.Missing)
	}
	a.Behind, a.BehindNotListed = union(a.Behind, b.Behind), max(a.BehindNotListed, b.BehindNotListed)
	a.Gaps, a.GapsNotListed = union(a.Gaps, b.Gaps), max(a.GapsNotListed, b.GapsNotListed)
	a.Expected = max(a.Expected, b.Expected, absent(a))
	a.Lost = covered.Merge(slices.Concat(a.Lost, b.Lost))
	a.LostNotListed = max(a.LostNotListed, b.LostNotListed)
	a.LostNodes = max(a.LostNodes, b.LostNodes, len(lostNodes(a.Lost)))
	a.FromCopies, a.KnownSince = max(a.FromCopies, b.FromCopies), max(a.KnownSince, b.KnownSince)
	a.Unwatched = covered.Merge(slices.Concat(a.Unwatched, b.Unwatched))
	a.UnwatchedNotListed = max(a.UnwatchedNotListed, b.UnwatchedNotListed)
	a.Uncollected = covered.Merge(slices.Concat(a.Uncollected, b.Uncollected))
	a.Answered, a.Complete = a.Expected-absent(a), absent(a)+a.LostNodes+len(a.Unwatched)+len(a.Uncollected) == 0
	if len(a.Unsupported) == 0 {
		a.Unsupported = b.Unsupported
	}
	a.LeftOut = slices.Concat(a.LeftOut, b.LeftOut)
	slices.Sort(a.LeftOut)
	a.LeftOut = slices.Compact(a.LeftOut)
	return a
}

// union returns the nodes of a and b, sorted by name. If both list a node, a's entry is
// used. The result is never nil, so that it is a list in JSON.
func union(a, b []client.Missing) []client.Missing {
	all := append(append([]client.Missing{}, a...), b...)
	slices.SortStableFunc(all, func(x, y client.Missing) int { return cmp.Compare(x.Node, y.Node) })
	return slices.CompactFunc(all, func(x, y client.Missing) bool { return x.Node == y.Node })
}

// absent returns the number of missing nodes, including those that are not listed.
func absent(c client.Coverage) int {
	n := len(c.Missing)
	for _, more := range c.NotListed {
		n += more
	}
	return n
}

// all returns the coverage of current values and history together.
func (c coverage) all() client.Coverage { return merge(c.current, c.history) }

// ofNodes returns the coverage of the data of the named nodes. It does not narrow a coverage
// that lacks the names of some nodes.
func (c coverage) ofNodes(names []string) coverage {
	other := func(m client.Missing) bool { return !slices.Contains(names, m.Node) }
	elsewhere := func(a covered.Absence) bool { return a.Node != "" && isNode(a.Node) && !slices.Contains(names, a.Node) }
	for _, part := range []*client.Coverage{&c.current, &c.history} {
		if len(part.NotListed)+part.BehindNotListed+part.GapsNotListed == 0 {
			part.Missing = slices.DeleteFunc(slices.Clone(part.Missing), other)
			part.Behind = slices.DeleteFunc(slices.Clone(part.Behind), other)
			part.Gaps = slices.DeleteFunc(slices.Clone(part.Gaps), other)
			if part.LostNotListed == 0 {
				part.Expected = min(part.Expected, len(names))
			}
		}
		if part.LostNotListed == 0 {
			part.Lost = slices.DeleteFunc(slices.Clone(part.Lost), elsewhere)
			part.LostNodes = len(lostNodes(part.Lost))
		}
		if part.UnwatchedNotListed == 0 {
			part.Unwatched = slices.DeleteFunc(slices.Clone(part.Unwatched), elsewhere)
		}
	}
	return c
}

// mayHide reports whether something that is not in the responses may still exist.
func (c coverage) mayHide() bool {
	all := c.all()
	return !all.Complete || len(all.Behind)+all.BehindNotListed+len(all.Gaps)+all.GapsNotListed+len(all.LeftOut) > 0
}

// checkAbsent returns an error if a node or pod that is not in the responses cannot have
// data. It returns nil if its data may only be missing.
func (c coverage) checkAbsent(kind, name string) error {
	if kind == "node" {
		for _, u := range c.all().Unsupported {
			if u.Node == name {
				return fmt.Errorf("node %s cannot run the agent: %s", name, u.Reason)
			}
		}
		c = c.ofNodes([]string{name})
	}
	if c.mayHide() {
		return nil
	}
	return absentError(fmt.Sprintf("there is no %s %s in that period; kubectl rollcall top %[1]ss lists all", kind, name))
}

// empty returns the remark about a selection without data.
func (c coverage) empty(selection, period string) string {
	if c.mayHide() {
		return fmt.Sprintf("The usage of %s %s is unknown.", selection, period)
	}
	return fmt.Sprintf("Nothing found in %s %s.", selection, period)
}

// remarks describes the missing data, and the data that the user may not see. Times are
// written in zone.
func (c coverage) remarks(zone *time.Location) (lines []string) {
	if n := absent(c.current); n > 0 {
		line := fmt.Sprintf("%d of %d nodes did not answer, or have nothing new%s.", n, c.current.Expected, listNodes(c.current.Missing, n))
		if len(c.current.Missing) > 0 {
			line += " See: kubectl rollcall missing"
		}
		lines = append(lines, line)
	}
	if n := absent(c.history); n > 0 {
		lines = append(lines, fmt.Sprintf("The history of %d of %d nodes is missing or incomplete%s.", n, c.history.Expected, listNodes(c.history.Missing, n)))
		for _, m := range c.history.Missing[:min(len(c.history.Missing), namedInRemark)] {
			if m.CopyUntil != 0 {
				lines = append(lines, fmt.Sprintf("The history of %s is from a copy, which ends at %s.", m.Node, moment(m.CopyUntil, zone)))
			}
		}
	}
	all := c.all()
	lines = append(lines, lostRemarks(all, zone)...)
	outages := extractOutages(&all)
	lines = append(lines, outageRemarks(outages, zone)...)
	lines = append(lines, unwatchedRemarks(all, zone)...)
	if len(all.Uncollected) > 0 {
		lacks := covered.Coverage{Uncollected: all.Uncollected}
		lines = append(lines, "A source is missing: "+sentence(lacks.UncollectedText()))
	}
	if n := len(all.Behind) + all.BehindNotListed; n > 0 {
		lines = append(lines, fmt.Sprintf("The kubelets of %d of %d nodes returned no samples at the end of the period%s.", n, all.Expected, listNodes(all.Behind, n)))
	}
	if n := len(all.Gaps) + all.GapsNotListed; n > 0 {
		lines = append(lines, fmt.Sprintf("The history of %d of %d nodes has gaps%s.", n, all.Expected, listNodes(all.Gaps, n)))
	}
	return append(lines, all.LeftOut...)
}

// listNodes returns a colon and the first few of total nodes. It returns "" if no node is
// listed, because the user may not see node names.
func listNodes(listed []client.Missing, total int) string {
	if len(listed) == 0 {
		return ""
	}
	var names []string
	for _, m := range listed[:min(len(listed), namedInRemark)] {
		names = append(names, m.Node+" ("+m.Outcome+")")
	}
	text := ": " + strings.Join(names, ", ")
	if rest := total - len(names); rest > 0 {
		text += fmt.Sprintf(" and %d more", rest)
	}
	return text
}

// tableRemarks describes what a table of the missing nodes of c does not show.
func tableRemarks(c client.Coverage) (lines []string) {
	if absent(c) == 0 && len(c.LeftOut) == 0 {
		lines = append(lines, fmt.Sprintf("No node is missing: all %d have new values.", c.Expected))
	}
	for outcome, n := range c.NotListed {
		lines = append(lines, fmt.Sprintf("%d more nodes are not listed: %s.", n, outcome))
	}
	slices.Sort(lines)
	return append(lines, c.LeftOut...)
}

// A verdict is the coverage of a report in JSON and YAML. Its fields mean the same as in
// [client.Coverage].
type verdict struct {
	Complete        bool              `json:"complete"`
	Missing         []client.Missing  `json:"missing"`
	NotListed       map[string]int    `json:"notListed,omitempty"`
	Behind          []client.Missing  `json:"behind,omitempty"`
	BehindNotListed int               `json:"behindNotListed,omitempty"`
	Gaps            []client.Missing  `json:"gaps,omitempty"`
	GapsNotListed   int               `json:"gapsNotListed,omitempty"`
	FromCopies      int               `json:"fromCopies,omitempty"`
	Lost            []covered.Absence `json:"lost,omitempty"`
	LostNotListed   int               `json:"lostNotListed,omitempty"`
	LostNodes       int               `json:"lostNodes,omitempty"`
	KnownSince      int64             `json:"knownSince,omitempty"`

	Unwatched          []covered.Absence `json:"unwatched,omitempty"`
	UnwatchedNotListed int               `json:"unwatchedNotListed,omitempty"`
	Uncollected        []covered.Absence `json:"uncollected,omitempty"`
}

func (v verdict) isComplete() bool { return v.Complete }

func (c coverage) verdict() verdict {
	all := c.all()
	return verdict{
		all.Complete, union(all.Missing, nil), all.NotListed, all.Behind, all.BehindNotListed, all.Gaps, all.GapsNotListed,
		all.FromCopies, all.Lost, all.LostNotListed, all.LostNodes, all.KnownSince, all.Unwatched, all.UnwatchedNotListed, all.Uncollected,
	}
}
