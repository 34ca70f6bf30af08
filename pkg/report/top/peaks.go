package top

import (
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
)

// The peak of a group is that of a sum over nodes, so no node can compute it. The first run has the sums of long
// buckets. Further runs fetch the sums of single slots, for one piece of the period at a time.

const (
	// pieceSeconds is the length of a piece. It is a multiple of a block, so that no slot lies in two pieces, and it has fewer
	// than [MaxSteps] slots.
	pieceSeconds = 8 * 3600
	// maxSlotValues limits the values that nodes send for all pieces, at about three bytes each. It allows a day of 1700
	// pairs of a node and a group.
	maxSlotValues = 20_000_000
	// maxPieceValues limits the sums of one piece in memory, at 8 bytes each. It allows 1000 groups.
	maxPieceValues = 4_000_000
)

// ErrNoTime is the error of a [Runner] that has too little time left for a piece. The ranking then has the peaks of buckets.
var ErrNoTime = errors.New("no time is left for another run")

// slotStats holds the statistics of a group's sums in single slots.
type slotStats struct {
	tracks [2]struct {
		low, peak float64
		peakAt    int64
	}
	use usage.Use
}

// slotStep returns the step of a piece. If possible, it does not depend on the current resolution, so that the past stays
// the same. A slot of 20 s would not fill a bucket of 15 s, and an agent of 52dc209 needs a multiple of its resolution.
func (m *merger) slotStep() int64 {
	if !m.hasReleased && (m.Resolution < minBucket || m.Resolution%minBucket == 0) {
		return minBucket
	}
	return ((minBucket-1)/m.Resolution + 1) * m.Resolution
}

// findPeaks replaces the statistics of the groups' buckets with those of their slots, and reports whether it has.
func (m *merger) findPeaks(run Runner) (bool, error) {
	pieceValues := 2 * int64(len(m.open)) * min(m.End-m.From, pieceSeconds) / minBucket
	if m.buckets().width <= m.slotStep() || len(m.senders) == 0 || m.slotValues > maxSlotValues || pieceValues > maxPieceValues {
		return false, nil
	}
	nodes, all := slices.Sorted(maps.Keys(m.senders)), map[key]*slotStats{}
	for _, p := range m.pieces() {
		piece := *m.Request
		piece.Period, piece.End = p, p.To-1
		piece.Step, piece.Max = m.slotStep(), false
		if piece.Step%piece.Resolution != 0 {
			piece.Resolution = piece.Step // Only agents of 52dc209 use it.
		}
		parts := merger{Request: &piece, reserve: m.reserve, open: map[key]*summary{}}
		err := run(&Operation{Request: piece}, nodes, parts.add)
		if errors.Is(err, ErrNoTime) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		if err := parts.addSlots(all); err != nil {
			return false, err
		}
	}
	for k, s := range m.open {
		s.slots = all[k]
	}
	return true, nil
}

// pieces returns the pieces in which any group has samples.
func (m *merger) pieces() (all []period.Period) {
	sampled := m.sum.sampled()
	for bounds := sampled.Bounds(); !bounds.Empty(); bounds = sampled.Bounds() {
		start := bounds.From - bounds.From%pieceSeconds
		if p := (period.Period{From: max(start, m.From), To: min(start+pieceSeconds, m.End+1)}); !p.Empty() {
			all = append(all, p)
		}
		sampled = sampled.Subtract(period.Set{{From: start, To: start + pieceSeconds}})
	}
	return all
}

// addSlots adds the sums of a piece to the statistics of its groups, and releases the memory of the sums.
func (m *merger) addSlots(all map[key]*slotStats) error {
	g, grown := m.buckets(), int64(0)
	for k, s := range m.open {
		if all[k] == nil {
			all[k] = new(slotStats)
		}
		stats := all[k]
		before := stats.use.Size()
		for metric := range s.tracks {
			stats.add(metric, &s.tracks[metric], g)
		}
		grown += int64(stats.use.Size()-before) - s.size()
	}
	return m.reserve(grown)
}

// add adds the sums of one metric in the slots of a grid.
func (s *slotStats) add(metric int, t *track, g grid) {
	into, values, unit := &s.tracks[metric], &s.use.Memory, 1.0
	if metric == cpu {
		values, unit = &s.use.CPU, nanocores
	}
	for i, seconds := range g.seconds(t.sampled) {
		if seconds == 0 {
			continue
		}
		v, isFirst := t.curve.at(i)/float64(seconds), into.peakAt == 0
		if isFirst || v < into.low {
			into.low = v
		}
		if isFirst || v > into.peak {
			into.peak, into.peakAt = v, max(g.start+int64(i)*g.width, t.sampled[0].From)
		}
		values.AddTimes(uint64(math.Round(v/unit)), uint32(seconds))
	}
}

// refine replaces the statistics of a metric's buckets. It keeps a higher peak, because a piece may have lacked nodes.
func (s *slotStats) refine(metric int, t *track) {
	exact := &s.tracks[metric]
	if exact.peakAt == 0 {
		return
	}
	t.low = exact.low
	if exact.peak >= t.peak {
		t.peak, t.peakAt = exact.peak, exact.peakAt
	}
	t.p95 = float64(s.use.Memory.Quantile(percentile))
	if metric == cpu {
		t.p95 = nanocores * float64(s.use.CPU.Quantile(percentile))
	}
}
