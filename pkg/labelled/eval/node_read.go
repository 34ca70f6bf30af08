package eval

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// readerFor returns the reader of an operation's series, or nil if the node has none.
func (n *Node) readerFor(o *Operation) labelled.Reader {
	switch {
	case !o.Summary:
		return n.Sources
	case n.Summary == nil:
		return nil
	}
	r := &summary.Reader{History: n.Summary, Node: n.Name, Resolution: n.Resolution, Ends: o.needsEnds(), Buffer: &n.summaryBuffer}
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
