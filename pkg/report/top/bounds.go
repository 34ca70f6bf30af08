package top

import "slices"

// maxDistinctBounds limits the buckets of all groups and metrics for which a node sends bounds of their own. It
// allows [groupBuckets] for each pod of a full node. Bounds for [MaxSteps] would exceed the limit of its response.
const maxDistinctBounds = 64_000

// bounds limits the sums of a group in the slots of each bucket. If a bucket has the weighted sum total, then
//
//	(total - below) / width <= sum <= (total + above) / width
//
// The bounds of nodes add up. They are relative to the total, so that buckets of one slot need none.
type bounds struct {
	above, below curve
	// interval divides the start and the length of each slot, in seconds. It is 0 without samples.
	interval int64
}

// boundsBytes is the memory of bounds without their values.
const boundsBytes = 80

func (b *bounds) merge(o *bounds) {
	b.above.merge(&o.above, false)
	b.below.merge(&o.below, false)
	b.interval = gcd(b.interval, o.interval)
}

// share gives each n consecutive buckets the widest of their bounds. A repeated value takes one byte of a record.
func (b *bounds) share(n int) {
	for _, c := range []curve{b.above, b.below} {
		for values := range slices.Chunk(c.values, n) {
			widest := slices.Max(values)
			for i := range values {
				values[i] = widest
			}
		}
	}
}

// limitBounds keeps the bounds of a node's groups within [maxDistinctBounds].
func limitBounds(groups map[key]*group) {
	var all []*bounds
	var buckets int
	for _, g := range groups {
		for m := range g.tracks {
			b := g.tracks[m].bounds
			all = append(all, b)
			buckets += len(b.above.values)
		}
	}
	if buckets > maxDistinctBounds {
		for _, b := range all {
			b.share(buckets/maxDistinctBounds + 1)
		}
	}
}

// size returns the memory of b, which may be nil, in bytes.
func (b *bounds) size() int {
	if b == nil {
		return 0
	}
	return boundsBytes + 8*(cap(b.above.values)+cap(b.below.values))
}
