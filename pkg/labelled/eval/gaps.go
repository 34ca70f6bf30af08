package eval

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Scrapes describes the scrapes that the operations of a request lack; see [Operation.Checked].
type Scrapes struct {
	// Gaps has the time without stored scrapes around the operations. A gap begins at 0, or ends at [Forever], if
	// no scrapes are known on that side.
	Gaps period.Set `json:"gaps,omitempty"`
	// Down is the part of the gaps in which the node was down. Nothing is missing there.
	Down period.Set `json:"down,omitempty"`
	// Misses has those of each operation, by its index.
	Misses map[int][]Miss `json:"misses,omitempty"`
	// Unmatched has the indexes of the operations that select no series or marker of the node; see [Operation.ReportsUnmatched].
	Unmatched []int `json:"unmatched,omitempty"`
}

// normalize repairs the sets of a decoded value, and reports whether the rest is valid.
func (s *Scrapes) normalize() bool {
	s.Gaps = validSet(s.Gaps)
	s.Down = validSet(s.Down)
	for _, misses := range s.Misses {
		if len(misses) > maxMisses+1 {
			return false
		}
		for i := range misses {
			m := &misses[i]
			m.Lacking = validSet(m.Lacking)
			m.Slight = validSet(m.Slight)
			m.Presumed = validSet(m.Presumed)
		}
	}
	return true
}

// validSet returns the valid set of some periods from the network.
func validSet(all period.Set) period.Set { return period.Of(all...).Within(period.Period{To: Forever}) }

// unrecorded is the longest time for which a running agent has not recorded its scraping yet, in seconds. It
// allows for a late tick.
const unrecorded = scrapeSlot + 5

// findGaps returns the gaps that overlap the period needed, and the periods of the agents' final batches. report
// has the collections of a wider period.
func (n *Node) findGaps(ctx context.Context, report *Report, needed period.Period) (gaps, final period.Set, _ error) {
	known, c := report.Period, report.collection(labelled.Scrape)
	gaps = n.gapsOf(&c, known, needed)
	if wider := n.reachOfGaps(gaps, known, needed); wider != known && !n.Partial {
		all, err := n.Sources.Collections(ctx, wider)
		if err != nil {
			return nil, nil, fmt.Errorf("read the periods of its scrapes: %w", err)
		}
		c = collectionOf(all, labelled.Scrape)
		gaps = n.gapsOf(&c, wider, needed)
	}
	return gaps, c.Final, nil
}

// endsCleanly reports whether the stored scrapes that end at some time end with an agent's final batch. final has the
// periods of those batches.
func endsCleanly(final period.Set, end int64) bool {
	return final.Contains(period.Set{{From: end - 1, To: end}})
}

// gapsOf returns the gaps that overlap the period needed, given the collection of the period known.
func (n *Node) gapsOf(c *labelled.Collection, known, needed period.Period) period.Set {
	stored := c.Stored.Within(known)
	end := stored.Bounds().To
	stopped := endsCleanly(c.Final, end)
	if running := !n.Copy && !stopped && time.Now().Unix()-end <= unrecorded; running {
		stored = stored.Union(period.Set{{From: end, To: Forever}})
	}
	return overlapping(period.Set{{To: Forever}}.Subtract(stored), needed)
}

// slotsOfCrashes returns the first slot of each gap that has ended, and that no final batch precedes. The agent may have
// scraped until its next batch was due.
func slotsOfCrashes(gaps, final period.Set) (slots period.Set) {
	for _, gap := range gaps {
		isBetweenRuns := gap.From > 0 && gap.To != Forever
		if isBetweenRuns && !endsCleanly(final, gap.From) {
			slots = append(slots, period.Period{From: gap.From, To: min(gap.From+scrapeSlot, gap.To)})
		}
	}
	return slots
}

// reachOfGaps returns a period in which the ends of some gaps are likely to lie. An agent scrapes while it takes samples,
// whose periods are known without reading any block.
func (n *Node) reachOfGaps(gaps period.Set, known, needed period.Period) period.Period {
	if len(gaps) == 0 {
		return known
	}
	margin := seconds(labelled.ScrapedLifetime)
	if earlier := n.Sampled.Within(period.Period{To: needed.From}); gaps[0].From == 0 && len(earlier) > 0 {
		known.From = min(known.From, earlier.Bounds().To-margin)
	}
	if later := n.Sampled.Within(period.Period{From: needed.To, To: Forever}); gaps.Bounds().To == Forever && len(later) > 0 {
		known.To = max(known.To, later[0].From+margin)
	}
	return known
}

// overlapping returns the whole periods of a set that overlap p.
func overlapping(all period.Set, p period.Period) period.Set {
	first := slices.IndexFunc(all, func(q period.Period) bool { return q.To > p.From })
	if first < 0 {
		return nil
	}
	end := first
	for end < len(all) && all[end].From < p.To {
		end++
	}
	return all[first:end:end]
}
