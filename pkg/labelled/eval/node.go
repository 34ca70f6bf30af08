package eval

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Node runs operations on the series of one node.
type Node struct {
	Name string
	// Sources reads the series of the node's sources. It is nil if there are none.
	Sources labelled.Reader
	// Summary has the samples of the kubelet's summary. It is nil if there are none.
	Summary summary.History
	// Log is the part of the node's change log that [Request.LogFilter] selects.
	Log state.Log
	// ReadLog, if not nil, reads the node's stored change log for [Ratio.States].
	ReadLog func(*state.Filter) (state.Log, error)
	// Resolution is the node's current sampling interval. Stored series may have had others.
	Resolution time.Duration
	// Sampled is the time for which the node has samples of the kubelet's summary. Only there does the
	// lack of a source count.
	Sampled period.Set
	// Copy is set if the series are those of a copy on another node.
	Copy bool
	// Partial is set if Sources has only the result of [Operation.Inputs].
	Partial bool
	// Rollups, if not nil, lets operations with long windows reuse the work of earlier ones.
	Rollups *RollupCache
	// Progress, if not nil, is called for each series that is read.
	Progress func()

	// storedReach is the longest [Lifetime] among the collections of the request that is running.
	storedReach time.Duration
	// collections are those of the request that is running.
	collections []labelled.Collection
	// vacancies are those of the request that is running.
	vacancies period.Set
	// unsaved is the time of that request whose scrapes a crash or a power loss may have taken.
	unsaved period.Set
	// origins are those of the operation that is running.
	origins originSet
	// matched is set once that operation has selected a series or a marker.
	matched bool
	// amendment is that of the operation that is running, if it has [Operation.Checked].
	amendment amendment

	summaryBuffer summary.Buffer
}

// Run runs a valid request, and calls yield with each record and the index of its operation. The bytes
// are valid until yield returns.
func (n *Node) Run(ctx context.Context, r *Request, yield func(operation int, record []byte) error) (Report, error) {
	report, err := n.report(ctx, r)
	if err != nil {
		return Report{}, err
	}
	if n.Rollups != nil {
		n.Rollups.expire()
	}
	n = n.withStoredReach(report.Collections)
	n.vacancies = overlapping(validSet(r.Vacancies), r.Period(n.Resolution))
	if err := n.beginChecks(ctx, r, &report); err != nil {
		return Report{}, err
	}
	run := n.runOperation
	if r.Shared {
		run = newSharing(n).runOperation
	}
	ratios := newRatioFilter(n, r, yield)
	for i := range r.Operations {
		if err := run(ctx, r, i, &report, func(record []byte) error { return ratios.add(i, record) }); err != nil {
			return Report{}, err
		}
	}
	return report, ratios.flush()
}

// runOperation runs the operation with the index i, and adds to the report.
func (n *Node) runOperation(ctx context.Context, r *Request, i int, report *Report, yield func(record []byte) error) (err error) {
	n.matched = false
	if err := n.checkScrapes(ctx, r, i, report); err != nil {
		return err
	}
	var record []byte
	o := &r.Operations[i]
	switch {
	case o.OnlyEnabled && len(report.Disabled(o)) > 0:
		report.Skipped = append(report.Skipped, i)
	case o.Kind == Aggregate:
		n.origins = originSet{}
		err = n.Aggregate(ctx, o, r.Ended, func(part *Group) error {
			record = appendGroup(record[:0], o, part)
			return yield(record)
		})
		report.setOrigins(i, slices.DeleteFunc(n.origins.sorted(), o.Subset.excepts))
	case o.Kind == Names || o.Kind == LabelNames:
		err = n.names(ctx, o, func(names labels.Labels) error {
			record = appendSeries(record[:0], &labelled.Series{Labels: names})
			return yield(record)
		})
	default:
		err = n.selectSeries(ctx, o.extended(n.storedReach), r.Ended, func(s *labelled.Series) error {
			record = appendSeries(record[:0], s)
			if o.InputReach > 0 {
				record = appendIntervals(record, s.Intervals)
			}
			return yield(record)
		})
	}
	if err == nil && !n.matched && report.Scrapes != nil && o.ReportsUnmatched() {
		report.Scrapes.Unmatched = append(report.Scrapes.Unmatched, i)
	}
	return err
}

// beginChecks sets the gaps of the report, if the request has an operation with [Operation.Checked].
func (n *Node) beginChecks(ctx context.Context, r *Request, report *Report) error {
	needed := r.checkedPeriod()
	if needed.Empty() {
		return nil
	}
	if n.Sources == nil {
		n.Sources = new(Memory)
	}
	gaps, final, err := n.findGaps(ctx, report, needed)
	n.unsaved = slotsOfCrashes(gaps, final).Union(validSet(r.Outage.Unsynced))
	report.Scrapes = &Scrapes{Gaps: gaps, Down: r.Outage.within(gaps, final), Misses: map[int][]Miss{}}
	return err
}

// checkScrapes adds the misses of the operation with an index to the report, and sets its amendment.
func (n *Node) checkScrapes(ctx context.Context, r *Request, operation int, report *Report) error {
	n.amendment = amendment{}
	o := &r.Operations[operation]
	if !o.Checked || report.Scrapes == nil {
		return nil
	}
	c := check{
		Operation: o, node: n, gaps: overlapping(report.Scrapes.Gaps, o.checkedPeriod()), down: report.Scrapes.Down,
		changes: changesByInstance(r.Outage.Changes),
		index:   map[missKey]int{}, ends: map[uint64][]int64{}, catchUps: map[uint64][]catchUp{}, moves: map[uint64][]span{},
	}
	if err := c.run(ctx, new(report.collection(labelled.Scrape))); err != nil {
		return err
	}
	if len(c.misses) > 0 {
		report.Scrapes.Misses[operation] = c.misses
	}
	n.amendment = amendment{down: c.down, targets: r.Outage.Targets, ends: c.ends, catchUps: c.catchUps, moves: c.moves}
	return nil
}

// withStoredReach returns a copy of the node that has the collections of a request, and that reads far enough
// back for the longest of their intervals.
func (n *Node) withStoredReach(collections []labelled.Collection) *Node {
	own := *n
	own.collections = collections
	for _, c := range collections {
		own.storedReach = max(own.storedReach, Lifetime(c.Interval))
	}
	return &own
}

// report describes the input of a request.
func (n *Node) report(ctx context.Context, r *Request) (Report, error) {
	report := Report{Watched: n.Log.Watched}
	if !r.ReadsSources() {
		return report, nil
	}
	report.Period = r.Period(n.Resolution)
	report.Sampled = n.Sampled.Within(report.Period)
	report.Resolution, report.Copy = n.Resolution, n.Copy
	if n.Sources == nil {
		return report, nil
	}
	all, err := n.Sources.Collections(ctx, report.Period)
	if err != nil {
		return Report{}, fmt.Errorf("read the periods of its sources: %w", err)
	}
	for _, c := range all {
		if slices.ContainsFunc(r.Operations, func(o Operation) bool { return slices.Contains(o.Sources, c.Source) }) {
			report.Collections = append(report.Collections, c)
		}
	}
	return report, nil
}
