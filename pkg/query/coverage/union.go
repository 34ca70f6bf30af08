package coverage

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A Union combines the coverages of several queries whose results make up one result. The zero
// Union is complete. It is not safe for concurrent use.
type Union struct {
	// Tolerance is the age up to which a [Stale] node does not count as missing.
	Tolerance time.Duration
	// OfParts is set if the queries cover consecutive parts of one period.
	OfParts bool

	nodes                 nodeSet
	expected              int // the largest count, for coverages without Nodes
	missing, behind, gaps map[string]Missing
	gapPeriods            period.Set
	lost                  absenceSet
	unwatched             absenceSet
	uncollected           absenceSet
	fromCopies            int // the largest count
	knownSince            int64
	hidden, provisional   bool
}

// An absenceSet has each absence once, although many queries may report it.
type absenceSet map[Absence]bool

func (s absenceSet) add(all []Absence) {
	for _, a := range all {
		s[a] = true
	}
}

func (s absenceSet) merged() []Absence { return Merge(slices.Collect(maps.Keys(s))) }

// Add adds a coverage. If its nodes are hidden, so are those of the union.
func (u *Union) Add(c *Coverage) {
	if u.missing == nil {
		u.missing = map[string]Missing{}
		u.behind = map[string]Missing{}
		u.gaps = map[string]Missing{}
		u.lost = absenceSet{}
		u.unwatched = absenceSet{}
		u.uncollected = absenceSet{}
	}
	if c.named != nil {
		c, u.hidden = c.named, true
	}
	u.expected = max(u.expected, c.Expected)
	u.fromCopies = max(u.fromCopies, c.FromCopies)
	u.knownSince = max(u.knownSince, c.KnownSince)
	u.provisional = u.provisional || c.Provisional
	u.nodes.addAll(c.Nodes)
	for _, l := range c.Lost {
		u.nodes.add(l.Node)
	}
	u.lost.add(c.Lost)
	if len(c.GapPeriods) > 0 {
		u.gapPeriods = u.gapPeriods.Union(c.GapPeriods)
	}
	u.unwatched.add(c.Unwatched)
	u.uncollected.add(c.Uncollected)
	for _, m := range c.Missing {
		m.Partly = m.Partly || u.OfParts
		if m.Outcome != Stale || m.Age > u.Tolerance {
			u.nodes.add(m.Node)
			u.missing[m.Node] = m
		}
	}
	for _, m := range c.Behind {
		u.nodes.add(m.Node)
		u.behind[m.Node] = m
	}
	for _, m := range c.Gaps {
		u.nodes.add(m.Node)
		m.GapEnd = max(m.GapEnd, u.gaps[m.Node].GapEnd)
		u.gaps[m.Node] = m
	}
}

// Clone returns a union that is not affected by later additions to u.
func (u *Union) Clone() Union {
	c := *u
	c.nodes = u.nodes.clone()
	c.missing = maps.Clone(u.missing)
	c.behind = maps.Clone(u.behind)
	c.gaps = maps.Clone(u.gaps)
	c.lost = maps.Clone(u.lost)
	c.unwatched = maps.Clone(u.unwatched)
	c.uncollected = maps.Clone(u.uncollected)
	return c
}

// Bytes estimates the memory of the union.
func (u *Union) Bytes() int64 {
	// Bytes for each entry, including the spare room of the maps.
	const missingBytes, absenceBytes = 320, 416
	missing := len(u.missing) + len(u.behind) + len(u.gaps)
	absences := len(u.lost) + len(u.unwatched) + len(u.uncollected)
	return int64(u.nodes.bytes() + missing*missingBytes + absences*absenceBytes)
}

// Coverage returns the union, without Asked. The nodes that lack samples are sorted by name.
// Each is in the first of Missing, Behind and Gaps that applies to it. Lost, unwatched and
// uncollected periods are merged.
func (u *Union) Coverage() Coverage {
	listed := map[string]bool{}
	list := func(nodes map[string]Missing) (all []Missing) {
		for _, node := range slices.Sorted(maps.Keys(nodes)) {
			if !listed[node] {
				listed[node] = true
				all = append(all, nodes[node])
			}
		}
		return all
	}
	nodes := u.nodes.sorted()
	c := Coverage{Expected: max(u.expected, len(nodes)), Nodes: nodes, Missing: list(u.missing), Behind: list(u.behind), Gaps: list(u.gaps)}
	c.Answered = c.Expected - len(c.Missing)
	if len(u.gapPeriods) > 0 {
		c.AddGapPeriods(u.gapPeriods...)
	}
	c.Lost = u.lost.merged()
	c.FromCopies = u.fromCopies
	c.KnownSince = u.knownSince
	c.Provisional = u.provisional
	c.Unwatched = u.unwatched.merged()
	c.Uncollected = u.uncollected.merged()
	if u.hidden {
		c.HideNodes()
	}
	return c
}

// ParseShare parses the share of the expected nodes that a result must cover: "allow" is 0,
// "deny" is 1, and "min:0.99" is 0.99.
func ParseShare(s string) (share float64, ok bool) {
	switch s {
	case "allow":
		return 0, true
	case "deny":
		return 1, true
	}
	number, ok := strings.CutPrefix(s, "min:")
	share, err := strconv.ParseFloat(number, 64)
	return share, ok && err == nil && share >= 0 && share <= 1
}
