package eval

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A scraped series moves with a remote target. It also moves with its pod if its labels stay the same, as when a monitor
// sets instance to the name of a StatefulSet's pod. Several nodes then have parts of it.

// needsWholeSeries reports whether the result is wrong if two nodes each compute a part of a series.
func (o *Operation) needsWholeSeries() bool { return o.Scraped && o.Kind == Aggregate }

// MaxMoved limits the origins that a [Subset] lists, to about 20 kB.
const MaxMoved = 1024

// A Subset limits an operation to some of its series. The zero Subset has all.
type Subset struct {
	// Only, if not empty, has the origins of the series, and Except those of the others. Both are sorted.
	Only   []uint64 `json:"only,omitempty"`
	Except []uint64 `json:"except,omitempty"`
	// Shard is the index of one of Shards parts, into which a hash of their labels divides the series.
	Shard  uint64 `json:"shard,omitempty"`
	Shards uint64 `json:"shards,omitempty"`
}

// IsZero reports whether the subset has all series.
func (s Subset) IsZero() bool { return len(s.Only)+len(s.Except) == 0 && s.Shards <= 1 }

func (s Subset) has(series labels.Labels) bool {
	if s.IsZero() {
		return true
	}
	origin, _ := originOf(series, nil)
	_, isListed := slices.BinarySearch(s.Only, origin)
	if s.excepts(origin) || len(s.Only) > 0 && !isListed {
		return false
	}
	return s.Shards <= 1 || labels.StableHash(series)%s.Shards == s.Shard
}

func (s Subset) excepts(origin uint64) bool {
	_, found := slices.BinarySearch(s.Except, origin)
	return found
}

// originOf returns the origin of a series, and the buffer for the next call.
func originOf(series labels.Labels, buffer []byte) (uint64, []byte) {
	return series.HashForLabels(buffer, "instance", "job", model.NamespaceLabel, model.PodLabel) // They are sorted.
}

// Samples returns the [Select] of the points from which [Merger.AddWhole] computes an aggregate of scraped series.
func (o *Operation) Samples() Operation {
	start, end := o.bounds()
	return Operation{
		Kind: Select, Scraped: true, Matchers: o.Matchers, Start: start, End: end, Optional: o.Optional,
		Window: o.Window, Lookback: o.Lookback, DefaultLookback: o.DefaultLookback, Step: o.Step, Function: o.Function,
	}
}

// AddWhole computes the merger's aggregate of some series, and adds it. No other call may have a part of these series.
func (m *Merger) AddWhole(ctx context.Context, all []labelled.Series) error {
	o := m.operation
	o.Scope = Scope{AllNamespaces: true, Nodes: true} // The series were selected within the scope.
	o.Top = 0
	o.Having = aggregate.Comparison{}
	var record []byte
	a := newAggregation(&o, func(part *Group) error {
		record = appendGroup(record[:0], &m.operation, part)
		return m.Add(record)
	})
	for i := range all {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := a.addSeries(&all[i]); err != nil {
			return err
		}
	}
	return a.flush()
}

// MaxOrigins limits the origins that a node reports for an operation, so that its report fits in a frame. A node that
// reaches the limit may have others.
const MaxOrigins = 8192

// An originSet holds the distinct origins of some series. An origin is a hash of the labels that identify a target. If
// two nodes have the same one, they may have parts of the same series.
type originSet struct {
	// hashes has at most [MaxOrigins] elements.
	hashes map[uint64]bool
	buffer []byte
}

func (s *originSet) add(series labels.Labels) {
	if len(s.hashes) == MaxOrigins {
		return
	}
	var hash uint64
	hash, s.buffer = originOf(series, s.buffer)
	if s.hashes == nil {
		s.hashes = map[uint64]bool{}
	}
	s.hashes[hash] = true
}

func (s *originSet) sorted() []uint64 { return slices.Sorted(maps.Keys(s.hashes)) }

// joinMoved joins the parts of each series in a list that is sorted by labels. It reuses the slice.
func joinMoved(all []labelled.Series) []labelled.Series {
	joined := all[:0]
	for len(all) > 0 {
		n := 1
		for n < len(all) && labels.Equal(all[n].Labels, all[0].Labels) {
			n++
		}
		whole := all[0]
		if n > 1 {
			whole.Points = joinPoints(all[:n])
		}
		joined = append(joined, whole)
		all = all[n:]
	}
	return joined
}

// A partPoint is a point, with the index of its part.
type partPoint struct {
	aggregate.Point
	part int
}

// joinPoints returns the points of all parts in order. It omits a stale marker while another part goes on.
func joinPoints(parts []labelled.Series) []aggregate.Point {
	var all []partPoint
	for i := range parts {
		for _, p := range parts[i].Points {
			all = append(all, partPoint{p, i})
		}
	}
	slices.SortStableFunc(all, func(a, b partPoint) int { return cmp.Compare(a.T, b.T) })
	points := make([]aggregate.Point, 0, len(all))
	var last partPoint
	// These are the times of the latest value of each part, and of any.
	latestOf := make([]int64, len(parts))
	var latest int64
	for _, p := range all {
		if !p.IsStale() {
			latestOf[p.part] = p.T
			latest = p.T
		}
		isSameScrape := len(points) > 0 && (p.T == last.T || p.part != last.part && p.T-last.T < jitterMillis)
		switch {
		case p.IsStale() && latest-latestOf[p.part] >= jitterMillis:
		case !isSameScrape:
			last = p
			points = append(points, p.Point)
		case p.replaces(last):
			last = p
			points[len(points)-1] = p.Point
		}
	}
	return points
}

// replaces reports whether a point is preferred to another agent's of the same scrape. An agent that is cut off keeps its
// remote targets, and stores an up of 0 for them.
func (p partPoint) replaces(other partPoint) bool {
	return !p.IsStale() && (other.IsStale() || p.V > other.V)
}
