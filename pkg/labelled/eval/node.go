package eval

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A node holds at most maxHeldValues values (2 MiB) in at most maxHeldGroups groups. It then sends
// them as parts of their groups, and starts over.
const maxHeldValues, maxHeldGroups = 256 << 10, 4096

// A Node runs operations on the series of one node.
type Node struct {
	// Reader is nil if there are no series.
	Reader labelled.Reader
	// Resolution is the node's sampling interval.
	Resolution time.Duration
	// Sampled is the time for which the node has samples of the kubelet's summary. Only there does the
	// lack of a source count.
	Sampled period.Set
	// Copy is set if Reader reads a copy on another node.
	Copy bool
	// Progress, if not nil, is called for each series that is read.
	Progress func()
}

// Run runs a valid request, and calls yield with each record and the index of its operation. The bytes
// are valid until yield returns.
func (n *Node) Run(ctx context.Context, r *Request, yield func(operation int, record []byte) error) (Report, error) {
	p := r.Period(n.Resolution)
	report := Report{Period: p, Sampled: n.Sampled.Within(p), Resolution: n.Resolution, Copy: n.Copy}
	if n.Reader != nil {
		all, err := n.Reader.Collections(ctx, p)
		if err != nil {
			return Report{}, fmt.Errorf("read the periods of its sources: %w", err)
		}
		for _, c := range all {
			if slices.ContainsFunc(r.Operations, func(o Operation) bool { return slices.Contains(o.Sources, c.Source) }) {
				report.Collections = append(report.Collections, c)
			}
		}
	}
	for i := range r.Operations {
		o, run := &r.Operations[i], n.selectSeries
		if o.OnlyEnabled && len(report.Disabled(o)) > 0 {
			report.Skipped = append(report.Skipped, i)
			continue
		}
		if o.Kind == Aggregate {
			run = n.aggregate
		}
		if err := run(o, n.read(ctx, o, r.Ended), func(record []byte) error { return yield(i, record) }); err != nil {
			return Report{}, err
		}
	}
	return report, nil
}

// Period returns the time that a report describes. Its margin shows whether a source was only just
// started or is only a little late.
func (r *Request) Period(resolution time.Duration) period.Period {
	p := r.Operations[0].Period()
	for i := range r.Operations {
		other := r.Operations[i].Period()
		p = period.Period{From: min(p.From, other.From), To: max(p.To, other.To)}
	}
	margin := seconds(2 * Reach(resolution))
	return period.Period{From: p.From - margin, To: p.To + margin}
}

func seconds(d time.Duration) int64 { return int64(d / time.Second) }

// Input returns the operation that selects the measurements from which a node computes o.
func (o *Operation) Input(resolution time.Duration) Operation {
	start, end := o.bounds()
	switch reach := Reach(resolution); {
	case 0 < o.Window && o.Window < reach: // Extrapolation needs two earlier points, and interpolation the next.
		start, end = start-2*reach.Milliseconds(), end+reach.Milliseconds()
	case 0 < o.Lookback && o.Lookback < reach:
		start -= reach.Milliseconds()
	}
	return Operation{Kind: Select, Matchers: o.Matchers, Start: start, End: end, Scope: o.Scope, Sources: o.Sources}
}

// read yields the measurements of the series that an operation selects within its scope.
func (n *Node) read(ctx context.Context, o *Operation, ended int64) iter.Seq2[*labelled.Series, error] {
	return func(yield func(*labelled.Series, error) bool) {
		if n.Reader == nil {
			return
		}
		input := o.Input(n.Resolution)
		for s, err := range n.Reader.Select(ctx, input.Start, input.End, o.Matchers) {
			if err == nil {
				err = ctx.Err()
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if n.Progress != nil {
				n.Progress()
			}
			if ended != 0 {
				s.Points = aggregate.EndAt(s.Points, ended*1000)
			}
			if o.Scope.has(s.Labels) && !yield(&s, nil) {
				return
			}
		}
	}
}

// points returns the points of a series for the operation's selector. It may overwrite *buffer.
func (n *Node) points(buffer *[]aggregate.Point, o *Operation, s *labelled.Series) []aggregate.Point {
	if o.Window > 0 {
		return filled(buffer, s, o.Window, n.Resolution)
	}
	return held(buffer, s, o.Lookback)
}

func (n *Node) selectSeries(o *Operation, all iter.Seq2[*labelled.Series, error], yield func([]byte) error) error {
	var buffer []aggregate.Point
	var record []byte
	start, end := o.bounds()
	for s, err := range all {
		if err != nil {
			return err
		}
		s.Points = between(n.points(&buffer, o, s), start, end)
		if len(s.Points) == 0 || o.Kind == List && !slices.ContainsFunc(s.Points, func(p aggregate.Point) bool { return !p.IsStale() }) {
			continue
		}
		if o.Kind == List {
			s.Points = nil
		}
		record = appendSeries(record[:0], s)
		if err := yield(record); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) aggregate(o *Operation, all iter.Seq2[*labelled.Series, error], yield func([]byte) error) error {
	var points, current []aggregate.Point
	var record, key []byte
	var groups []*group
	byLabels, one, builder := map[string]*group{}, newGroup(o), labels.NewBuilder(labels.EmptyLabels())
	whole := !o.splitsGroups() // A part that fails o.Having may belong to a group that passes.
	flush := func() error {
		for _, g := range groups {
			if whole && !g.passes(o.Having) {
				continue
			}
			record = appendGroup(record[:0], g)
			if err := yield(record); err != nil {
				return err
			}
		}
		groups = nil
		clear(byLabels)
		return nil
	}
	most := min(maxHeldGroups, maxHeldValues/(len(one.Values)+len(one.counts)))
	if o.Operator == "" {
		most = 1
	}
	for s, err := range all {
		if err != nil {
			return err
		}
		var plain []aggregate.Point
		if o.Window > 0 {
			plain = held(&current, s, o.Lookback)
		}
		if !one.evaluate(o, n.points(&points, o, s), plain) {
			continue
		}
		one.Labels = o.partOf(builder, s.Labels)
		key = one.Labels.Bytes(key)
		if g := byLabels[string(key)]; g != nil {
			g.join(o.Operator, one)
			continue
		}
		if len(groups) == most {
			whole = false
			if err := flush(); err != nil {
				return err
			}
		}
		g := one.clone()
		byLabels[string(key)], groups = g, append(groups, g)
	}
	return flush()
}
