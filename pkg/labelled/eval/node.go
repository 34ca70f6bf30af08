package eval

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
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
	// Resolution is the node's current sampling interval. Stored series may have had others.
	Resolution time.Duration
	// Sampled is the time for which the node has samples of the kubelet's summary. Only there does the
	// lack of a source count.
	Sampled period.Set
	// Copy is set if the series are those of a copy on another node.
	Copy bool
	// Partial is set if Sources has only the result of [Operation.Inputs].
	Partial bool
	// Digests, if not nil, lets operations with long windows reuse the work of earlier ones.
	Digests *Digests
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
}

// Run runs a valid request, and calls yield with each record and the index of its operation. The bytes
// are valid until yield returns.
func (n *Node) Run(ctx context.Context, r *Request, yield func(operation int, record []byte) error) (Report, error) {
	report, err := n.report(ctx, r)
	if err != nil {
		return Report{}, err
	}
	if n.Digests != nil {
		n.Digests.expire()
	}
	n = n.withStoredReach(report.Collections)
	n.vacancies = overlapping(bounded(r.Vacancies), r.Period(n.Resolution))
	if err := n.beginChecks(ctx, r, &report); err != nil {
		return Report{}, err
	}
	run := n.runOperation
	if r.Shared {
		run = newSharing(n).runOperation
	}
	for i := range r.Operations {
		if err := run(ctx, r, i, &report, func(record []byte) error { return yield(i, record) }); err != nil {
			return Report{}, err
		}
	}
	return report, nil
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
	n.unsaved = slotsOfCrashes(gaps, final).Union(bounded(r.Outage.Unsynced))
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

// readerFor returns the reader of an operation's series, or nil if the node has none.
func (n *Node) readerFor(o *Operation) labelled.Reader {
	switch {
	case !o.Summary:
		return n.Sources
	case n.Summary == nil:
		return nil
	}
	r := &summary.Reader{History: n.Summary, Node: n.Name, Resolution: n.Resolution, Ends: o.needsEnds()}
	if o.DefaultLookback && o.Window == 0 { // With a window, only the points in it matter.
		r.Lookback = o.Lookback
	}
	return r
}

// read calls use with each series that an operation selects within its scope. ended is [Request.Ended].
func (n *Node) read(ctx context.Context, o *Operation, ended int64, use func(*labelled.Series) error) error {
	reader := n.readerFor(o)
	if reader == nil {
		return nil
	}
	absences := n.absences(o, ended)
	input := o.input(max(Reach(n.Resolution), n.storedReach))
	zeros := n.amendment.zerosFor(o)
	amend := func(s *labelled.Series) error {
		n.matched = true
		if !o.Subset.has(s.Labels) {
			return nil
		}
		for _, gone := range absences {
			end := gone.From
			if !o.Summary {
				end = n.endOf(s, gone)
			}
			s.Points = aggregate.EndUntil(s.Points, end*1000, gone.To*1000)
		}
		if down, ok := zeros[s.Labels]; ok {
			s.Points = down.addTo(s.Points, input.Start, input.End)
			delete(zeros, s.Labels)
		}
		s.Points = n.amendment.align(s.Labels, s.Points, input.Start, input.End)
		s.Points = n.amendment.end(s.Labels, s.Points, input.End)
		if o.needsWholeSeries() && labelled.HasValue(s.Points) {
			n.origins.add(s.Labels)
		}
		return use(s)
	}
	if err := n.scan(ctx, reader, o, input.Start, input.End, amend); err != nil {
		return err
	}
	for _, up := range slices.SortedFunc(maps.Keys(zeros), labels.Compare) {
		if err := amend(&labelled.Series{Labels: up, Source: labelled.Scrape, Interval: labelled.ScrapeSlot}); err != nil {
			return err
		}
	}
	return nil
}

// scan calls use with each stored series that an operation selects within its scope, from start through end.
func (n *Node) scan(ctx context.Context, reader labelled.Reader, o *Operation, start, end int64, use func(*labelled.Series) error) error {
	matchers := o.Matchers
	if !o.Scope.AllNamespaces { // The series of other namespaces then need not be decoded or fetched.
		matchers = matchers.With(model.OneOf(model.NamespaceLabel, o.Scope.listed()))
	}
	var s labelled.Series
	var err error
	for s, err = range reader.Select(ctx, start, end, matchers) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if n.Progress != nil {
			n.Progress()
		}
		if !o.Scope.Has(s.Labels.Get(model.NamespaceLabel)) || o.Scraped != (s.Source == labelled.Scrape) || o.hides(s.Labels) {
			continue
		}
		if err := use(&s); err != nil {
			return err
		}
	}
	return nil
}

// absences returns the periods without the node whose starts end the series of an operation. ended is [Request.Ended].
func (n *Node) absences(o *Operation, ended int64) []period.Period {
	switch {
	case o.Summary && !o.needsEnds():
		return nil // The additional points of a rare metric outlast the node, as when the aggregator reads them.
	case o.Checked:
		return nil // The outage ends the series at the node's last scrape, and up goes on until its pod is deleted.
	case ended == 0:
		return n.vacancies
	}
	return append(slices.Clip(n.vacancies), period.Period{From: ended, To: Forever})
}

// endOf returns the end of a series whose node has taken its last sample before it was gone, in Unix seconds.
// A source may have been read for longer, as while the kubelet hung.
func (n *Node) endOf(s *labelled.Series, gone period.Period) int64 {
	for _, c := range n.collections {
		if c.Source != s.Source {
			continue
		}
		for _, stored := range slices.Backward(c.Stored) {
			if stored.From+seconds(c.Interval) < gone.To && gone.To < stored.To {
				return gone.To // The source was read until the node was back.
			}
			if stored.To <= gone.To && stored.To-seconds(c.Interval) >= gone.From {
				return stored.To
			}
		}
	}
	if last := firstFrom(s.Points, gone.To*1000) - 1; len(n.collections) > 0 && last >= 0 && s.Points[last].T >= gone.From*1000 {
		return s.Points[last].T/1000 + seconds(n.Resolution)
	}
	return gone.From
}

// pointsFor returns the points of a series for the operation's selector. It may overwrite *buffer.
func pointsFor(buffer *[]aggregate.Point, o *Operation, s *labelled.Series) []aggregate.Point {
	if o.Window > 0 {
		return filled(buffer, s, o.Window)
	}
	return held(buffer, o, s)
}

// selectSeries runs a [Select] or a [List].
func (n *Node) selectSeries(ctx context.Context, o *Operation, ended int64, yield func(*labelled.Series) error) error {
	var buffer []aggregate.Point
	start, end := o.bounds()
	return n.read(ctx, o, ended, func(s *labelled.Series) error {
		if o.Scraped { // The aggregator holds the points, once it has those of all nodes.
			s.Points = withPrevious(s.Points, start)
		} else {
			s.Points = aggregate.Between(pointsFor(&buffer, o, s), start, end)
		}
		if len(s.Points) == 0 {
			return nil
		}
		if o.Kind == List {
			if !labelled.HasValue(s.Points) {
				return nil
			}
			s.Points = nil
		}
		return yield(s)
	})
}

// withPrevious returns the points from a time on, and the last one before it unless that ends the series.
func withPrevious(points []aggregate.Point, start int64) []aggregate.Point {
	first := firstFrom(points, start)
	if first > 0 && !points[first-1].IsStale() {
		first--
	}
	return points[first:]
}
