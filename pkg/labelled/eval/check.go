package eval

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxMisses limits the targets that a node names for an operation. The others are one [coverage.AnyTarget].
	maxMisses = 64
	// maxBrief limits the series that wait for the intervals of their targets, to about 4 MiB.
	maxBrief = 8192
	// maxMissPeriods limits each set of a miss. A longer one is replaced by its bounds.
	maxMissPeriods = 16
	// beforeGap and afterGap are the time around a gap in which its series are read. The first shows the interval
	// of the slowest series that results can have, and the second whether it has continued.
	beforeGap, afterGap = 2 * labelled.ScrapedLifetime, labelled.ScrapedLifetime + resumeWithin
)

// A check finds the scrapes that one operation lacks on a node.
type check struct {
	*Operation
	node *Node
	// gaps are those that overlap the operation, and down their part in which the node was down.
	gaps, down period.Set
	changes    map[targets.Instance]targetChanges

	misses []Miss
	index  map[missKey]int
	// ends, catchUps and moves are those of the operation's amendment.
	ends     map[uint64][]int64
	catchUps map[uint64][]catchUp
	moves    map[uint64][]span
}

type missKey struct {
	coverage.Target
	why string
}

// run sets the misses and the ends, given the node's collection of scrapes.
func (c *check) run(ctx context.Context, scrapes *labelled.Collection) error {
	if err := c.readMarkers(ctx, scrapes); err != nil {
		return err
	}
	c.presumeUnreadable()
	if !c.IsListing() {
		if err := c.readAroundGaps(ctx); err != nil {
			return err
		}
	}
	for i := range c.misses {
		m := &c.misses[i]
		for _, set := range []*period.Set{&m.Lacking, &m.Slight, &m.Presumed} {
			if len(*set) > maxMissPeriods {
				*set = period.Set{set.Bounds()}
				m.Coarse = true
			}
		}
	}
	return nil
}

// checkedPeriod returns the time whose gaps concern the operation. A scrape outside the schedule follows its gap.
func (o *Operation) checkedPeriod() period.Period {
	p := o.Period()
	if o.extrapolates() {
		p.From -= seconds(resumeWithin)
	}
	return p
}

// record merges a miss with the others of its target and reason.
func (c *check) record(m Miss) {
	if m.IsEmpty() {
		return
	}
	key := missKey{m.Target, m.Why}
	if _, known := c.index[key]; !known && len(c.misses) >= maxMisses {
		key = missKey{Target: coverage.AnyTarget()}
	}
	i, known := c.index[key]
	if !known {
		i = len(c.misses)
		c.index[key] = i
		c.misses = append(c.misses, Miss{Target: key.Target, Why: m.Why, Unseen: m.Unseen && key.Target == m.Target})
	}
	merged := &c.misses[i]
	merged.Lacking = merged.Lacking.Union(m.Lacking)
	merged.Slight = merged.Slight.Union(m.Slight)
	merged.Presumed = merged.Presumed.Union(m.Presumed)
}

// presumeUnreadable records the gaps whose series are not read, as far as they could change the result.
func (c *check) presumeUnreadable() {
	p := c.Period()
	for _, gap := range c.gaps {
		hidesAll := c.IsListing() && gap.From <= p.From && gap.To >= p.To
		if hidesAll || c.node.Partial && gap.From == 0 {
			c.record(Miss{Target: coverage.AnyTarget(), Presumed: period.Of(gap).Within(p).Subtract(c.down)})
		}
	}
}

// readAroundGaps checks the selected series around each gap.
func (c *check) readAroundGaps(ctx context.Context) error {
	var around []period.Period
	for _, gap := range c.gaps {
		if gap.From == 0 {
			gap.From = gap.To
		} else if gap.To == Forever {
			gap.To = gap.From
		}
		if gap.From != Forever {
			around = append(around, period.Period{From: gap.From - seconds(beforeGap), To: gap.To + seconds(afterGap)})
		}
	}
	for _, p := range period.Of(around...) {
		if err := c.checkSeries(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// checkSeries checks the selected series of a period. One with too few points takes the interval of its target.
func (c *check) checkSeries(ctx context.Context, p period.Period) error {
	gaps := overlapping(c.gaps, p)
	var brief []*seriesCheck
	err := c.node.scan(ctx, c.node.Sources, c.Operation, p.From*1000, p.To*1000, func(s *labelled.Series) error {
		c.node.matched = true
		one := newSeriesCheck(c, s, gaps)
		if one.measured || len(brief) == maxBrief {
			c.record(one.run())
			return nil
		}
		one.series = &labelled.Series{Labels: s.Labels, Points: slices.Clone(s.Points)}
		brief = append(brief, one)
		return nil
	})
	if err != nil || len(brief) == 0 {
		return err
	}
	intervals, err := c.readIntervals(ctx, p, gaps)
	if err != nil {
		return err
	}
	for _, one := range brief {
		if interval, ok := intervals[targets.InstanceOf(one.series.Labels)]; ok {
			one.interval = interval
			one.measured = true
		}
		c.record(one.run())
	}
	return nil
}

// readIntervals returns the longest interval that the series up of each instance show, in milliseconds. It may find
// none with [Node.Partial], and a brief series that has ended in a gap then keeps a warning for its lifetime.
func (c *check) readIntervals(ctx context.Context, p period.Period, gaps period.Set) (map[targets.Instance]int64, error) {
	intervals := map[targets.Instance]int64{}
	all := selectionOf(targets.Up, p.From*1000, p.To*1000)
	err := c.node.scan(ctx, c.node.Sources, &all, all.Start, all.End, func(s *labelled.Series) error {
		if up := newSeriesCheck(c, s, gaps); up.measured {
			instance := targets.InstanceOf(s.Labels)
			intervals[instance] = max(intervals[instance], up.interval)
		}
		return nil
	})
	return intervals, err
}

// selectionOf returns the operation that selects all scraped series of a metric from start through end, in Unix milliseconds.
func selectionOf(metric string, start, end int64) Operation {
	return Operation{
		Kind: Select, Scraped: true, Matchers: model.Matchers{model.Equal(model.NameLabel, metric)}, Start: start, End: end,
		Scope: Scope{AllNamespaces: true, Nodes: true}, Sources: []labelled.Source{labelled.Scrape},
	}
}

// readMarkers records the scrapes that the agent has omitted or discarded.
func (c *check) readMarkers(ctx context.Context, scrapes *labelled.Collection) error {
	// A marker's points since the last batch of a run are in no record.
	written := slices.Clone(scrapes.Dropped[targets.MarkerMetric])
	for _, gap := range c.gaps {
		written = append(written, period.Period{From: gap.From, To: gap.From + scrapeSlot})
	}
	now := time.Now().Unix()
	written = append(written, period.Period{From: now - unrecorded, To: now + 1})
	for i := range written {
		written[i].From -= labelled.MaxSkew
		written[i].To += labelled.MaxSkew
	}
	needed := c.Period()
	needed.From -= seconds(labelled.ScrapedLifetime)
	for _, p := range period.Of(written...).Within(needed) {
		all := selectionOf(targets.MarkerMetric, p.From*1000, p.To*1000)
		err := c.node.scan(ctx, c.node.Sources, &all, all.Start, all.End, func(marker *labelled.Series) error {
			c.addMarker(marker)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *check) addMarker(marker *labelled.Series) {
	outline, why := targets.ParseMarker(marker.Labels)
	m, selected := c.MissOf(outline)
	if !selected {
		return
	}
	c.node.matched = true
	m.Why = why
	changes := c.changes[targets.InstanceOf(outline.Labels)]
	var lapses []lapse
	for i, p := range marker.Points {
		if p.IsStale() || changes.isElsewhere(p.T) {
			continue
		}
		// The next point is stored when its scrape has ended.
		interval := min(time.Duration(p.V)*time.Second, maxInterval)
		until := p.T + (interval + min(interval, targets.MaxTimeout)).Milliseconds()
		if i+1 < len(marker.Points) {
			until = min(until, marker.Points[i+1].T)
		}
		if last := len(lapses) - 1; last >= 0 && lapses[last].until == p.T {
			lapses[last].until = until
		} else {
			lapses = append(lapses, lapse{due: p.T, until: until})
		}
	}
	for _, l := range lapses {
		m.add(c.Operation, l)
	}
	c.record(m)
}
